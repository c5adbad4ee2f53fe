import { number } from "../lib/format.js";
import { html, useLayoutEffect, useRef } from "../lib/html.js";
import { linkWith, navigate } from "../lib/router.js";
import { readOnly } from "../lib/session.js";

export const pageSize = matchMedia("(max-width: 760px)").matches ? 10 : 25;

/** Restores the focus if rendering moves or removes the row that has it. */
function useRowFocus() {
  const body = useRef();
  const focused = document.activeElement;
  const index = body.current?.contains(focused) ? focused.closest("tr").sectionRowIndex : -1;
  useLayoutEffect(() => {
    if (index < 0 || !body.current || document.activeElement !== document.body) return;
    const links = [...body.current.querySelectorAll("[data-row]")];
    const target = focused.isConnected ? focused : (links[index] ?? links.at(-1));
    target?.focus({ preventScroll: true });
  });
  return body;
}

/**
 * A column is { title, cell(row), class, sorted }. Columns that are false are left out,
 * and so are actions for a read-only user.
 */
export function Table({ label, class: extra = "", columns, rows, rowKey, empty }) {
  const body = useRowFocus();
  if (!rows.length) return empty;
  const shown = columns.filter((c) => c && !(c.title === actionsTitle && readOnly.get()));
  const header = (c) => html`
    <th scope="col" class=${c.class} aria-sort=${c.sorted}>${c.title}</th>
  `;
  const cells = (row) =>
    shown.map(
      (c) => html`
        <td class=${c.class}>${c.cell(row)}</td>
      `,
    );
  return html`
    <table class="list ${extra}" aria-label=${label}>
      <thead>
        <tr>${shown.map(header)}</tr>
      </thead>
      <tbody ref=${body}>
        ${rows.map(
          (row) => html`
            <tr key=${rowKey(row)}>${cells(row)}</tr>
          `,
        )}
      </tbody>
    </table>
  `;
}

export const actionsTitle = html`
  <span class="unseen">Actions</span>
`;

/** A button without a handler is disabled, but can keep the focus. */
export function Pager({ text, onPrevious, onNext, previousLabel = "Previous" }) {
  function button(label, key, handler) {
    function onClick(event) {
      if (!handler) return;
      const card = event.target.closest(".card");
      if (card.getBoundingClientRect().top < 0) card.scrollIntoView();
      handler();
    }
    return html`
      <button aria-keyshortcuts=${key} aria-disabled=${!handler} onClick=${onClick}>
        ${label}
      </button>
    `;
  }
  return html`
    <div class="pager" hidden=${!onPrevious && !onNext}>
      <span class="muted">${text}</span>
      <div class="actions">
        ${button(previousLabel, "p", onPrevious)}${button("Next", "n", onNext)}
      </div>
    </div>
  `;
}

/** Returns the rows of the page that params selects, and a pager. */
export function paginate(all, params) {
  const pages = Math.ceil(all.length / pageSize);
  const page = Math.max(1, Math.min(parseInt(params.page) || 1, pages));
  const start = (page - 1) * pageSize;
  const rows = all.slice(start, start + pageSize);
  const go = (to) => to >= 1 && to <= pages && (() => navigate(linkWith({ page: to })));
  const text = `${number(start + 1)}–${number(start + rows.length)} of ${number(all.length)}`;
  return {
    rows,
    pager: html`
      <${Pager} text=${text} onPrevious=${go(page - 1)} onNext=${go(page + 1)} />
    `,
  };
}

/** Pages by cursor. Cursors only lead forward, so the history entry keeps the earlier ones. */
export function CursorPager({ after = "", next, total }) {
  const earlier = history.state ?? [];
  const go = (cursor, state) => () => navigate(linkWith({ after: cursor }), { state });
  const page = earlier.length + 1;
  const fromStart = !(earlier[0] ?? after);
  const of = total ? ` of ${number(Math.max(page, Math.ceil(total / pageSize)))}` : "";
  return html`
    <${Pager}
      text=${fromStart && `Page ${page}${of}`}
      previousLabel=${after && !earlier.length ? "First" : "Previous"}
      onPrevious=${after && go(earlier.at(-1), earlier.slice(0, -1))}
      onNext=${next && go(next, [...earlier, after])}
    />
  `;
}
