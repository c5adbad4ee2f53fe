import assert from "node:assert/strict";

import { Client } from "holdfast-client";

import { type Fixture, gate, serverTest } from "./fixture.js";

/** More than the 128 requests that the server lets wait. */
const queues = Array.from({ length: 200 }, (_, i) => `q${i}`);

/** Waits for a request that names all the queues. */
function allWaiting(f: Fixture, count: number) {
  return f.until(() => JSON.parse(f.requests.get("wait-due") ?? "{}").queues?.length === count);
}

serverTest("idle workers share one wait, and one report and one retry in an outage", async (f) => {
  await f.proxied(() => {});
  const stopping = new AbortController();
  const warnings: unknown[] = [];
  const onWarning = (warning: unknown) => warnings.push(warning);
  process.on("warning", onWarning);
  const options = { signal: stopping.signal, onError: (error: unknown) => f.errors.push(error) };
  const workers = queues.map((queue) => new Client({ url: f.url, token: f.token }).work(queue, () => queue, options));
  try {
    await allWaiting(f, queues.length);
    assert.equal((await f.client.enqueueAndWait("q123", { payload: 1 })).result, "q123");
    await f.until(() => f.count("claim") === queues.length + 2);
    await allWaiting(f, queues.length);
    assert.deepEqual(f.errors, []);

    const waits = f.count("wait-due");
    const killedAt = performance.now();
    await f.kill();
    await f.until(() => f.count("wait-due") >= waits + 4);
    await f.start();
    assert.equal(f.count("claim"), queues.length + 2);
    assert.equal((await f.client.enqueueAndWait("q7", { payload: 1 })).result, "q7");
    const seconds = (performance.now() - killedAt) / 1000;
    assert.ok(f.errors.length >= 1 && f.errors.length <= 1 + seconds / 5, `${f.errors.length} errors in ${seconds} s`);
    assert.ok(f.count("wait-due") - waits <= 10 + seconds);
    assert.deepEqual(warnings, []);
  } finally {
    process.off("warning", onWarning);
    stopping.abort();
    await Promise.all(workers);
  }
});

serverTest("workers that start during an outage claim only once", async (f) => {
  const client = await f.proxied(() => {});
  await f.kill();
  for (const queue of queues) f.work(() => {}, { queue }, client);
  await allWaiting(f, queues.length);
  const waits = f.count("wait-due");
  await f.until(() => f.count("wait-due") > waits);
  assert.deepEqual([f.count("claim"), f.count("reap")], [queues.length, 0]);
  await f.start();
  await f.client.enqueueAndWait("q7", { payload: 1 });
});

serverTest("a message does not wake all the workers of its queue, but many messages do", async (f) => {
  const client = await f.proxied(() => {});
  const workers = 50;
  const allStarted = gate();
  let started = 0;
  const handler = async (job: { payload: unknown }) => {
    if (job.payload === "one") return;
    if (++started === workers) allStarted.open();
    await allStarted.opened;
  };
  for (let i = 0; i < workers; i++) f.work(handler, {}, client);
  await f.until(() => f.count("claim") === workers);
  await f.client.enqueueAndWait("q", { payload: "one" });
  assert.ok(f.count("claim") < 1.5 * workers, `${f.count("claim")} claims`);
  await f.client.post("enqueue-batch", { queue: "q", messages: Array(workers).fill({ payload: "many" }) });
  await allStarted.opened;
});

serverTest("a worker still finds messages when the server refuses to wait", async (f) => {
  const refusals = [[503, "too_many_waits"], [403, "forbidden"]] as const;
  for (const [status, code] of refusals) {
    const client = await f.proxied(() => {});
    // As on the server, a lack of wait slots matters only if nothing is due.
    let due = false;
    f.refuse = (route) => (route === "wait-due" && !(due && status === 503) ? { status, code } : undefined);
    const stop = f.work(() => {}, {}, client);
    await f.until(() => f.codes().includes(code));
    const outcome = f.client.enqueueAndWait("q", { payload: 1 });
    due = true;
    await outcome;
    await stop();
  }
});
