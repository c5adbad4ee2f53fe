import { clockTime, dateTime, number, plural, roughDuration } from "../lib/format.js";
import { html, useState } from "../lib/html.js";
import { Badge, Time } from "./text.js";

const attemptsShown = 4;
const stepsShown = 4;

// The colour for each way in which an attempt can end.
const tones = {
  completed: "completed",
  failed: "failed",
  retried: "warning",
  reaped: "warning",
  released: "scheduled",
};

const Step = ({ step: { name, finished_at, sleep_until } }) => html`
  <li class=${sleep_until ? "scheduled" : "completed"}>
    <span class="dot" />
    <code class="line" title=${name}>${name}</code>
    <small title=${dateTime(sleep_until ?? finished_at)}>
      ${sleep_until ? `sleep of ${roughDuration(Date.parse(sleep_until) - Date.parse(finished_at))}` : clockTime(finished_at)}
    </small>
  </li>
`;

function Steps({ steps }) {
  if (!steps.length) return null;
  const list = html`
    <ol class="steps" aria-label="Steps">
      ${steps.map(
        (step) => html`
          <${Step} step=${step} />
        `,
      )}
    </ol>
  `;
  if (steps.length <= stepsShown) return list;
  return html`
    <details>
      <summary>${`${plural(steps.length, "step")}, up to ${steps.at(-1).name}`}</summary>
      ${list}
    </details>
  `;
}

function Attempt({ attempt, steps }) {
  const { started_at, duration_ms, worker, ended, error } = attempt;
  const [tone, text] = ended ? [tones[ended] ?? "blocked", ended] : ["processing", "running"];
  const facts = [dateTime(started_at), ended && `took ${roughDuration(duration_ms)}`, attempt.delayed && "with a delay", worker];
  return html`
    <li class=${tone}>
      <div class="labels">
        <strong>${`Attempt ${number(attempt.number)}`}</strong>
        <${Badge} state=${tone} text=${text} />
        <${Time} value=${started_at} />
      </div>
      <small class="labels">
        ${facts.filter(Boolean).map(
          (fact) => html`
            <span>${fact}</span>
          `,
        )}
      </small>
      <${Steps} steps=${steps} />
      ${
        error &&
        html`
          <p class="quote">${error}</p>
        `
      }
    </li>
  `;
}

/** Stands for the attempts that the bounded history has dropped. */
function Gap({ first, last, steps }) {
  const title =
    first === last ? `Attempt ${number(first)}` : `Attempts ${number(first)}–${number(last)}`;
  return html`
    <li class="blocked">
      <strong>${title}</strong>
      <small>No longer in the history</small>
      <${Steps} steps=${steps} />
    </li>
  `;
}

/** Lists a message's attempts, oldest first, each with the steps that it finished. */
export function Timeline({ entry: { attempts, history = [], steps = [] } }) {
  const [expanded, setExpanded] = useState(false);
  const stepsOf = (first, last) =>
    steps.filter(({ attempt }) => attempt >= first && attempt <= last);
  const items = [];
  let next = 1;
  function addGap(last) {
    if (last < next) return;
    items.push(html`
      <${Gap} key="gap ${next}" first=${next} last=${last} steps=${stepsOf(next, last)} />
    `);
  }
  for (const attempt of history) {
    const n = attempt.number;
    addGap(n - 1);
    items.push(html`
      <${Attempt} key=${n} attempt=${attempt} steps=${stepsOf(n, n)} />
    `);
    next = n + 1;
  }
  addGap(attempts);
  const shown = expanded ? items : items.slice(-attemptsShown);
  return html`
    ${
      shown.length < items.length &&
      html`
        <button type="button" class="earlier" onClick=${() => setExpanded(true)}>
          Show earlier attempts
        </button>
      `
    }
    <ol class="timeline">
      ${shown}
    </ol>
  `;
}
