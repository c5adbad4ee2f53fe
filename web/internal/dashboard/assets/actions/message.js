import { ConfirmButton } from "../components/dialog.js";
import { post } from "../lib/api.js";
import { html } from "../lib/html.js";
import { refOf } from "../lib/router.js";
import { hasEnded } from "../lib/status.js";

/** Identifies one failure, so that a later failure of the same message is left alone. */
export const failureOf = ({ queue, id, generation, attempts }) => ({
  queue,
  id,
  generation,
  attempts,
});

const reprocess = (entry, options) =>
  post("reprocess", { ...failureOf(entry), ...options }).then(
    () => "Returned the message to its queue.",
  );

const actions = [
  {
    label: "Run now",
    title: "Run this message now?",
    applies: (entry) =>
      entry.state === "scheduled" || (entry.state === "blocked" && entry.not_before),
    text: "It becomes due now, but still waits for its key, its children and the queue's limits.",
    run: (entry) => post("run-now", refOf(entry)).then(() => "The message is due now."),
  },
  {
    label: "End lease",
    title: "End this message's lease?",
    applies: (entry) => entry.state === "processing",
    text: "This counts as a lease expiry. If the worker is still running, the work may be done twice.",
    run: ({ receipt }) => post("reap", { receipt }).then(() => "Ended the lease."),
  },
  {
    label: "Cancel message",
    title: "Cancel this message?",
    danger: true,
    applies: (entry) => !hasEnded(entry.state) && !entry.cancelling,
    text: "This cannot be undone. In a flow, its descendants are cancelled too, and a parent that requires it fails.",
    async run(entry) {
      const { running } = await post("cancel", refOf(entry));
      return running
        ? "Asked the worker to stop. It may still complete the message."
        : "Cancelled the message.";
    },
  },
  {
    label: "Cancel flow",
    title: "Cancel this failed parent?",
    danger: true,
    applies: (entry) => entry.state === "failed" && entry.children,
    text: "It is deleted, and its unfinished descendants are cancelled. This cannot be undone.",
    run: (entry) => post("cancel", refOf(entry)).then(() => "Cancelled the flow."),
  },
  {
    label: "Run without children",
    title: "Run this parent although a required child is missing?",
    danger: true,
    reprocesses: true,
    applies: (entry) => entry.state === "failed" && entry.lost_child,
    text: "A required child expired, or was cancelled or purged, so its work was not done. Continue only if the parent is safe to run without it.",
    run: (entry) => reprocess(entry, { without_children: true }),
  },
  {
    label: "Reprocess",
    title: "Reprocess this message?",
    reprocesses: true,
    applies: (entry) => entry.state === "failed" && !entry.lost_child,
    text: "It returns to its old position in the queue, and its failure count is reset.",
    run: (entry) => reprocess(entry),
  },
  {
    label: "Start over",
    title: "Reprocess this message from the start?",
    danger: true,
    reprocesses: true,
    applies: (entry) => entry.state === "failed" && !entry.lost_child && "checkpoint" in entry,
    text: "Its checkpoint is deleted, so the steps that it has finished run again.",
    run: (entry) => reprocess(entry, { from_start: true }),
  },
  {
    label: "Purge",
    title: "Purge this message?",
    danger: true,
    applies: (entry) => entry.state === "failed",
    text: "The message and its payload are deleted. This cannot be undone.",
    run: (entry) => post("purge", failureOf(entry)).then(() => "Purged the message."),
  },
];

const withDoubt = (action) => ({
  ...action,
  danger: true,
  text: `This message was salvaged from a damaged store, and may have been finished or replaced. Its work could be done twice. ${action.text}`,
});

export const MessageActions = ({ entry }) =>
  actions
    .filter((action) => action.applies(entry))
    .map((action) => (entry.doubtful && action.reprocesses ? withDoubt(action) : action))
    .map(
      (action) => html`
        <${ConfirmButton} key=${action.label} ...${action} run=${() => action.run(entry)}>
          <p class="quote">${entry.id}</p>
        <//>
      `,
    );
