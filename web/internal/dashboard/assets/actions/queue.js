import { ChangeButton, Confirm, ConfirmButton, openDialog } from "../components/dialog.js";
import { post } from "../lib/api.js";
import { duration, durationPattern, parseDuration } from "../lib/format.js";
import { html } from "../lib/html.js";

export function PauseButton({ queue: { name, paused } }) {
  const [label, done, text] = paused
    ? ["Resume", "Resumed", "Workers can claim its messages again."]
    : [
        "Pause",
        "Paused",
        "Workers finish what they have and claim no more. Enqueueing still works.",
      ];
  const run = () => post(label.toLowerCase(), { queue: name }).then(() => `${done} ${name}.`);
  return html`
    <${ConfirmButton} label=${label} title="${label} ${name}?" text=${text} run=${run} />
  `;
}

const count = {
  format: (n) => n || "",
  parse: Number,
  input: { type: "number", min: 0, max: 2 ** 31 - 1 },
};
const period = {
  format: duration,
  parse: parseDuration,
  input: { pattern: durationPattern, title: "A duration such as 500ms, 30s, 1h 30m or 7d" },
};

const fields = [
  ["concurrency", count, "Concurrency", "The most messages processing at once."],
  ["rate", count, "Rate", "The most messages claimed in each period."],
  ["per_ms", period, "Rate period", "Required with a rate. For example, 1s or 5m."],
  [
    "retention_ms",
    period,
    "Retention",
    "How long outcomes and results are kept. For example, 24h.",
  ],
];

function EditLimits({ queue: { name: queue, settings } }) {
  async function save(form) {
    const values = Object.fromEntries(fields.map(([name, type]) => [name, type.parse(form[name])]));
    if (!values.rate) values.per_ms = 0;
    else if (!values.per_ms) throw new Error("Enter a period for the rate.");
    // Send only what was edited, to keep changes that others have made meanwhile.
    const edits = [["concurrency"], ["rate", "per_ms"], ["retention_ms"]]
      .filter((names) => names.some((name) => values[name] !== (settings[name] ?? 0)))
      .flatMap((names) => names.map((name) => [name, values[name]]));
    if (edits.length) await post("configure", { queue, ...Object.fromEntries(edits) });
    return `Saved the limits of ${queue}.`;
  }
  const field = ([name, type, label, hint]) => html`
    <label class="field">
      ${label}
      <input
        name=${name}
        placeholder="None"
        autocomplete="off"
        defaultValue=${type.format(settings[name])}
        ...${type.input}
      />
      <small>${hint}</small>
    </label>
  `;
  return html`
    <${Confirm}
      title="Limits of ${queue}"
      text="Limits apply to all workers together."
      label="Save"
      run=${save}
    >
      ${fields.map(field)}
    <//>
  `;
}

export const LimitsButton = ({ queue }) => html`
  <${ChangeButton}
    aria-label="Edit limits of ${queue.name}"
    onClick=${() => openDialog(EditLimits, { queue })}
  >
    Edit limits
  <//>
`;
