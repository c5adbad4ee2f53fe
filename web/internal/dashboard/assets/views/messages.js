import { BulkButtons } from "../actions/bulk.js";
import { failureOf } from "../actions/message.js";
import { PauseButton } from "../actions/queue.js";
import { Chip } from "../components/chip.js";
import { Alert, Empty, Loaded } from "../components/feedback.js";
import { FilterChips, FilterFields, filterOf, isFiltered } from "../components/filters.js";
import { MessageTable, Outcomes } from "../components/message-table.js";
import { Card, Heading } from "../components/page.js";
import { RetentionNotice } from "../components/retention.js";
import { CursorPager, pageSize } from "../components/table.js";
import { capitalize, number, plural, shortError } from "../lib/format.js";
import { html, useLayoutEffect, useRef, useState } from "../lib/html.js";
import { patternOf, usePatterns, useMessages } from "../lib/queries.js";
import { useResource } from "../lib/resource.js";
import { link, linkWith } from "../lib/router.js";
import { hasEnded, inScope, retainedStates, states, sum } from "../lib/status.js";

function Tabs({ current = "", count }) {
  // On a phone the tabs scroll sideways.
  const nav = useRef();
  useLayoutEffect(() => {
    const shown = nav.current.querySelector("[aria-current=page]");
    if (!shown) return;
    nav.current.scrollLeft = shown.offsetLeft - (nav.current.clientWidth - shown.offsetWidth) / 2;
  }, [current]);

  function tab(state) {
    const range = hasEnded(state) ? {} : { since: "", until: "" };
    const n = count(state);
    return html`
      <a
        href=${linkWith({ state, pattern: "", ...range })}
        aria-current=${state === current && "page"}
      >
        ${capitalize(state || "current")}
        ${
          n !== undefined &&
          html`
            <span class="badge ${n ? state : ""}">${number(n)}</span>
          `
        }
      </a>
    `;
  }
  return html`
    <nav ref=${nav} class="tabs" aria-label="States">
      ${["", ...states, ...retainedStates].map(tab)}
    </nav>
  `;
}

/** Looks up an exact ID, which also finds retained messages. */
function ExactMatches({ id, queue }) {
  const { data, error } = useResource("find", { id, queue });
  if (!data?.matches.length)
    return html`
      <${Alert} error=${error} />
    `;
  return html`
    <${Card} title="Exact ID"><${Outcomes} outcomes=${data.matches.slice(0, pageSize)} /><//>
  `;
}

export function Messages({ params, status }) {
  const { queue, state, q, pattern, after } = params;
  const filter = filterOf(params);
  const filtered = isFiltered(filter);
  const retained = retainedStates.includes(state);
  const query = { ...filter, state, after, limit: pageSize, preview: true };
  const page = useMessages(query, status.revision);
  const failures = usePatterns(pattern ? filter : null, status).data?.patterns[0];
  const patternText = failures && patternOf(failures);

  const [selected, setSelected] = useState(new Map());
  const clear = () => setSelected(new Map());
  useLayoutEffect(clear, [state, JSON.stringify(filter)]);

  const queues = inScope(status, queue);
  // The store does not count matches, or the messages that are still retained.
  function count(state) {
    if (filtered || retainedStates.includes(state)) return undefined;
    return state ? sum(queues, state) : sum(queues, "unacked") + sum(queues, "failed");
  }
  const hasFailures =
    state === "failed" && (pattern ? failures : page.data?.entries.length > 0);
  const bulk = selected.size
    ? {
        suffix: number(selected.size),
        filter: { messages: [...selected.values()].map(failureOf) },
        onDone: clear,
      }
    : { suffix: filtered ? "matching" : "all", filter, description: patternText };

  const title = ["No", after && "more", filtered && "matching", state, "messages"]
    .filter(Boolean)
    .join(" ");
  const empty = html`
    <${Empty} title=${title} hint=${q && "Search covers IDs, keys and errors, but not payloads."} />
  `;
  const table = ({ entries }) => html`
    <${MessageTable}
      entries=${entries}
      state=${state}
      selected=${selected}
      onSelect=${setSelected}
      empty=${!page.progress && empty}
    />
  `;

  return html`
    <${Heading} title="Messages" status=${status} queue=${queue}>
      ${
        q &&
        html`
          <a href=${link("failures", { ...filter, pattern: "" })}>Count failures by error</a>
        `
      }
      ${
        queue &&
        queues[0] &&
        html`
          <${PauseButton} queue=${queues[0]} />
        `
      }
    <//>
    ${
      q &&
      html`
        <${ExactMatches} id=${q} queue=${queue} />
      `
    }
    <section class="card">
      <${Tabs} current=${state} count=${count} />
      ${
        retained &&
        html`
          <${RetentionNotice} queues=${queues} state=${state} />
        `
      }
      <${FilterChips} filter=${filter} state=${state} />
      ${
        pattern &&
        html`
          <${Chip}
            name="error pattern"
            params=${["pattern"]}
            label=${
              failures ? `${plural(failures.count, "message")} failed with` : "Error pattern"
            }
            text=${shortError(patternText)}
          />
        `
      }
      <div class="toolbar">
        <${FilterFields} filter=${filter} state=${state} />
        <div class="actions">
          ${
            selected.size > 0 &&
            html`
              <button onClick=${clear}>Deselect</button>
            `
          }
          ${
            hasFailures &&
            html`
              <${BulkButtons} ...${bulk} />
            `
          }
        </div>
      </div>
      <${Loaded} resource=${page} render=${table} />
      ${
        page.progress &&
        html`
          <div class="empty loading" role="status">${page.progress}</div>
        `
      }
      <${CursorPager}
        after=${after}
        next=${page.data?.next}
        total=${failures?.count ?? count(state)}
      />
    </section>
  `;
}
