import { BulkButtons } from "../actions/bulk.js";
import { failureOf } from "../actions/message.js";
import { PauseButton } from "../actions/queue.js";
import { Alert, Empty, Loaded } from "../components/feedback.js";
import { IconButton } from "../components/icon.js";
import { MessageTable, Outcomes } from "../components/message-table.js";
import { Card, Filter, Heading } from "../components/page.js";
import { CursorPager, pageSize } from "../components/table.js";
import { capitalize, number, plural } from "../lib/format.js";
import { html, useLayoutEffect, useState } from "../lib/html.js";
import { patternOf, useGroups, useMessages } from "../lib/queries.js";
import { useResource } from "../lib/resource.js";
import { link, linkWith, navigate } from "../lib/router.js";
import { inScope, states, sum } from "../lib/status.js";

function Tabs({ current = "", count }) {
  const tab = (state) => html`
    <a href=${linkWith({ state, group: "" })} aria-current=${state === current && "page"}>
      ${capitalize(state || "all")}
      ${
        count &&
        html`
          <span class="badge ${count(state) ? state : ""}">${number(count(state))}</span>
        `
      }
    </a>
  `;
  return html`
    <nav class="tabs" aria-label="States">${["", ...states].map(tab)}</nav>
  `;
}

/** Looks up an exact ID, which also finds completed and cancelled messages. */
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

const Chip = ({ param, label, text }) => html`
  <div class="chip">
    <p>
      <small>${label}</small>
      <code>${text}</code>
    </p>
    <${IconButton}
      icon="close"
      label="Remove the ${param} filter"
      onClick=${() => navigate(linkWith({ [param]: "" }))}
    />
  </div>
`;

export function Messages({ params, status }) {
  const { queue, state, q, key, group, after } = params;
  const filter = { queue, q, key, group };
  const filtered = q || key || group;
  const page = useMessages({ ...filter, state, after, limit: pageSize }, status.revision);
  const errorGroup = useGroups(group ? filter : null, status).data?.groups[0];
  const pattern = errorGroup && patternOf(errorGroup);

  const [selected, setSelected] = useState(new Map());
  const clear = () => setSelected(new Map());
  useLayoutEffect(clear, [queue, state, q, key, group]);

  const queues = inScope(status, queue);
  const count = (state) =>
    state ? sum(queues, state) : sum(queues, "unacked") + sum(queues, "failed");
  const hasFailures = state === "failed" && (group ? errorGroup : page.data?.entries.length > 0);
  const bulk = selected.size
    ? {
        suffix: number(selected.size),
        filter: { messages: [...selected.values()].map(failureOf) },
        onDone: clear,
      }
    : { suffix: filtered ? "matching" : "all", filter, description: pattern };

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
          <a href=${link("failures", { queue, q })}>Group failures by error</a>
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
      <${Tabs} current=${state} count=${!filtered && count} />
      ${
        key &&
        html`
          <${Chip} param="key" label="Key" text=${key} />
        `
      }
      ${
        group &&
        html`
          <${Chip}
            param="group"
            label=${
              errorGroup ? `${plural(errorGroup.count, "message")} failed with` : "Error group"
            }
            text=${pattern}
          />
        `
      }
      <div class="toolbar">
        <${Filter} label="Filter by ID, key or error" value=${q} />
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
        total=${filtered ? errorGroup?.count : count(state)}
      />
    </section>
  `;
}
