import assert from "node:assert/strict";

import { Snooze } from "holdfast-client";

import { gate, serverTest } from "./fixture.js";

serverTest("jobs and waits outlast a server that is down for longer than a lease", async (f) => {
  const running = gate();
  const settling = gate();
  const started: unknown[] = [];
  const outcomes = ["running", "settling"].map((payload) => f.client.enqueueAndWait("q", { payload }));
  f.work(
    async (job) => {
      started.push(job.payload);
      await (job.payload === "running" ? running : settling).opened;
      job.signal.throwIfAborted();
      return job.attempt;
    },
    { concurrency: 3, leaseMs: 3000 }, // the free slot keeps claiming
  );
  await f.until(() => started.length === 2);

  await f.kill();
  settling.open();
  await f.until(() => JSON.parse(f.command("status", "--json")).queues.q.overdue === 2);
  outcomes.push(f.client.enqueueAndWait("q", { payload: "during the outage" }));
  await f.start();

  await outcomes[2];
  running.open();
  assert.deepEqual((await Promise.all(outcomes)).map((outcome) => outcome.result), [1, 1, 1]);
  assert.equal(started.length, 3);
});

serverTest("every message is added once and completed through repeated kills", async (f) => {
  const producers = 8;
  const kills = 5;
  let killing = true;
  let sent = 0;
  f.work<number>((job) => -job.payload, { concurrency: 4, leaseMs: 1000 });
  const producing = Array.from({ length: producers }, async () => {
    while (killing) {
      const payload = ++sent;
      assert.equal((await f.client.enqueueAndWait("q", { payload })).result, -payload);
    }
  });

  for (let i = 0; i < kills; i++) {
    const before = sent;
    await f.until(() => sent >= before + 2 * producers);
    await f.kill();
    await f.start();
  }
  killing = false;
  await Promise.all(producing);
  const { counters } = await f.status();
  assert.deepEqual([counters.enqueued, counters.completed], [sent, sent]);
});

serverTest("a checkpoint saved across a kill reaches the next attempt", async (f) => {
  f.work<null, { next: number }>(async (job) => {
    if (job.checkpoint) return job.checkpoint;
    await assert.rejects(job.saveCheckpoint({ next: "x".repeat(1 << 16) as never }), { code: "too_large" });
    await f.kill();
    const state = { next: 0 };
    for (; state.next < 10; state.next++) void job.saveCheckpoint(state);
    await f.start();
    throw new Snooze(0);
  });
  assert.deepEqual((await f.client.enqueueAndWait("q", { payload: null })).result, { next: 9 });
});

serverTest("after an outage, another worker's lease is not reaped before it can renew", async (f) => {
  await f.client.enqueue("q", { payload: "running elsewhere" });
  const receipt = await f.claim();
  const started: unknown[] = [];
  await f.client.post("extend", { receipt, lease_ms: 1 });
  await f.kill();
  f.work((job) => void started.push(job.payload));
  await f.until(() => f.errors.length > 0);
  await f.start();
  await f.client.enqueueAndWait("q", { payload: "new" });
  await f.client.post("ack", { receipt });
  assert.deepEqual(started, ["new"]);
});

serverTest("after a slow request, another worker's lease is not reaped before it can renew", async (f, t) => {
  await f.client.enqueue("q", { payload: "running elsewhere" });
  const receipt = await f.claim();
  await f.client.post("extend", { receipt, lease_ms: 1 });
  const realNow = Date.now;
  let skippedMs = 0;
  t.mock.method(Date, "now", () => realNow() + skippedMs);
  const slow = await f.proxied((route) => void (route === "claim" && (skippedMs = 60_000)));
  const started: unknown[] = [];
  f.work((job) => void started.push(job.payload), {}, slow);
  await f.until(() => f.count("wait-due") > 0);
  await f.client.enqueueAndWait("q", { payload: "new" });
  assert.deepEqual([started, f.count("reap")], [["new"], 0]);
});

serverTest("a reap names its lease, so that the server does not reap after a long wait", async (f) => {
  f.work(() => {}, { leaseMs: 20_000 }, await f.proxied(() => {}));
  await f.until(() => f.count("reap") > 0);
  assert.equal(JSON.parse(f.requests.get("reap")!).lease_ms, 20_000);
});
