import { queryString } from "./router.js";
import { session, setToken } from "./session.js";

const failure = (code, message) => Object.assign(new Error(message), { code });

async function request(path, options) {
  const headers = {
    Authorization: `Bearer ${session.get().token}`,
    "Content-Type": "application/json",
  };
  let response, text;
  try {
    response = await fetch(`v1/${path}`, { ...options, headers });
    text = await response.text();
  } catch {
    const advice = options.body
      ? "The last change may or may not have been applied."
      : "Check that holdfast serve is running.";
    throw failure("unreachable", `Cannot reach the server. ${advice}`);
  }
  if (response.ok) return text;
  if (response.status === 401) setToken("", { rejected: true });
  if (!response.headers.get("Content-Type")?.includes("json")) {
    throw failure("unreachable", `The server returned HTTP ${response.status}.`);
  }
  const { code, error } = JSON.parse(text);
  throw failure(code, error);
}

/** Returns the response unparsed, for JSON that must be shown exactly. */
export const getText = (path, params, signal) => request(path + queryString(params), { signal });

export const get = (path, params, signal) => getText(path, params, signal).then(JSON.parse);

export const post = (path, body) =>
  request(path, { method: "POST", body: JSON.stringify(body) }).then(JSON.parse);
