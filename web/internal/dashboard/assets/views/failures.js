import { BulkButtons } from "../actions/bulk.js";
import { Empty, Loaded } from "../components/feedback.js";
import { FilterChips, FilterFields, filterOf, isFiltered } from "../components/filters.js";
import { Heading } from "../components/page.js";
import { actionsTitle, paginate, Table } from "../components/table.js";
import { Preview } from "../components/text.js";
import { number, plural, queueNames, relative, shortError } from "../lib/format.js";
import { html } from "../lib/html.js";
import { patternOf, usePatterns } from "../lib/queries.js";
import { link } from "../lib/router.js";

function Patterns({ data: { patterns, total, total_patterns }, filter, params }) {
  const { rows, pager } = paginate(patterns, params);
  const rowFilter = (row) => ({ ...filter, pattern: row.id });
  const details = ({ queues, first_failed_at, last_failed_at }) =>
    `${queueNames(queues)} · first ${relative(first_failed_at)} · last ${relative(last_failed_at)}`;
  const columns = [
    {
      title: "Error",
      cell: (row) => html`
        <a
          data-row
          class="pattern"
          title=${row.example.error}
          href=${link("messages", { ...rowFilter(row), state: "failed" })}
        >
          ${shortError(patternOf(row), 140)}
        </a>
        <${Preview} text=${row.payload_preview} size=${row.example.payload_bytes} />
        <small class="line">${details(row)}</small>
      `,
    },
    {
      title: "Messages",
      class: "share",
      cell: ({ count }) => html`
        <strong>${number(count)}</strong>
        <progress class="failed" aria-hidden="true" value=${count} max=${total} />
      `,
    },
    {
      title: actionsTitle,
      class: "buttons",
      cell: (row) => html`
        <div class="actions">
          <${BulkButtons} filter=${rowFilter(row)} description=${patternOf(row)} />
        </div>
      `,
    },
  ];
  const empty = html`
    <${Empty}
      title=${isFiltered(filter) ? "No matching failures" : "No failed messages"}
      hint="A message that fails stays here until you reprocess or purge it."
    />
  `;
  const partial = `Only the ${number(patterns.length)} most frequent patterns are listed. Use the filter to find others.`;
  return html`
    ${
      total_patterns > patterns.length &&
      html`
        <p class="notice">${partial}</p>
      `
    }
    <${Table}
      label="Failures by error"
      columns=${columns}
      rows=${rows}
      rowKey=${(row) => row.id}
      empty=${empty}
    />
    ${pager}
  `;
}

export function Failures({ params, status }) {
  const filter = filterOf({ ...params, pattern: undefined });
  const patterns = usePatterns(filter, status, { preview: true });
  const { total, total_patterns } = patterns.data ?? {};
  return html`
    <${Heading} title="Failures" status=${status} queue=${filter.queue} />
    <section class="card patterns">
      <${FilterChips} filter=${filter} state="failed" />
      <div class="toolbar">
        <${FilterFields} filter=${filter} state="failed" />
        ${
          total > 0 &&
          html`
            <a href=${link("messages", { ...filter, state: "failed" })}>
              ${plural(total, "message")}
              <span class="wide">${` in ${plural(total_patterns, "error pattern")}`}</span>
            </a>
            <div class="actions">
              <${BulkButtons} filter=${filter} suffix=${isFiltered(filter) ? "matching" : "all"} />
            </div>
          `
        }
      </div>
      <${Loaded}
        resource=${patterns}
        render=${(data) => html`
          <${Patterns} data=${data} filter=${filter} params=${params} />
        `}
      />
    </section>
  `;
}
