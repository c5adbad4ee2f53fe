import { html, useLayoutEffect } from "../lib/html.js";
import { refresh } from "../lib/resource.js";
import { Dialog } from "./dialog.js";

const help = [
  ["/", "Search"],
  ["1 2 3 4 5 6", "Go to a section"],
  ["j k", "Next or previous row"],
  ["Enter", "Open the row"],
  ["x", "Select the failed message"],
  ["n p", "Next or previous page"],
  ["r", "Refresh now"],
  ["t", "Switch theme"],
  ["Esc", "Close a dialog or leave a text field"],
  ["?", "Show this help"],
];

export function Help() {
  const row = ([keys, text]) => html`
    <div>
      <dt>
        ${keys.split(" ").map(
          (key) => html`
            <kbd>${key}</kbd>
          `,
        )}
      </dt>
      <dd>${text}</dd>
    </div>
  `;
  return html`
    <${Dialog} title="Keyboard shortcuts"><dl>${help.map(row)}</dl><//>
  `;
}

const focusedRow = () => document.activeElement.closest("tr, .node");

function move(step) {
  const links = [...document.querySelectorAll("[data-row]")];
  const index = links.indexOf(focusedRow()?.querySelector("[data-row]"));
  links[Math.max(0, index + step)]?.focus();
}

// Any other key clicks the element that names it in aria-keyshortcuts.
const commands = {
  "/": () => document.getElementById("search").focus(),
  j: () => move(1),
  k: () => move(-1),
  x: () => focusedRow()?.querySelector("[type=checkbox]")?.click(),
  r: refresh,
};

export const focusMain = () => document.querySelector("main").focus({ preventScroll: true });

function onKeyDown(event) {
  const { key, target } = event;
  if (event.ctrlKey || event.metaKey || event.altKey || document.querySelector("dialog[open]"))
    return;
  let command;
  if (target.matches("select, input:not([type=checkbox])")) {
    command = key === "Escape" && focusMain;
  } else {
    const element = document.querySelector(`[aria-keyshortcuts="${CSS.escape(key)}"]`);
    command = commands[key] ?? element?.click.bind(element);
  }
  if (command) {
    event.preventDefault();
    command();
  }
}

export function useShortcuts() {
  useLayoutEffect(() => {
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, []);
}
