import { LimitsButton, PauseButton } from "../actions/queue.js";
import { Chart } from "../components/chart.js";
import { Empty, Loaded } from "../components/feedback.js";
import { Card, Heading } from "../components/page.js";
import { QueueTable, stateLink } from "../components/queue-table.js";
import { capitalize, number } from "../lib/format.js";
import { html } from "../lib/html.js";
import { useResource } from "../lib/resource.js";
import { linkWith } from "../lib/router.js";
import { inScope, states, sum } from "../lib/status.js";

const throughput = [
  { field: "enqueued_rate", label: "Enqueued", color: "ready" },
  { field: "completed_rate", label: "Completed", color: "completed" },
  { field: "retried_rate", label: "Retried", color: "warning" },
  { field: "failed_rate", label: "Failed", color: "failed" },
];
const backlog = states.map((state) => ({ field: state, label: capitalize(state), color: state }));

function Totals({ queues, queue }) {
  const tile = (state, count) => html`
    <a class="card ${state}" href=${stateLink(state, queue)}>
      <span class="dot">${capitalize(state)}</span>
      <strong>${number(count)}</strong>
    </a>
  `;
  const counters = queues.map((q) => q.counters);
  const expired = sum(counters, "expired");
  return html`
    <div class="totals">
      ${states.map((state) => tile(state, sum(queues, state)))}
      ${tile("completed", sum(counters, "completed"))} ${expired > 0 && tile("expired", expired)}
    </div>
  `;
}

function Charts({ queue, range }) {
  const history = useResource("history", { queue, range });
  function chart(title, series) {
    const render = (data) =>
      data.time.length > 1
        ? html`
            <${Chart} history=${data} series=${series} />
          `
        : html`
            <${Empty} title="Collecting data" hint="History begins when the server starts." />
          `;
    return html`
      <${Card} title=${title}><${Loaded} resource=${history} render=${render} /><//>
    `;
  }
  return html`
    <div class="charts">
      ${chart("Throughput per second", throughput)}${chart("Backlog", backlog)}
    </div>
  `;
}

export function Overview({ params, status }) {
  const { queue, range = "hour" } = params;
  const queues = inScope(status, queue);
  const chosen = queue && queues[0];
  const rangeLink = (name) => html`
    <a href=${linkWith({ range: name })} aria-current=${name === range}>${capitalize(name)}</a>
  `;
  return html`
    <${Heading} title="Overview" status=${status} queue=${queue}>
      ${
        chosen &&
        html`
          <${PauseButton} queue=${chosen} />
          <${LimitsButton} queue=${chosen} />
        `
      }
      <nav class="segments" aria-label="Chart range">${["hour", "day"].map(rangeLink)}</nav>
    <//>
    <${Totals} queues=${queues} queue=${queue} />
    <${Charts} queue=${queue} range=${range} />
    <${QueueTable} queues=${queues} params=${params} />
  `;
}
