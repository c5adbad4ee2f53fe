// Runs examples/crawler as its README does, and judges it by what the site saw.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import http from "node:http";
import type { AddressInfo } from "node:net";
import { join, resolve } from "node:path";

import { serverTest } from "./fixture.js";

const pages = Array.from({ length: 63 }, (_, i) => i + 1);

/** The pages form a tree. Each also links to itself, the root, a missing page, a redirect and elsewhere. */
function html(n: number): string {
  const links = [`/${n}#top`, "/1", "missing", "/moved", "http://elsewhere.invalid/", "http://["];
  if (n < 32) links.push(`/${2 * n}`, `/${2 * n + 1}`);
  return links.map((link) => `<a href="${link}">`).join("");
}

serverTest("the crawler fetches each page once, through errors, a cap and kills", async (f, t) => {
  const requests = new Map<string, number>();
  const served = new Map<string, number>();
  const held: string[] = [];
  let holding = true;
  const site = http.createServer((request, response) => {
    const path = request.url!;
    const n = Number(path.slice(1));
    requests.set(path, (requests.get(path) ?? 0) + 1);
    if (requests.get(path) === 1) {
      if (n % 5 === 0) return response.writeHead(503).end();
      if (n === 7) return response.writeHead(429, { "Retry-After": "1" }).end();
      if (n === 9) return response.destroy();
    }
    served.set(path, (served.get(path) ?? 0) + 1);
    if (path === "/missing") return response.writeHead(404).end();
    if (path === "/moved") return response.writeHead(301, { Location: "/2" }).end();
    // The crawler is killed when all four of its slots wait for a page.
    if (holding && n >= 16) return held.push(path);
    response.end(html(n));
  });
  await once(site.listen(0, "127.0.0.1"), "listening");
  t.after(() => site.close().closeAllConnections());

  function startCrawler() {
    const url = `http://127.0.0.1:${(site.address() as AddressInfo).port}/1`;
    const child = spawn(process.execPath, [resolve("crawler.mjs"), url], { cwd: f.dir, stdio: "ignore" });
    t.after(() => child.kill("SIGKILL"));
    return child;
  }

  await f.client.post("configure", { queue: "pages", max_pending: 10 });
  const first = startCrawler();
  await f.until(() => held.length === 4);
  first.kill("SIGKILL");
  await once(first, "exit");
  await f.kill();
  await f.start();
  holding = false;
  // Node has no fake clock, so the test ends the dead crawler's leases instead of waiting 30 s.
  const { entries } = await f.client.get("messages", { queue: "pages", state: "processing" });
  for (const { receipt } of entries) await f.client.post("extend", { receipt: receipt!, lease_ms: 1 });

  const second = startCrawler();
  await f.until(async () => (await f.client.get("status")).queues.pages!.complete);
  second.kill("SIGTERM");
  assert.deepEqual(await once(second, "exit"), [0, null]);

  const paths = [...pages.map((n) => `/${n}`), "/missing", "/moved"];
  assert.deepEqual(served, new Map(paths.map((path) => [path, held.includes(path) ? 2 : 1])));
  const saved = readdirSync(join(f.dir, "pages")).map((name) => readFileSync(join(f.dir, "pages", name), "utf8"));
  assert.deepEqual(saved.sort(), pages.map(html).sort());
});
