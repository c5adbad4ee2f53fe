import { queryString } from "./router.js";
import { headersFor, refused, session } from "./session.js";

const failure = (code, message) => Object.assign(new Error(message), { code });

function parseError(text) {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    return {};
  }
}

async function request(path, options) {
  const { id } = session.get();
  const headers = { ...headersFor(id), "Content-Type": "application/json" };
  let response, text;
  try {
    response = await fetch(`v1/${path}`, { ...options, headers, redirect: "manual" });
    text = await response.text();
  } catch {
    const advice = options.body
      ? "The last change may or may not have been applied."
      : "Check that it is running.";
    throw failure("unreachable", `Cannot reach the server. ${advice}`);
  }
  if (response.ok) return text;
  const { code, error } = parseError(text);
  if (code === "unauthorized") refused(id);
  if (code && error) throw failure(code, error);
  // The response is from a proxy, or from the program that contains the dashboard.
  if (response.type === "opaqueredirect" || [401, 403].includes(response.status)) {
    throw failure("login", "Your login may have expired. Reload the page to log in again.");
  }
  throw failure("unreachable", `The server returned HTTP ${response.status}.`);
}

/** Returns the response unparsed, for JSON that must be shown exactly. */
export const getText = (path, params, signal) => request(path + queryString(params), { signal });

export const get = (path, params, signal) => getText(path, params, signal).then(JSON.parse);

export const post = (path, body) =>
  request(path, { method: "POST", body: JSON.stringify(body) }).then(JSON.parse);
