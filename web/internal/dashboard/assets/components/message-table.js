import { number, plural, shortError } from "../lib/format.js";
import { html } from "../lib/html.js";
import { linkWith, messageLink } from "../lib/router.js";
import { readOnly } from "../lib/session.js";
import { Table } from "./table.js";
import { Badge, Name, None, Preview, RowLink, Time } from "./text.js";

export function StateBadge({ state, entry }) {
  return html`
    <${Badge} state=${state} />
    ${
      entry?.overdue &&
      html`
        <${Badge} state="warning" text="lease expired" />
      `
    }
    ${
      entry?.cancelling &&
      html`
        <${Badge} state="warning" text="cancelling" />
      `
    }
  `;
}

// The time that matters most in each state.
const times = {
  scheduled: ["Due", "not_before"],
  processing: ["Lease ends", "deadline"],
  failed: ["Failed", "failed_at"],
  completed: ["Completed", "ended_at"],
  cancelled: ["Cancelled", "ended_at"],
  expired: ["Expired", "ended_at"],
};

function selectColumn(entries, selected, onSelect) {
  function checkbox(label, targets) {
    const count = targets.filter((entry) => selected.has(messageLink(entry))).length;
    const all = count === targets.length;
    function toggle() {
      const next = new Map(selected);
      for (const entry of targets) {
        if (all) next.delete(messageLink(entry));
        else next.set(messageLink(entry), entry);
      }
      onSelect(next);
    }
    return html`
      <label>
        <input
          type="checkbox"
          checked=${all}
          indeterminate=${count > 0 && !all}
          onChange=${toggle}
        />
        <span class="unseen">${label}</span>
      </label>
    `;
  }
  return {
    class: "check",
    title: checkbox("Select this page", entries),
    cell: (entry) => checkbox(`Select ${entry.id}`, [entry]),
  };
}

/** The line below an ID: its error, or on a phone the columns that do not fit. */
function detail({ state, error, error_headline, kind, attempts }) {
  if (error && state !== "completed")
    return html`
      <small class="cause" title=${error_headline}>${shortError(error_headline)}</small>
    `;
  const text = [kind, attempts > 1 && plural(attempts, "attempt")].filter(Boolean).join(" · ");
  return (
    text &&
    html`
      <small class="line narrow">${text}</small>
    `
  );
}

const summary = (entry) => html`
  <${RowLink} href=${messageLink(entry)} text=${entry.id} />
  ${detail(entry)}
  <${Preview} text=${entry.payload_preview} size=${entry.payload_bytes} />
`;

const nameColumn = (title, field, visibility) => ({
  title,
  class: `text ${visibility}`,
  cell: (entry) =>
    entry[field]
      ? html`
          <${Name} text=${entry[field]} />
        `
      : html`
          <${None} />
        `,
});

/** A column whose names link to the messages that share them. */
const filterColumn = (title, field, visibility) => ({
  title,
  class: `text ${visibility}`,
  cell: (entry) =>
    entry[field]
      ? html`
          <a href=${linkWith({ [field]: entry[field] })} title="Show only this ${field}">
            <${Name} text=${entry[field]} />
          </a>
        `
      : html`
          <${None} />
        `,
});

/** Lists messages. On the failed tab they can be added to selected, a Map of entries. */
export function MessageTable({ entries, state, selected, onSelect, empty }) {
  const [timeTitle, timeField] = times[state] ?? ["Enqueued", "enqueued_at"];
  const any = (field) => entries.some((entry) => entry[field]);
  const columns = [
    state === "failed" && !readOnly.get() && selectColumn(entries, selected, onSelect),
    { title: "Message", class: "summary", cell: summary },
    nameColumn("Queue", "queue", "wide"),
    any("kind") && filterColumn("Kind", "kind", "wide"),
    any("group") && filterColumn("Group", "group", "widest"),
    any("key") && nameColumn("Key", "key", "widest"),
    state === "processing" && nameColumn("Worker", "label", "widest"),
    {
      title: "State",
      class: state ? "short wide" : "short",
      cell: (entry) => html`
        <${StateBadge} state=${entry.state} entry=${entry} />
      `,
    },
    { title: "Attempts", class: "number widest", cell: (entry) => number(entry.attempts) },
    {
      title: timeTitle,
      class: state ? "short end" : "short end wide",
      cell: (entry) => html`
        <${Time} value=${entry[timeField]} />
      `,
    },
  ];
  return html`
    <${Table}
      label="Messages"
      class="messages"
      columns=${columns}
      rows=${entries}
      rowKey=${messageLink}
      empty=${empty}
    />
  `;
}

/** Links to messages of which only the outcome is known. */
export const Outcomes = ({ outcomes }) => html`
  <div class="flow">
    ${outcomes.map(
      (outcome) => html`
        <div class="node" key=${messageLink(outcome)}>
          <${RowLink} href=${messageLink(outcome)} text=${outcome.id} />
          <small class="line">${outcome.queue}</small>
          <${Badge} state=${outcome.state} />
        </div>
      `,
    )}
  </div>
`;
