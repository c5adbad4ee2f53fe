import { capitalize, relative } from "../lib/format.js";
import { html } from "../lib/html.js";
import { useResource } from "../lib/resource.js";
import { link } from "../lib/router.js";

const alwaysShown = 2;

const finding = ({ code, severity, queue, since, detail, remedy }) => html`
  <div
    key=${`${code} ${queue}`}
    class="notice ${severity === "warning" ? "warning" : "failed"}"
    data-code=${code}
  >
    <p>
      <strong>${capitalize(severity)}</strong>
      ${
        queue &&
        html`
          ${" in "}
          <a href=${link("overview", { queue })}>${queue}</a>
        `
      }
      ${`: ${detail}`}
    </p>
    <p>${`Remedy: ${remedy}`}</p>
    ${
      since &&
      html`
        <small>${`Began ${relative(since)}`}</small>
      `
    }
  </div>
`;

/** Lists the findings of the health report. It does not need the status, which an outage can fail. */
export function HealthBanner() {
  const { data, error } = useResource("health", {});
  if (error || !data?.findings.length) return null;
  const more = data.findings.slice(alwaysShown);
  return html`
    <section class="health" aria-label="Health">
      ${data.findings.slice(0, alwaysShown).map(finding)}
      ${
        more.length > 0 &&
        html`
          <details>
            <summary>${`${more.length} more`}</summary>
            ${more.map(finding)}
          </details>
        `
      }
    </section>
  `;
}
