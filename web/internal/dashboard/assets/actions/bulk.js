// The server fixes the set of failed messages before the user confirms, so the
// count in the dialog is exact and later failures are never included.

import {
  ChangeButton,
  closeDialog,
  Dialog,
  focusDismiss,
  notify,
  openDialog,
  Submit,
  useClosed,
} from "../components/dialog.js";
import { Alert } from "../components/feedback.js";
import { post } from "../lib/api.js";
import { number, plural, queueNames, timeRange } from "../lib/format.js";
import { html, useLayoutEffect, useRef, useState } from "../lib/html.js";
import { refresh } from "../lib/resource.js";

const operations = [
  {
    verb: "Reprocess",
    past: "Reprocessed",
    path: "reprocess-selection",
    effect:
      "Each returns to its old position in its queue, and its failure count is reset. " +
      "In a flow, a parent returns with its last failed child.",
  },
  {
    verb: "Purge",
    past: "Purged",
    path: "purge-selection",
    effect:
      "Each is deleted with its payload. This cannot be undone. " +
      "Messages that a salvage has marked as doubtful are kept.",
    danger: true,
  },
];

const summary = (operation, { done, skipped, remaining }) =>
  `${operation.past} ${number(done)} of ${plural(done + skipped + remaining, "message")}`;

const explanations = {
  child_lost:
    "a required child expired, or was cancelled or purged. To run such a parent anyway, open it and choose “Run without children”.",
  doubtful:
    "it was salvaged, and may or may not have been finished. To reprocess or purge such a message, open it.",
};

function Progress({ progress: { done, skipped, remaining, reasons } }) {
  const reason = ({ code, count, failed_name, message }) => html`
    <p class="notice warning">
      ${`Skipped ${number(count)}, such as ${failed_name}: ${explanations[code] ?? message}`}
    </p>
  `;
  return html`
    <progress aria-label="Progress" value=${done + skipped} max=${done + skipped + remaining} />
    <p role="status">
      ${`${number(done)} done, ${number(skipped)} skipped, ${number(remaining)} remaining`}
    </p>
    ${reasons?.map(reason)}
  `;
}

function Bulk({ operation, filter, description, onDone }) {
  const [selection, setSelection] = useState();
  const [progress, setProgress] = useState();
  const [{ running, error }, setState] = useState({});
  const closed = useClosed();
  const stopped = useRef();

  function count() {
    focusDismiss();
    setSelection();
    setProgress();
    setState({});
    post("select-failed", filter).then(setSelection, (error) => setState({ error }));
  }
  useLayoutEffect(count, []);
  // A server that restarts forgets the selection. A new one needs a new confirmation.
  const lost = error && (!selection || error.code === "no_selection");

  async function run() {
    let latest = progress ?? { done: 0, skipped: 0, remaining: selection.count };
    let error;
    stopped.current = false;
    focusDismiss();
    setState({ running: true });
    setProgress(latest);
    try {
      while (latest.remaining > 0 && !stopped.current && !closed.current) {
        latest = await post(operation.path, { selection: selection.selection });
        setProgress(latest);
      }
      onDone?.();
    } catch (caught) {
      error = caught;
    }
    setState({ error });
    if (closed.current) notify(`${summary(operation, latest)}. ${error?.message ?? ""}`);
    refresh();
  }

  let title = `${operation.verb} failed messages`;
  let body =
    !error &&
    html`
      <p class="loading">Counting…</p>
    `;
  let label;
  if (progress) {
    title = summary(operation, progress);
    body = html`
      <${Progress} progress=${progress} />
    `;
    label = !running && progress.remaining > 0 && "Continue";
  } else if (selection?.count) {
    title = `${operation.verb} ${plural(selection.count, "failed message")}?`;
    body = html`
      <p>${`From ${queueNames(selection.queues)}. ${operation.effect}`}</p>
    `;
    label = `${operation.verb} ${number(selection.count)}`;
  } else if (selection) {
    body = html`
      <p>No failed messages match.</p>
    `;
  }

  if (lost) label = "Count again";

  // The second click of a double click on the submit button lands on this one.
  function dismiss(event) {
    if (event.detail > 1) return;
    if (running) stopped.current = true;
    else closeDialog();
  }

  const action =
    label &&
    html`
      <${Submit} label=${label} danger=${operation.danger} />
    `;
  return html`
    <${Dialog}
      title=${title}
      dismiss=${running ? "Stop" : progress ? "Close" : "Cancel"}
      onDismiss=${dismiss}
      action=${action}
      onSubmit=${lost ? count : run}
    >
      ${
        description &&
        html`
          <p class="quote">${description}</p>
        `
      }
      ${
        filter.q &&
        html`
          <p>${`Only messages matching “${filter.q}”.`}</p>
        `
      }
      ${
        filter.group &&
        html`
          <p>${`Only messages in the group “${filter.group}”.`}</p>
        `
      }
      ${
        filter.kind &&
        html`
          <p>${`Only messages of the kind “${filter.kind}”.`}</p>
        `
      }
      ${
        (filter.since || filter.until) &&
        html`
          <p>${`Only messages that failed ${timeRange(filter)}.`}</p>
        `
      }
      ${
        filter.key &&
        html`
          <p>${`Only messages with the key “${filter.key}”.`}</p>
        `
      }
      ${body}
      <${Alert} error=${error} />
    <//>
  `;
}

/** Buttons to reprocess or purge what filter, a body for /v1/select-failed, selects. */
export const BulkButtons = ({ suffix = "", ...props }) =>
  operations.map(
    (operation) => html`
      <${ChangeButton}
        class=${operation.danger && "danger"}
        onClick=${() => openDialog(Bulk, { operation, ...props })}
      >
        ${`${operation.verb} ${suffix}`}
      <//>
    `,
  );
