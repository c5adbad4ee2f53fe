import { get } from "./api.js";
import { plural } from "./format.js";
import { useState } from "./html.js";
import { useResource } from "./resource.js";
import { inScope } from "./status.js";

/** Polls one page. A search may take several requests, and shows its matches as they arrive. */
export function useMessages(query, revision) {
  const [partial, setPartial] = useState();
  async function load(path, params, signal) {
    let page = { entries: [], scanned: 0, next: params.after };
    do {
      setPartial(page);
      const limit = params.limit - page.entries.length;
      const { entries, scanned, next } = await get(
        path,
        { ...params, after: page.next, limit },
        signal,
      );
      page = { entries: [...page.entries, ...entries], scanned: page.scanned + scanned, next };
    } while (page.next && page.entries.length < params.limit);
    setPartial(null);
    return page;
  }
  const scans = query.q || query.group || query.kind;
  const page = useResource("messages", query, { load, version: scans ? revision : undefined });
  if (page.data || page.error || !partial?.scanned) return page;
  return {
    data: { entries: partial.entries },
    progress: `Searched ${plural(partial.scanned, "message")}…`,
  };
}

export const patternOf = ({ pattern }) => pattern || "(no error recorded)";

/** Polls the error patterns. That scans all failures, so it waits for their counts to change. */
export function usePatterns(filter, status, { preview } = {}) {
  const version = inScope(status, filter?.queue)
    .map((q) => [q.failed, q.counters.failed])
    .join();
  return useResource("failures", filter && { ...filter, preview, limit: 1000 }, { version });
}
