import { get } from "./api.js";
import { shared, useLayoutEffect, useRef, useState } from "./html.js";

const minDelay = 2000;
const maxDelay = 30000;

export const autoRefresh = shared(true);
const refreshes = shared(0);

/** Reloads everything on the page now. */
export const refresh = () => refreshes.set(refreshes.get() + 1);

/**
 * Polls an endpoint and returns { data, error }. Both are undefined while it
 * first loads, and data keeps its last value after an error. A change of params
 * aborts the request in progress, so a late response is never shown. Null params
 * load nothing.
 *
 * load replaces the plain GET. version is for scans: they are repeated less often,
 * and only after it changes.
 */
export function useResource(path, params, { load = get, version } = {}) {
  const key = JSON.stringify([path, params]);
  const [state, setState] = useState({});
  const latestVersion = useRef();
  latestVersion.current = version;

  useLayoutEffect(() => {
    if (!params) return;
    const controller = new AbortController();
    let timer, loadedVersion;

    async function reload() {
      const started = performance.now();
      loadedVersion = latestVersion.current;
      const result = await load(path, params, controller.signal).then(
        (data) => ({ data }),
        (error) => ({ error }),
      );
      if (controller.signal.aborted) return;
      if (result.error) loadedVersion = undefined;
      setState((old) => ({ key, data: old.key === key ? old.data : undefined, ...result }));
      // Repeat slow requests less often, to leave the store to the workers.
      const took = performance.now() - started;
      const delay = loadedVersion === undefined ? Math.min(5 * took, maxDelay) : 10 * took;
      timer = setTimeout(poll, Math.max(minDelay, delay));
    }

    function poll() {
      const changed = loadedVersion === undefined || loadedVersion !== latestVersion.current;
      if (changed && autoRefresh.get() && !document.hidden) reload();
      else timer = setTimeout(poll, minDelay / 4);
    }

    reload();
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
  }, [key, refreshes.use()]);

  return state.key === key ? state : {};
}
