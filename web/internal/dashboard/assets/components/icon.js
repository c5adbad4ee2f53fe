import { html } from "../lib/html.js";

const paths = {
  overview: "M3 3v14h14M6 12l3-4 3 3 5-6",
  messages: "M3 5h14M3 10h14M3 15h9",
  failures: "M10 3l8 14H2zM10 8.5v3.5M10 14.5v.01",
  groups: "M3 3h5.5v5.5H3zM11.5 3H17v5.5h-5.5zM3 11.5h5.5V17H3zM11.5 11.5H17V17h-5.5z",
  schedules: "M10 2.5a7.5 7.5 0 1 0 .01 0M10 6v4l3 2",
  limits: "M3 6h14M3 14h14M7 3.5v5M13 11.5v5",
  search: "M9 3a6 6 0 1 0 .01 0M13.5 13.5L17 17",
  kind: "M3 3h7l7 7-7 7-7-7zM7 7h.01",
  theme: "M8 3a7.2 7.2 0 1 0 9 9 7 7 0 0 1-9-9",
  keyboard: "M2 5h16v10H2zM7 12h6M6 8.5h.01M10 8.5h.01M14 8.5h.01",
  logout: "M8 3H4v14h4M8 10h9M14 7l3 3-3 3",
  pause: "M7 5v10M13 5v10",
  play: "M6 4l10 6-10 6z",
  close: "M5 5l10 10M15 5L5 15",
  expand: "M8 5l5 5-5 5",
};

export const Icon = ({ name }) => html`
  <svg class="icon" viewBox="0 0 20 20" aria-hidden="true"><path d=${paths[name]} /></svg>
`;

export const IconButton = ({ icon, label, class: extra = "", ...props }) => html`
  <button class="plain ${extra}" aria-label=${label} title=${label} ...${props}>
    <${Icon} name=${icon} />
  </button>
`;
