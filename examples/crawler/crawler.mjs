// Saves every page of a site that can be reached from one URL. See README.md.

import { createHash } from "node:crypto";
import { mkdir, readFile, writeFile } from "node:fs/promises";

import { Client, Fail, PauseQueue, Snooze } from "holdfast-client";

const start = new URL(process.argv[2]);
const client = new Client({ socketPath: "jobs.sock", token: await readFile("token", "utf8") });

/** Returns the message for a page. Its key lasts, so no link can add the page again. */
function page(url) {
  return { payload: url, unique: url, unique_forever: true, if_exists: "keep" };
}

/** Returns the links that stay on the site, as absolute URLs without a fragment. */
function onSite(links, base) {
  const urls = links.filter((link) => URL.canParse(link, base)).map((link) => new URL(link, base));
  return new Set(urls.filter((url) => url.origin === start.origin).map((url) => url.href.split("#")[0]));
}

const unreachable = ["ENOTFOUND", "EAI_AGAIN", "ENETUNREACH", "EHOSTUNREACH", "ECONNREFUSED", "UND_ERR_CONNECT_TIMEOUT"];

async function download(url, signal) {
  try {
    return await fetch(url, { signal, redirect: "manual" });
  } catch (error) {
    // Being offline must not use up the page's retries.
    const code = error.cause?.code;
    if (!unreachable.includes(code)) throw error;
    throw new Error(`cannot reach ${start.host}: ${code}`, { cause: new Snooze(60_000) });
  }
}

async function crawl(job) {
  const url = job.payload;
  const response = await download(url, job.signal);
  const body = Buffer.from(await response.arrayBuffer());
  const { status, headers } = response;
  if (status === 429) throw new PauseQueue(1000 * (Number(headers.get("Retry-After")) || 60));
  if (status === 408 || status >= 500) throw new Error(`HTTP ${status} for ${url}`);
  if (status >= 400) throw new Fail(`HTTP ${status} for ${url}`);

  let links = [headers.get("Location") ?? url];
  if (response.ok) {
    // A repeated attempt writes the same file.
    const file = `pages/${createHash("sha256").update(url).digest("hex")}`;
    await writeFile(file, body, { flush: true });
    console.log(file, url);
    links = [...body.toString().matchAll(/href="([^"]*)"/g)].map((match) => match[1]);
  }
  for (const link of onSite(links, url)) job.followUp("pages", page(link));
}

const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop.abort());

await mkdir("pages", { recursive: true });
await client.enqueue("pages", page(start.href.split("#")[0]));
await client.work("pages", crawl, { concurrency: 4, signal: stop.signal });
