import { html, useLayoutEffect, useRef, useTitle } from "../lib/html.js";
import { linkWith, navigate } from "../lib/router.js";
import { Icon } from "./icon.js";

/** The title of a view, with its actions and a choice of queue. */
export function Heading({ title, status, queue = "", children }) {
  useTitle(queue ? `${title} · ${queue}` : title);
  const names = [...new Set(["", ...status.queues.map((q) => q.name), queue])];
  const choose = (event) => navigate(linkWith({ queue: event.target.value }));
  return html`
    <div class="heading">
      <h1>${title}</h1>
      <select aria-label="Queue" value=${queue} onChange=${choose}>
        ${names.map(
          (name) => html`
            <option key=${name} value=${name}>${name || "All queues"}</option>
          `,
        )}
      </select>
      <div class="actions">${children}</div>
    </div>
  `;
}

export const Card = ({ title, actions, children }) => html`
  <section class="card" data-card=${title}>
    <div class="toolbar">
      <h2>${title}</h2>
      <div class="actions">${actions}</div>
    </div>
    ${children}
  </section>
`;

/** Edits a parameter of the current view as the user types. */
export function Filter({ label, placeholder = label, value = "", param = "q", icon = "search" }) {
  const input = useRef();
  const timer = useRef();
  useLayoutEffect(() => {
    if (input.current.value.trim() !== value) input.current.value = value;
    return () => clearTimeout(timer.current);
  }, [value]);

  function onInput() {
    const apply = () =>
      navigate(linkWith({ [param]: input.current.value.trim() }), { replace: true });
    clearTimeout(timer.current);
    timer.current = setTimeout(apply, 250);
  }

  return html`
    <div class="search filter" data-param=${param}>
      <${Icon} name=${icon} />
      <input
        ref=${input}
        type="search"
        aria-label=${label}
        placeholder=${placeholder}
        onInput=${onInput}
      />
    </div>
  `;
}

export const matches = (text, query = "") => text.toLowerCase().includes(query.toLowerCase());
