// Dialogs are rendered outside the views, so that a refresh cannot disturb them.

import { html, shared, useLayoutEffect, useRef, useState } from "../lib/html.js";
import { refresh } from "../lib/resource.js";
import { readOnly } from "../lib/session.js";
import { Alert } from "./feedback.js";

const current = shared(null);
const toast = shared("");
let opened = 0;
let toastTimer;

export const openDialog = (Component, props) =>
  current.set(html`
    <${Component} key=${++opened} ...${props} />
  `);

export const closeDialog = () => document.querySelector("dialog")?.close();
addEventListener("popstate", closeDialog);

export function notify(text) {
  toast.set(text);
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => toast.set(""), 8000);
}

export function Dialogs() {
  useLayoutEffect(() => () => current.set(null), []);
  return html`
    ${current.use()}
    <div class="toast" role="status">${toast.use()}</div>
  `;
}

/** The dismiss button comes before the action, so that a stray Enter changes nothing. */
export function Dialog({
  title,
  dismiss = "Close",
  onDismiss = closeDialog,
  action,
  onSubmit,
  children,
}) {
  const dialog = useRef();
  useLayoutEffect(() => dialog.current.showModal(), []);
  const onClose = (event) => event.target.isConnected && current.set(null);
  function submit(event) {
    event.preventDefault();
    onSubmit(Object.fromEntries(new FormData(event.target)));
  }
  return html`
    <dialog ref=${dialog} aria-labelledby="dialog-title" onClose=${onClose}>
      <form onSubmit=${submit}>
        <h2 id="dialog-title">${title}</h2>
        ${children}
        <div class="actions">
          <button type="button" onClick=${onDismiss}>${dismiss}</button>
          ${action}
        </div>
      </form>
    </dialog>
  `;
}

// The second click of a double click that opened the dialog must not confirm it.
const singleClick = (event) => event.detail > 1 && event.preventDefault();

export const Submit = ({ label, danger, busy }) => html`
  <button
    type="submit"
    class="primary ${danger ? "danger" : ""}"
    aria-disabled=${busy}
    onClick=${singleClick}
  >
    ${label}
  </button>
`;

/** Keeps the focus in the dialog when the submit button is about to go. */
export const focusDismiss = () => document.querySelector("dialog button").focus();

/** Asks before a change. run receives the form's fields and returns a success message. */
export function Confirm({ title, text, label, danger, run, children }) {
  const [{ busy, error }, setState] = useState({});
  const closed = useClosed();
  // The change was made and only a later step failed, so it must not be offered again.
  const committed = error?.code === "incomplete";
  async function submit(fields) {
    if (busy || committed) return;
    setState({ busy: true });
    try {
      notify(await run(fields));
      if (!closed.current) closeDialog();
    } catch (error) {
      if (closed.current) notify(error.message);
      else if (error.code === "incomplete") focusDismiss();
      setState({ error });
    }
    refresh();
  }
  const action =
    !committed &&
    html`
      <${Submit} label=${label} danger=${danger} busy=${busy} />
    `;
  const dismiss = busy || committed || label.startsWith("Cancel") ? "Close" : "Cancel";
  return html`
    <${Dialog} title=${title} dismiss=${dismiss} action=${action} onSubmit=${submit}>
      <p>${text}</p>
      ${children}
      <${Alert} error=${error} />
    <//>
  `;
}

/** Returns a ref that becomes true when the calling dialog closes. */
export function useClosed() {
  const closed = useRef(false);
  useLayoutEffect(() => () => (closed.current = true), []);
  return closed;
}

/** A button that leads to a change of the store. Read-only users do not see it. */
export const ChangeButton = (props) =>
  !readOnly.use() &&
  html`
    <button type="button" ...${props} />
  `;

export const ConfirmButton = (props) => html`
  <${ChangeButton} class=${props.danger && "danger"} onClick=${() => openDialog(Confirm, props)}>
    ${props.label}
  <//>
`;
