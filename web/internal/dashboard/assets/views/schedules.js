import { JSONCard } from "../components/code.js";
import { ConfirmButton, Dialog, openDialog } from "../components/dialog.js";
import { Empty, Loaded } from "../components/feedback.js";
import { Filter, Heading, matches } from "../components/page.js";
import { actionsTitle, paginate, Table } from "../components/table.js";
import { Badge, Facts, Name, Time } from "../components/text.js";
import { getText, post } from "../lib/api.js";
import { dateTime, duration, number } from "../lib/format.js";
import { html } from "../lib/html.js";
import { members } from "../lib/json.js";
import { useResource } from "../lib/resource.js";
import { messageLink } from "../lib/router.js";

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
    "Last run": schedule.last_run ? dateTime(schedule.last_run) : "Never",
    "Last error": schedule.last_outcome?.error,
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

/** Links to the latest message, if the store still knows it. */
function LastRun({ schedule: { last_run, last_outcome } }) {
  if (!last_outcome)
    return html`
      <span class="muted">Never</span>
    `;
  const time = html`
    <${Time} value=${last_run} />
  `;
  if (last_outcome.state === "unknown") {
    return html`
      <div class="labels">
        ${time}
        <span class="muted" title="Set a retention to see how it ended.">not retained</span>
      </div>
    `;
  }
  return html`
    <a class="labels" href=${messageLink(last_outcome)} title=${last_outcome.error}>
      ${time}
      <${Badge} state=${last_outcome.state} />
    </a>
  `;
}

function runButton({ queue, name }) {
  async function run() {
    const { id, kept } = await post("run-periodic", { queue, name });
    return kept ? `Nothing was added, because ${id} has not finished.` : `Enqueued ${id}.`;
  }
  return html`
    <${ConfirmButton}
      label="Run now"
      title="Run ${name} now?"
      text="Its message is enqueued in ${queue}. The time of the next run does not change."
      run=${run}
    />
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
      <small class="line narrow">${`${schedule.queue} · ${timing(schedule)}`}</small>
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
    class: "widest short",
    cell: ({ keep_all, skipped }) => (keep_all && !skipped ? "Keeps all" : number(skipped)),
  },
  {
    title: "Last run",
    class: "last-run",
    cell: (schedule) => html`
      <${LastRun} schedule=${schedule} />
    `,
  },
  {
    title: "Next run",
    class: "short next-run",
    cell: ({ next }) => html`
      <${Time} value=${next} />
    `,
  },
  {
    title: actionsTitle,
    class: "buttons",
    cell: (schedule) => html`
      <div class="actions">${runButton(schedule)}${deleteButton(schedule)}</div>
    `,
  },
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
    <section class="card schedules">
      <div class="toolbar"><${Filter} label="Filter schedules" value=${params.q} /></div>
      <${Loaded} resource=${schedules} render=${table} />
    </section>
  `;
}
