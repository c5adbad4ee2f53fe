import { html } from "../lib/html.js";

export const Empty = ({ title, hint }) => html`
  <div class="empty">
    <strong>${title}</strong>
    <p>${hint}</p>
  </div>
`;

export const Alert = ({ error }) =>
  error &&
  html`
    <p class="notice failed" role="alert" data-code=${error.code}>${error.message}</p>
  `;

/** Renders a result of useResource. After an error, the last data stays visible. */
export function Loaded({ resource: { data, error }, render }) {
  if (!data && !error)
    return html`
      <div class="empty loading" role="status">Loading…</div>
    `;
  return html`
    <${Alert} error=${error} />
    ${data && render(data)}
  `;
}
