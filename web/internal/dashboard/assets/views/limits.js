import { LimitsButton } from "../actions/queue.js";
import { Filter, Heading, matches } from "../components/page.js";
import { noQueues, QueueName } from "../components/queue-table.js";
import { actionsTitle, paginate, Table } from "../components/table.js";
import { None } from "../components/text.js";
import { duration, groupLimits, limits, number } from "../lib/format.js";
import { html } from "../lib/html.js";
import { inScope } from "../lib/status.js";

const setting = (title, describe) => ({
  title,
  class: "setting wide",
  cell: (queue) =>
    describe(queue.settings, queue) ||
    html`
      <${None} />
    `,
});

/** Describes all the settings in one line, for a phone. */
const summary = (settings) =>
  [
    limits(settings),
    groupLimits(settings) && `each group ${groupLimits(settings)}`,
    settings.max_pending && `at most ${number(settings.max_pending)} pending`,
    settings.retention_ms && `kept for ${duration(settings.retention_ms)}`,
  ]
    .filter(Boolean)
    .join(" · ");

const columns = [
  {
    title: "Queue",
    cell: (queue) => html`
      <${QueueName} queue=${queue}><small class="narrow">${summary(queue.settings)}</small><//>
    `,
  },
  setting(
    "Concurrency",
    ({ concurrency }, { processing }) =>
      concurrency && `${number(processing)} of ${number(concurrency)} in use`,
  ),
  setting("Rate", ({ rate, per_ms }) => limits({ rate, per_ms })),
  setting("Each group", groupLimits),
  setting(
    "Pending cap",
    ({ max_pending }, { pending }) => max_pending && `${number(pending)} of ${number(max_pending)}`,
  ),
  setting("Retention", ({ retention_ms }) => duration(retention_ms)),
  {
    title: actionsTitle,
    class: "setting end",
    cell: (queue) => html`
      <${LimitsButton} queue=${queue} />
    `,
  },
];

const configured = (queue) => Object.values(queue.settings).some(Boolean);

export function Limits({ params, status }) {
  const queues = inScope(status, params.queue)
    .filter(({ name }) => matches(name, params.q))
    .sort((a, b) => configured(b) - configured(a));
  const { rows, pager } = paginate(queues, params);
  return html`
    <${Heading} title="Limits" status=${status} queue=${params.queue} />
    <section class="card">
      <div class="toolbar"><${Filter} label="Filter queues" value=${params.q} /></div>
      <${Table}
        label="Limits"
        columns=${columns}
        rows=${rows}
        rowKey=${({ name }) => name}
        empty=${noQueues}
      />
      ${pager}
    </section>
  `;
}
