import { firstLine, number } from "../lib/format.js";
import { html, useState } from "../lib/html.js";
import { useResource } from "../lib/resource.js";
import { messageLink, refOf } from "../lib/router.js";
import { Loaded } from "./feedback.js";
import { IconButton } from "./icon.js";
import { Pager, pageSize } from "./table.js";
import { Badge, RowLink } from "./text.js";

const keyOf = messageLink;

function Children({ parent, path }) {
  const [cursors, setCursors] = useState([]);
  const page = useResource("children", {
    ...refOf(parent),
    limit: pageSize,
    after: cursors.at(-1),
  });
  const { children = [], states = {}, next } = page.data ?? {};
  // The path to the current message is always shown, whichever page it is on.
  const missing = path.slice(0, 1).filter((step) => !children.map(keyOf).includes(keyOf(step)));
  const node = (child) => html`
    <${Node} key=${keyOf(child)} message=${child} path=${path} />
  `;
  const counts = Object.entries(states).map(([state, n]) => `${number(n)} ${state}`);
  return html`
    <ul>
      ${[...missing, ...children].map(node)}
    </ul>
    ${
      page.error?.code !== "not_found" &&
      html`
        <${Loaded} resource=${page} render=${() => null} />
      `
    }
    <${Pager}
      text=${counts.join(", ")}
      onPrevious=${cursors.length > 0 && (() => setCursors(cursors.slice(0, -1)))}
      onNext=${next && (() => setCursors([...cursors, next]))}
    />
  `;
}

function Node({ message, path }) {
  const onPath = path.length > 0 && keyOf(path[0]) === keyOf(message);
  const below = onPath ? path.slice(1) : [];
  const isParent = message.children > 0 || below.length > 0;
  const [open, setOpen] = useState(onPath);
  return html`
    <li>
      <div class="node" aria-current=${onPath && !below.length}>
        ${
          isParent &&
          html`
            <${IconButton}
              icon="expand"
              label="Children of ${message.id}"
              aria-expanded=${open}
              onClick=${() => setOpen(!open)}
            />
          `
        }
        <${RowLink} href=${messageLink(message)} text=${message.id} />
        <small class="line wide">${firstLine(message.error) || message.queue}</small>
        <${Badge} state=${message.state} />
      </div>
      ${
        isParent &&
        open &&
        html`
          <${Children} parent=${message} path=${below} />
        `
      }
    </li>
  `;
}

/** Shows a message's flow from the root. Branches load when they are opened. */
export function Flow({ message }) {
  const path = [...message.ancestors, { ...message, children: message.entry?.children }];
  return html`
    <ul class="flow">
      <${Node} message=${path[0]} path=${path} />
    </ul>
  `;
}
