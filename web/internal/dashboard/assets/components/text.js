import { bytes, dateTime, number, relative } from "../lib/format.js";
import { html } from "../lib/html.js";

const longName = 24;
const tailLength = 10;

/** A long name that does not fit loses its middle, since IDs often differ at the end. */
export function Name({ text }) {
  const characters = [...text];
  if (characters.length < longName) return text;
  const tail = characters.splice(-tailLength).join("");
  return html`
    <span class="name" title=${text}>
      <span>${characters.join("")}</span>
      <span>${tail}</span>
    </span>
  `;
}

/** The main link of a row, which the j and k keys move between. */
export const RowLink = ({ href, text }) => html`
  <a data-row href=${href} aria-label=${text}><${Name} text=${text} /></a>
`;

/** The start of a payload, or its size if the server has not read it. */
export const Preview = ({ text, size }) => html`
  <small class="line preview" title=${text}>${text ?? `Payload of ${bytes(size)}`}</small>
`;

export const Badge = ({ state, text = state }) => html`
  <span class="badge ${state}">${text}</span>
`;

/** Marks a paused queue or group, with the time at which it resumes by itself. */
export const PausedBadge = ({ paused, paused_until }) =>
  paused &&
  html`
    <${Badge} state="warning" text="paused" />
    ${
      paused_until &&
      html`
        <small title=${dateTime(paused_until)}>${`resumes ${relative(paused_until)}`}</small>
      `
    }
  `;

export const None = () => html`
  <span class="muted">–</span>
`;

export const Rate = ({ value }) =>
  value
    ? number(Math.ceil(value))
    : html`
        <${None} />
      `;

export const Time = ({ value }) =>
  value
    ? html`
        <time datetime=${value} title=${dateTime(value)}>${relative(value)}</time>
      `
    : html`
        <${None} />
      `;

/** Lists the properties of an object that have a value. */
export function Facts({ facts }) {
  const rows = Object.entries(facts).filter(([, value]) => value != null && value !== false);
  return html`
    <dl>
      ${rows.map(
        ([name, value]) => html`
          <div key=${name}>
            <dt>${name}</dt>
            <dd>${value}</dd>
          </div>
        `,
      )}
    </dl>
  `;
}
