import { Alert } from "../components/feedback.js";
import { html, useLayoutEffect, useRef, useTitle } from "../lib/html.js";
import { setToken } from "../lib/session.js";

const wrongToken = { code: "unauthorized", message: "The server did not accept that token." };

export function Login({ rejected }) {
  const input = useRef();
  useTitle("Log in");
  useLayoutEffect(() => input.current.focus(), []);
  function submit(event) {
    event.preventDefault();
    const token = input.current.value.trim();
    if (/^[ -~]+$/.test(token)) setToken(token);
    else setToken("", { rejected: true }); // it cannot be sent in a header
  }
  return html`
    <main class="login">
      <form class="card" onSubmit=${submit}>
        <h1 class="brand">
          <img src="assets/logo.svg" alt="" />
          Holdfast
        </h1>
        <${Alert} error=${rejected && wrongToken} />
        <label class="field">
          Access token
          <input id="token" ref=${input} type="password" autocomplete="off" required />
          <small>Paste the contents of the token file named by “holdfast serve”.</small>
        </label>
        <button class="primary">Log in</button>
      </form>
    </main>
  `;
}
