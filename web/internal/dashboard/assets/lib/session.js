// The token is kept in session storage, never in a URL or a cookie. A new tab
// asks the open tabs for it, so that links work without logging in again.

import { shared } from "./html.js";

export const session = shared({ token: sessionStorage.getItem("token") });

export function setToken(token, { rejected = false } = {}) {
  sessionStorage.setItem("token", token);
  session.set({ token, rejected });
}

const tabs = new BroadcastChannel("session");

tabs.onmessage = ({ data }) => {
  const { token } = session.get();
  if (data.type === "request" && token) tabs.postMessage({ type: "token", token });
  if (data.type === "token" && !token) setToken(data.token);
  if (data.type === "logout") setToken("");
};

if (!session.get().token) tabs.postMessage({ type: "request" });

export function logOut() {
  setToken("");
  tabs.postMessage({ type: "logout" });
}
