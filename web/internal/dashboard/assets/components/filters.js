// The filters that the lists of messages and of failures share.

import { timeRange } from "../lib/format.js";
import { html } from "../lib/html.js";
import { hasEnded } from "../lib/status.js";
import { Chip } from "./chip.js";
import { Filter } from "./page.js";
import { TimeRangeButton } from "./time-range.js";

/** Returns the parameters that select messages. A list and its bulk actions both send these. */
export const filterOf = ({ queue, q, key, group, kind, since, until, pattern }) => ({
  queue,
  q,
  key,
  group,
  kind,
  since,
  until,
  pattern,
});

/** Reports whether filter selects only some of the messages of its queues. */
export const isFiltered = ({ queue, ...others }) => Object.values(others).some(Boolean);

/** Shows the filters that have no field of their own, except the error pattern. */
export function FilterChips({ filter, state }) {
  const time = state === "failed" ? "Failed" : "Ended";
  return [
    { name: "time", params: ["since", "until"], label: time, text: timeRange(filter) },
    { name: "key", label: "Key", text: filter.key },
    { name: "group", label: "Group", text: filter.group },
  ].map(
    (chip) =>
      chip.text &&
      html`
        <${Chip} ...${chip} />
      `,
  );
}

export const FilterFields = ({ filter: { q, kind, since, until }, state }) => html`
  <div class="filters">
    <${Filter} label="Filter by ID, key or error" placeholder="ID, key or error" value=${q} />
    <${Filter} label="Exact kind" placeholder="Kind" param="kind" icon="kind" value=${kind} />
    ${
      hasEnded(state) &&
      html`
        <${TimeRangeButton} since=${since} until=${until} />
      `
    }
  </div>
`;
