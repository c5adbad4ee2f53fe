import { html, useMemo } from "../lib/html.js";
import { indent } from "../lib/json.js";
import { notify } from "./dialog.js";
import { Card } from "./page.js";

const maxCharacters = 50000;

export function Copy({ text, label = "Copy" }) {
  if (!navigator.clipboard) return null; // it needs HTTPS or localhost
  const copy = () =>
    navigator.clipboard.writeText(text).then(
      () => notify("Copied."),
      (error) => notify(error.message),
    );
  return html`
    <button type="button" onClick=${copy}>${label}</button>
  `;
}

function download(name, text) {
  const href = URL.createObjectURL(new Blob([text], { type: "application/json" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  URL.revokeObjectURL(href);
}

/** Shows JSON text indented. Copy and Download give the original text. */
export function JSONCard({ title, text, name }) {
  const body = useMemo(() => {
    const { parts, truncated } = indent(text, maxCharacters);
    const spans = parts.map(
      (part) => html`
        <span class=${part.kind}>${part.text}</span>
      `,
    );
    return html`
      ${
        truncated &&
        html`
          <p class="notice">Only the beginning is shown. Download it to see the rest.</p>
        `
      }
      <pre tabindex="0">${spans}</pre>
    `;
  }, [text]);
  const save = () => download(`${name}-${title.toLowerCase()}.json`, text);
  const actions = html`
    <${Copy} text=${text} />
    <button type="button" onClick=${save}>Download</button>
  `;
  return html`
    <${Card} title=${title} actions=${actions}>${body}<//>
  `;
}
