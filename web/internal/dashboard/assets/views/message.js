import { MessageActions } from "../actions/message.js";
import { Copy, JSONCard } from "../components/code.js";
import { Empty, Loaded } from "../components/feedback.js";
import { Flow } from "../components/flow.js";
import { Outcomes, StateBadge } from "../components/message-table.js";
import { Card } from "../components/page.js";
import { Facts, Name, Time } from "../components/text.js";
import { Timeline } from "../components/timeline.js";
import { getText } from "../lib/api.js";
import { bytes, dateTime, number, relative } from "../lib/format.js";
import { html, useTitle } from "../lib/html.js";
import { members } from "../lib/json.js";
import { useResource } from "../lib/resource.js";
import { link, messageLink, refOf } from "../lib/router.js";

async function load(...request) {
  const text = await getText(...request);
  const message = JSON.parse(text);
  const { result, progress, entry } = members(text);
  const checkpoint = message.entry?.checkpoint !== undefined && members(entry).checkpoint;
  return { ...message, result, progress, checkpoint };
}

const time = (value) =>
  value &&
  html`
    ${relative(value)}
    <small>${dateTime(value)}</small>
  `;
const code = (text) =>
  text &&
  html`
    <code>${text}</code>
  `;

function factsOf(message) {
  const { queue } = message;
  const entry = message.entry ?? {};
  return {
    Queue: html`
      <a href=${link("overview", { queue })}>${queue}</a>
    `,
    Kind:
      entry.kind &&
      html`
        <a href=${link("messages", { queue, state: entry.state, kind: entry.kind })}>
          ${entry.kind}
        </a>
      `,
    Group:
      entry.group &&
      html`
        <a href=${link("messages", { queue, state: entry.state, group: entry.group })}>
          ${entry.group}
        </a>
      `,
    Key:
      entry.key &&
      html`
        <a href=${link("messages", { queue, key: entry.key })}>${entry.key}</a>
      `,
    Priority: entry.priority,
    Attempts: entry.uncounted ? `${entry.attempts} (${entry.uncounted} released or reprocessed)` : entry.attempts,
    "Lease expiries": entry.expiries || null,
    "Last event": entry.returned,
    Children:
      entry.children &&
      `${number(entry.children - (entry.live_children ?? 0))} of ${number(entry.children)} ended`,
    Enqueued: time(entry.enqueued_at),
    Due: time(entry.not_before),
    "Start by": time(entry.not_after),
    Ended: time(message.ended_at),
    Worker: entry.label,
    "Lease ends": entry.state === "processing" && (time(entry.deadline) ?? "No deadline"),
    "Payload size": entry.payload_bytes && bytes(entry.payload_bytes),
    "Failed name": message.failed_name !== message.id && message.failed_name,
    Namespace: message.namespace,
    Generation: code(message.generation),
    Receipt: code(entry.receipt),
  };
}

function Blocker({ blocker: { reason, waiting_for, message, until } }) {
  return html`
    <p class="notice blocker" data-blocker=${reason}>
      ${`Waiting for ${waiting_for}. `}
      ${
        until &&
        html`
          ${"That ends "}
          <${Time} value=${until} />
          ${". "}
        `
      }
      ${
        message &&
        html`
          <a href=${messageLink(message)}>${`Open ${message.id}`}</a>
        `
      }
    </p>
  `;
}

function Details({ message }) {
  const { id, state, entry, ancestors, others } = message;
  // The timeline has the errors that a completed message recovered from.
  const error = state !== "completed" && (message.error ?? entry?.error);
  const errorTitle =
    { failed: "Error", cancelled: "Reason", expired: "Reason" }[state] ?? "Last error";
  const json = (title, text) =>
    text &&
    html`
      <${JSONCard} title=${title} text=${text} name=${id} />
    `;
  const noPayload = entry
    ? "The payload is damaged and cannot be shown."
    : `This message ${state === "failed" ? "was purged" : "is not retained"}, so its payload and headers are no longer stored.`;
  return html`
    ${
      entry?.blocker &&
      html`
        <${Blocker} blocker=${entry.blocker} />
      `
    }
    <div class="details">
      <div class="stack">
        ${
          error &&
          html`
            <${Card}
              title=${errorTitle}
              actions=${html`
                <${Copy} text=${error} />
              `}
            >
              <pre class="error" tabindex="0">${error}</pre>
            <//>
          `
        }
        ${
          entry?.attempts > 0 &&
          html`
            <${Card} title="Attempts"><${Timeline} entry=${entry} /><//>
          `
        }
        ${json("Progress", message.progress)} ${json("Result", message.result)}
        ${
          json("Payload", entry?.payload_text) ||
          html`
            <p class="notice">${noPayload}</p>
          `
        }
        ${json("Checkpoint", message.checkpoint)}
        ${
          (ancestors.length > 0 || entry?.children) &&
          html`
            <${Card} title="Flow"><${Flow} message=${message} /><//>
          `
        }
      </div>
      <div class="stack">
        <${Card} title="Details"><${Facts} facts=${factsOf(message)} /><//>
        ${
          entry?.headers &&
          html`
            <${Card} title="Headers"><${Facts} facts=${entry.headers} /><//>
          `
        }
        ${
          others.length > 0 &&
          html`
            <${Card} title="Other generations"><${Outcomes} outcomes=${others} /><//>
          `
        }
      </div>
    </div>
  `;
}

const notFound = html`
  <div class="card" data-code="not_found">
    <${Empty}
      title="This message is not in the store"
      hint="It may have been completed, cancelled or purged, or it may have expired. To keep finished messages, set a retention under Limits."
    />
  </div>
`;

export function Message({ params }) {
  const { queue = "", id = "Message" } = params;
  useTitle(id);
  const resource = useResource("message", refOf(params), { load });
  const missing = resource.error?.code === "not_found";
  const { state, entry } = (!missing && resource.data) || {};
  return html`
    <nav class="crumbs" aria-label="Breadcrumbs">
      <a href=${link("messages")}>Messages</a>
      /
      <a href=${link("messages", { queue, state: entry?.state })}><${Name} text=${queue} /></a>
    </nav>
    <div class="heading">
      <h1>${id}</h1>
      ${
        state &&
        html`
          <${StateBadge} state=${state} entry=${entry} />
        `
      }
      <div class="actions">
        <${Copy} label="Copy link" text=${location.href} />
        ${
          entry &&
          html`
            <${MessageActions} entry=${entry} />
          `
        }
      </div>
    </div>
    ${
      missing
        ? notFound
        : html`
            <${Loaded}
              resource=${resource}
              render=${(data) => html`
                <${Details} message=${data} />
              `}
            />
          `
    }
  `;
}
