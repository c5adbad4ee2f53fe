import { ChangeButton, Confirm, ConfirmButton, openDialog } from "../components/dialog.js";
import { post } from "../lib/api.js";
import { duration, durationPattern, parseDuration } from "../lib/format.js";
import { html } from "../lib/html.js";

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

/** Pauses or resumes a queue, or one of its groups if group is given. */
export function PauseButton({ queue, group }) {
  const { name, paused } = group ?? queue;
  const target = { queue: queue.name, group: group?.name };
  if (paused) {
    return html`
      <${ConfirmButton}
        label="Resume"
        title="Resume ${name}?"
        text="Workers can claim its messages again."
        run=${() => post("resume", target).then(() => `Resumed ${name}.`)}
      />
    `;
  }
  async function pause(form) {
    const for_ms = period.parse(form.for);
    await post("pause", { ...target, for_ms });
    return for_ms ? `Paused ${name} for ${duration(for_ms)}.` : `Paused ${name}.`;
  }
  return html`
    <${ConfirmButton}
      label="Pause"
      title="Pause ${name}?"
      text="Workers finish what they have and claim no more. Enqueueing still works."
      run=${pause}
    >
      <label class="field">
        Duration
        <input name="for" placeholder="Until resumed" autocomplete="off" ...${period.input} />
        <small>For example, 10m. It then resumes by itself.</small>
      </label>
    <//>
  `;
}

const fields = [
  ["concurrency", count, "Concurrency", "The most messages processing at once."],
  ["group_concurrency", count, "Group concurrency", "The same, for each group."],
  ["rate", count, "Rate", "The most claims in each period."],
  ["per_ms", period, "Rate period", "For example, 1s or 5m."],
  ["group_rate", count, "Group rate", "The same, for each group."],
  ["group_per_ms", period, "Group rate period", "For example, 1s or 5m."],
  ["max_pending", count, "Pending cap", "Enqueues beyond it are refused."],
  ["retention_ms", period, "Retention", "How long finished messages are kept, such as 24h."],
];

// A rate and its period are saved together.
const rates = [
  ["rate", "per_ms"],
  ["group_rate", "group_per_ms"],
];
const settingsToSave = [
  ["concurrency"],
  ["group_concurrency"],
  ["max_pending"],
  ["retention_ms"],
  ...rates,
];

function EditLimits({ queue: { name: queue, settings } }) {
  async function save(form) {
    const values = Object.fromEntries(fields.map(([name, type]) => [name, type.parse(form[name])]));
    for (const [rate, per] of rates) {
      if (!values[rate]) values[per] = 0;
      else if (!values[per]) throw new Error(`Enter a period for the ${rate.replace("_", " ")}.`);
    }
    // Send only what was edited, to keep changes that others have made meanwhile.
    const edits = settingsToSave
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
      <div class="fields">${fields.map(field)}</div>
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
