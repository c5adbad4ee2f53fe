// A location is #/VIEW?PARAMS. Filters and paging are parameters, so every view
// can be linked to and reloaded.

import { shared } from "./html.js";

function current() {
  const [, view, query] = location.hash.match(/^#?\/?([^?]*)(.*)/);
  // An empty parameter filters nothing, and the server would refuse it in a bulk action.
  const params = [...new URLSearchParams(query)].filter(([, value]) => value);
  return { view: view || "overview", params: Object.fromEntries(params) };
}

export const route = shared(current());
addEventListener("popstate", () => route.set(current()));

/** Encodes the parameters that are not empty. An array repeats its name. */
export function queryString(params = {}) {
  const pairs = Object.entries(params).flatMap(([name, value]) =>
    [value || []].flat().map((item) => [name, item]),
  );
  return pairs.length ? `?${new URLSearchParams(pairs)}` : "";
}

export const link = (view, params) => `#/${view}${queryString(params)}`;

/** Returns the fields that identify one generation of a message. */
export const refOf = ({ queue, id, generation }) => ({ queue, id, generation });

export const messageLink = (message) => link("message", refOf(message));

/** Links to the first page of the current view with some parameters changed. */
export function linkWith(changes) {
  const { view, params } = route.get();
  return link(view, { ...params, after: "", page: "", ...changes });
}

export function navigate(url, { replace = false, state = null } = {}) {
  history[replace ? "replaceState" : "pushState"](state, "", url);
  route.set(current());
}
