import { JSONCard } from "../components/code.js";
import { ConfirmButton, Dialog, openDialog } from "../components/dialog.js";
import { Empty, Loaded } from "../components/feedback.js";
import { Filter, Heading, matches } from "../components/page.js";
import { actionsTitle, paginate, Table } from "../components/table.js";
import { Facts, Name, Time } from "../components/text.js";
import { getText, post } from "../lib/api.js";
import { dateTime, duration, number } from "../lib/format.js";
import { html } from "../lib/html.js";
import { members } from "../lib/json.js";
import { useResource } from "../lib/resource.js";

async function load(...request) {
  const { periodic } = members(await getText(...request));
  return members(periodic).map((text) => ({ ...JSON.parse(text), message: members(text).message }));
}

const keyOf = ({ queue, name }) => `${queue}/${name}`;
const timing = ({ cron, zone, every_ms }) =>
  cron ? `${cron} (${zone})` : `every ${duration(every_ms)}`;

function Details({ schedule }) {
  const facts = {
    Queue: schedule.queue,
    Runs: timing(schedule),
    "Next run": schedule.next && dateTime(schedule.next),
    "Missed runs": schedule.skip_missed ? "Skipped" : "Combined into one",
    "If one is waiting": schedule.keep_all ? "Keep every run" : "Skip the new run",
    "Skipped runs": number(schedule.skipped),
  };
  return html`
    <${Dialog} title=${schedule.name}>
      <${Facts} facts=${facts} />
      <${JSONCard} title="Message" text=${schedule.message} name=${schedule.name} />
    <//>
  `;
}

const deleteButton = ({ queue, name }) => html`
  <${ConfirmButton}
    danger
    label="Delete"
    title="Delete ${name} from ${queue}?"
    text="Messages it has already enqueued are kept. A program that sets this schedule at startup will create it again."
    run=${() => post("delete-periodic", { queue, name }).then(() => `Deleted ${name}.`)}
  />
`;

const columns = [
  {
    title: "Schedule",
    cell: (schedule) => html`
      <button
        data-row
        aria-label=${schedule.name}
        onClick=${() => openDialog(Details, { schedule })}
      >
        <${Name} text=${schedule.name} />
      </button>
    `,
  },
  {
    title: "Queue",
    class: "wide",
    cell: ({ queue }) => html`
      <${Name} text=${queue} />
    `,
  },
  {
    title: "Runs",
    class: "wide",
    cell: (schedule) => html`
      <code>${timing(schedule)}</code>
    `,
  },
  {
    title: "Skipped",
    class: "wide short",
    cell: ({ keep_all, skipped }) => (keep_all && !skipped ? "Keeps all" : number(skipped)),
  },
  {
    title: "Next run",
    class: "short",
    cell: ({ next }) => html`
      <${Time} value=${next} />
    `,
  },
  { title: actionsTitle, class: "short end", cell: deleteButton },
];

const empty = html`
  <${Empty}
    title="No schedules found"
    hint="A schedule enqueues a message at an interval or by a cron expression."
  />
`;

export function Schedules({ params, status }) {
  const schedules = useResource("periodic", { queue: params.queue }, { load });
  function table(all) {
    const { rows, pager } = paginate(
      all.filter((s) => matches(keyOf(s), params.q)),
      params,
    );
    return html`
      <${Table} label="Schedules" columns=${columns} rows=${rows} rowKey=${keyOf} empty=${empty} />
      ${pager}
    `;
  }
  return html`
    <${Heading} title="Schedules" status=${status} queue=${params.queue} />
    <section class="card">
      <div class="toolbar"><${Filter} label="Filter schedules" value=${params.q} /></div>
      <${Loaded} resource=${schedules} render=${table} />
    </section>
  `;
}
