import { html } from "../lib/html.js";
import { linkWith, navigate } from "../lib/router.js";
import { IconButton } from "./icon.js";

/** Shows a filter. Removing it clears params. */
export const Chip = ({ name, params = [name], label, text }) => html`
  <div class="chip">
    <p>
      <small>${label}</small>
      <code>${text}</code>
    </p>
    <${IconButton}
      icon="close"
      label="Remove the ${name} filter"
      onClick=${() => navigate(linkWith(Object.fromEntries(params.map((param) => [param, ""]))))}
    />
  </div>
`;
