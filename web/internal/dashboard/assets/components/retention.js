import { LimitsButton } from "../actions/queue.js";
import { plural } from "../lib/format.js";
import { html } from "../lib/html.js";
import { link } from "../lib/router.js";

/** Says which of the queues do not keep their finished messages, and how to change that. */
export function RetentionNotice({ queues, state }) {
  const without = queues.filter((queue) => !queue.settings.retention_ms);
  if (!without.length) return null;
  const only = without.length === 1 && without[0];
  const names =
    without.length > 3
      ? plural(without.length, "queue")
      : without.map(({ name }) => name).join(", ");
  return html`
    <div class="notice advice" data-code="no_retention">
      <p>
        ${`Retention is off for ${names}, so ${state} messages are kept only if they have a retention of their own. To keep all from now on, set one under `}
        <a href=${link("limits", { queue: only.name })}>Limits</a>
        ${" or run:"}
        <code>${`holdfast set --queue ${only.name ?? "QUEUE"} retention=24h`}</code>
      </p>
      ${
        only &&
        html`
          <${LimitsButton} queue=${only} />
        `
      }
    </div>
  `;
}
