import { PauseButton } from "../actions/queue.js";
import { capitalize, limits, number, plural } from "../lib/format.js";
import { html } from "../lib/html.js";
import { useResource } from "../lib/resource.js";
import { link, linkWith } from "../lib/router.js";
import { Empty } from "./feedback.js";
import { Card, Filter, matches } from "./page.js";
import { actionsTitle, paginate, Table } from "./table.js";
import { Badge, PausedBadge, Rate, RowLink, Time } from "./text.js";

const isFull = ({ pending, settings }) =>
  settings.max_pending > 0 && pending >= settings.max_pending;

export const QueueName = ({ queue, children }) => html`
  <div class="labels">
    <${RowLink} href=${link("overview", { queue: queue.name })} text=${queue.name} />
    <${PausedBadge} ...${queue} />
    ${
      isFull(queue) &&
      html`
        <${Badge} state="failed" text="full" />
      `
    }
    ${
      queue.importing &&
      html`
        <${Badge} state="warning" text="importing" />
      `
    }
    ${
      queue.overdue > 0 &&
      html`
        <${Badge} state="warning" text=${plural(queue.overdue, "expired lease")} />
      `
    }
    ${children}
  </div>
`;

export const noQueues = html`
  <${Empty} title="No queues found" hint="A queue is created when its first message is enqueued." />
`;

/** Links to the messages in a state. Failed ones are shown grouped by error. */
export const stateLink = (state, queue) =>
  state === "failed" ? link("failures", { queue }) : link("messages", { queue, state });

function Count({ queue, state }) {
  if (!queue[state])
    return html`
      <span class="muted">0</span>
    `;
  const text = number(queue[state]);
  return html`
    <a
      class="count ${state}"
      href=${stateLink(state, queue.name)}
      aria-label="${text} ${state} in ${queue.name}"
    >
      ${text}
    </a>
  `;
}

export function QueueTable({ queues, params }) {
  const { sort = "failed", q } = params;
  const order = (a, b) =>
    sort === "name" ? a.name.localeCompare(b.name) : b[sort] - a[sort] || a.complete - b.complete;
  const { rows, pager } = paginate(
    queues.filter(({ name }) => matches(name, q)).sort(order),
    params,
  );
  const ages = useResource("status", {
    oldest: rows.length > 0,
    queue: rows.map(({ name }) => name).sort(),
  });

  const sortable = (field, title) => ({
    title: html`
      <a href=${linkWith({ sort: field })}>${title}</a>
    `,
    sorted: field !== sort ? undefined : field === "name" ? "ascending" : "descending",
  });
  const count = (state, visibility = "") => ({
    ...sortable(state, capitalize(state)),
    class: `number ${visibility}`,
    cell: (queue) => html`
      <${Count} queue=${queue} state=${state} />
    `,
  });
  const rate = (field, title) => ({
    ...sortable(field, title),
    class: "number widest",
    cell: (queue) => html`
      <${Rate} value=${queue[field]} />
    `,
  });
  const columns = [
    {
      ...sortable("name", "Queue"),
      cell: (queue) => html`
        <${QueueName} queue=${queue}><small class="wide">${limits(queue.settings)}</small><//>
      `,
    },
    count("ready"),
    count("scheduled", "wide"),
    count("blocked", "wide"),
    count("processing"),
    count("failed"),
    rate("enqueuedRate", "In/min"),
    rate("completedRate", "Done/min"),
    {
      title: "Oldest",
      class: "short end widest",
      cell: ({ name }) => html`
        <${Time} value=${ages.data?.queues[name]?.oldest} />
      `,
    },
    {
      title: actionsTitle,
      class: "short end widest",
      cell: (queue) => html`
        <${PauseButton} queue=${queue} />
      `,
    },
  ];
  return html`
    <${Card}
      title="Queues"
      actions=${html`
        <${Filter} label="Filter queues" value=${q} />
      `}
    >
      <${Table}
        label="Queues"
        columns=${columns}
        rows=${rows}
        rowKey=${({ name }) => name}
        empty=${noQueues}
      />
      ${pager}
    <//>
  `;
}
