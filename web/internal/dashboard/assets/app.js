import { Dialogs } from "./components/dialog.js";
import { Loaded } from "./components/feedback.js";
import { Shell } from "./components/shell.js";
import { html, render } from "./lib/html.js";
import { route } from "./lib/router.js";
import { session } from "./lib/session.js";
import { useStatus } from "./lib/status.js";
import { Failures } from "./views/failures.js";
import { Groups } from "./views/groups.js";
import { Limits } from "./views/limits.js";
import { Login } from "./views/login.js";
import { Message } from "./views/message.js";
import { Messages } from "./views/messages.js";
import { Overview } from "./views/overview.js";
import { Schedules } from "./views/schedules.js";

const views = new Map([
  ["messages", Messages],
  ["message", Message],
  ["failures", Failures],
  ["groups", Groups],
  ["schedules", Schedules],
  ["limits", Limits],
]);

function Dashboard() {
  const { view, params } = route.use();
  const status = useStatus();
  const View = views.get(view) ?? Overview;
  return html`
    <${Shell} view=${view} queue=${params.queue} status=${status}>
      <${Loaded}
        resource=${status}
        render=${(data) => html`
          <${View} params=${params} status=${data} />
        `}
      />
    <//>
    <${Dialogs} />
  `;
}

function App() {
  const { id, state } = session.use();
  if (state === "opening") return null;
  return state === "open"
    ? html`
        <${Dashboard} key=${id} />
      `
    : html`
        <${Login} state=${state} />
      `;
}

render(
  html`
    <${App} />
  `,
  document.getElementById("app"),
);
