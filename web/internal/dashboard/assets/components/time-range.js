import { now, parseDuration } from "../lib/format.js";
import { html, useState } from "../lib/html.js";
import { linkWith, navigate } from "../lib/router.js";
import { closeDialog, Dialog, openDialog, Submit } from "./dialog.js";
import { Alert } from "./feedback.js";
import { Icon } from "./icon.js";

const presets = ["1h", "12h", "1d", "7d"];

/** Converts a time to the value of a datetime-local field. */
function toField(time) {
  const date = new Date(time);
  if (isNaN(date)) return "";
  return new Date(date - date.getTimezoneOffset() * 60000).toISOString().slice(0, 16);
}

const toParam = (time) => time && new Date(time).toISOString();

function EditRange({ since, until }) {
  const [error, setError] = useState();
  // The link holds absolute times, so that it selects the same messages tomorrow.
  function apply(range) {
    if (range.since && range.until && range.since >= range.until) {
      setError(new Error("The end of the range must be after its start."));
      return;
    }
    navigate(linkWith({ since: toParam(range.since), until: toParam(range.until) }));
    closeDialog();
  }
  const preset = (text) => html`
    <button type="button" onClick=${() => apply({ since: now() - parseDuration(text) })}>
      ${`Last ${text}`}
    </button>
  `;
  const field = (name, label, time) => html`
    <label class="field">
      ${label}
      <input
        name=${name}
        type="datetime-local"
        max="9999-01-01T00:00"
        defaultValue=${toField(time)}
      />
    </label>
  `;
  const action = html`
    <${Submit} label="Apply" />
  `;
  return html`
    <${Dialog} title="Time range" dismiss="Cancel" action=${action} onSubmit=${apply}>
      <p>Show the messages that ended in this range. Times are in your time zone.</p>
      <div class="presets">${presets.map(preset)}</div>
      ${field("since", "From", since)} ${field("until", "Before", until)}
      <${Alert} error=${error} />
    <//>
  `;
}

/** Edits the since and until parameters of the current view. */
export const TimeRangeButton = ({ since, until }) => html`
  <button
    type="button"
    class="with-icon"
    aria-label="Time range"
    onClick=${() => openDialog(EditRange, { since, until })}
  >
    <${Icon} name="schedules" />
    <span class="wide">Time range</span>
  </button>
`;
