import { Alert } from "../components/feedback.js";
import { html, useTitle } from "../lib/html.js";

const badLink = {
  code: "bad_link",
  message: "That link has been used or has expired, or the server has stopped.",
};

export function Login({ state }) {
  useTitle("Log in");
  return html`
    <main class="login">
      <section class="card">
        <h1 class="brand">
          <img src="assets/logo.svg" alt="" />
          Holdfast
        </h1>
        <${Alert} error=${state === "bad link" && badLink} />
        <p>You are not logged in. Run this on the server, and open the link that it prints:</p>
        <p class="quote"><code>holdfast login</code></p>
        <small>A link works once. Sessions end when the server stops.</small>
      </section>
    </main>
  `;
}
