import { LimitsButton, PauseButton } from "../actions/queue.js";
import { Empty, Loaded } from "../components/feedback.js";
import { Card, Filter, Heading, matches } from "../components/page.js";
import { noQueues } from "../components/queue-table.js";
import { actionsTitle, CursorPager, pageSize, paginate, Table } from "../components/table.js";
import { Badge, PausedBadge, RowLink } from "../components/text.js";
import { get } from "../lib/api.js";
import { groupLimits, number } from "../lib/format.js";
import { html } from "../lib/html.js";
import { useResource } from "../lib/resource.js";
import { link } from "../lib/router.js";
import { inScope } from "../lib/status.js";

const maxNameBytes = 128;

/** Returns a cursor, which must be a valid name, that sorts just before prefix. */
function cursorBefore(prefix) {
  const points = [...prefix].map((character) => character.codePointAt(0));
  const previous = String.fromCodePoint(...points.slice(0, -1), Math.max(0, points.at(-1) - 1));
  const closer = previous + "\u{10ffff}";
  return new TextEncoder().encode(closer).length <= maxNameBytes ? closer : previous;
}

/** Loads a page of the groups whose names start with prefix. The server sorts them by name. */
async function load(path, { prefix, after, ...params }, signal) {
  if (!prefix) return get(path, { ...params, after }, signal);
  const page = await get(path, { ...params, after: after || cursorBefore(prefix) }, signal);
  const groups = page.groups.filter(({ name }) => name.startsWith(prefix));
  const more = page.next < prefix || page.next.startsWith(prefix);
  return { groups, next: more ? page.next : "" };
}

const GroupName = ({ queue, group }) => html`
  <div class="labels">
    <${RowLink}
      href=${link("messages", { queue: queue.name, group: group.name })}
      text=${group.name}
    />
    <${PausedBadge} ...${group} />
    ${
      group.limited &&
      html`
        <${Badge} state="scheduled" text=${group.limited_until ? "rate limited" : "at limit"} />
      `
    }
  </div>
`;

const count = (n) =>
  n
    ? number(n)
    : html`
        <span class="muted">0</span>
      `;

const columnsOf = (queue) => [
  {
    title: "Group",
    cell: (group) => html`
      <${GroupName} queue=${queue} group=${group} />
    `,
  },
  { title: "Pending", class: "number", cell: ({ pending }) => count(pending) },
  { title: "Ready", class: "number wide", cell: ({ ready }) => count(ready) },
  { title: "Processing", class: "number", cell: ({ processing }) => count(processing) },
  {
    title: actionsTitle,
    class: "short end",
    cell: (group) => html`
      <${PauseButton} queue=${queue} group=${group} />
    `,
  },
];

function QueueGroups({ queue, params: { q, after } }) {
  const query = { queue: queue.name, prefix: q, after, limit: pageSize };
  const page = useResource("groups", query, { load });
  const limits = groupLimits(queue.settings);
  const empty = html`
    <${Empty}
      title=${q ? "No matching groups" : after ? "No more groups" : "No groups"}
      hint="A group, such as a tenant, is listed while it has unfinished messages or is paused."
    />
  `;
  const table = ({ groups }) => html`
    <${Table}
      label="Groups"
      columns=${columnsOf(queue)}
      rows=${groups}
      rowKey=${({ name }) => name}
      empty=${empty}
    />
  `;
  return html`
    <section class="card">
      <div class="toolbar">
        <${Filter} label="Name starts with" value=${q} />
        <span class="muted">${limits ? `Each group: ${limits}` : "Groups have no limits"}</span>
        ${
          queue.paused &&
          html`
            <${Badge} state="warning" text="the queue is paused" />
          `
        }
      </div>
      <${Loaded} resource=${page} render=${table} />
      <${CursorPager} after=${after} next=${page.data?.next} />
    </section>
  `;
}

const queueColumns = [
  {
    title: "Queue",
    cell: ({ name }) => html`
      <${RowLink} href=${link("groups", { queue: name })} text=${name} />
    `,
  },
  {
    title: "Each group",
    cell: ({ settings }) =>
      groupLimits(settings) ||
      html`
        <span class="muted">No limits</span>
      `,
  },
];

/** Groups belong to a queue. The queues that limit their groups come first. */
function ChooseQueue({ queues, params }) {
  const limited = (queue) => groupLimits(queue.settings) !== "";
  const { rows, pager } = paginate(
    queues.filter(({ name }) => matches(name, params.q)).sort((a, b) => limited(b) - limited(a)),
    params,
  );
  return html`
    <${Card}
      title="Choose a queue"
      actions=${html`
        <${Filter} label="Filter queues" value=${params.q} />
      `}
    >
      <${Table}
        label="Queues"
        columns=${queueColumns}
        rows=${rows}
        rowKey=${({ name }) => name}
        empty=${noQueues}
      />
      ${pager}
    <//>
  `;
}

export function Groups({ params, status }) {
  const queues = inScope(status, params.queue);
  const queue = queues.length === 1 && queues[0];
  return html`
    <${Heading} title="Groups" status=${status} queue=${queue.name ?? params.queue}>
      ${
        queue &&
        html`
          <${LimitsButton} queue=${queue} />
        `
      }
    <//>
    ${
      queue
        ? html`
            <${QueueGroups} queue=${queue} params=${params} />
          `
        : html`
            <${ChooseQueue} queues=${queues} params=${params} />
          `
    }
  `;
}
