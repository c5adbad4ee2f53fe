// Under holdfast serve, a login link's secret is exchanged for a session that ends
// with the server. It is kept in session storage and sent in a header, because a
// cookie would also go to the other ports of this host. A new tab asks the open tabs
// for it, so that links work without logging in again.
//
// Inside another program there is no session, and that program's login applies.

import { shared } from "./html.js";
import { navigate } from "./router.js";

// Several dashboards may share an origin.
const key = `holdfast session ${location.pathname}`;
const tabs = new BroadcastChannel(key);

/** The state is "opening" while a link is exchanged, then "open", "closed" or "bad link". */
export const session = shared({ id: sessionStorage.getItem(key) ?? "", state: "open" });

/** Whether the server allows this user only to read. */
export const readOnly = shared(true);

function set(id, state = id ? "open" : "closed") {
  if (id) sessionStorage.setItem(key, id);
  else sessionStorage.removeItem(key);
  session.set({ id, state });
}

export const headersFor = (id) => ({
  "Holdfast-Dashboard": "1",
  ...(id && { "Holdfast-Session": id }),
});

const send = (action, id) =>
  fetch(`session/${action}`, { method: "POST", headers: headersFor(id) });

let lastRefused; // a hidden tab may still offer it

/** Forgets a session that the server has refused, unless a newer one has replaced it. */
export function refused(id) {
  const current = session.get();
  if (current.id !== id || current.state !== "open") return;
  lastRefused = id;
  set("");
  tabs.postMessage({ type: "request" });
}

export function logOut() {
  send("close", session.get().id).catch(() => {}); // a stopped server has no sessions
  set("");
  tabs.postMessage({ type: "logout" });
}

tabs.onmessage = ({ data }) => {
  const { id, state } = session.get();
  if (data.type === "request" && id) tabs.postMessage({ type: "session", id });
  if (data.type === "session" && !id && state !== "opening" && data.id !== lastRefused) {
    set(data.id);
  }
  if (data.type === "logout" && id) set("");
};

async function followLoginLink() {
  const secret = location.hash.match(/^#login=(\w*)/)?.[1];
  if (secret === undefined) return;
  const previous = session.get().id;
  session.set({ id: "", state: "opening" });
  navigate("#/", { replace: true });
  const reply = await send("open", secret)
    .then((response) => response.json())
    .catch(() => ({}));
  if (reply.session) {
    set(reply.session);
    tabs.postMessage({ type: "session", id: reply.session });
  } else if (previous) {
    set(previous); // the link was opened twice
  } else {
    set("", "bad link");
    tabs.postMessage({ type: "request" });
  }
}

addEventListener("hashchange", followLoginLink);
followLoginLink();
