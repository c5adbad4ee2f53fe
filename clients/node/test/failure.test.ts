import assert from "node:assert/strict";

import { Fail, type Job, RetryAfter, Snooze } from "holdfast-client";

import { gate, interruption, serverTest } from "./fixture.js";

class CardError extends Error {}

function charge(message = "declined"): Error {
  return new CardError(message);
}

serverTest("a failure keeps the error's class, causes and stack", async (f) => {
  const refused = new AggregateError([new Error("refused ::1"), new Error("refused 127.0.0.1")]);
  const cycle = new Error("again");
  cycle.cause = cycle;
  const hostile = Object.defineProperty(new Error(), "cause", { get: () => assert.fail() });
  const cases: [thrown: unknown, stored: RegExp][] = [
    [charge(), /^CardError: declined\n +at charge \(failure\.test\.js:\d+:\d+\)\n/],
    [new TypeError("no order", { cause: charge() }), /^TypeError: no order: CardError: declined\n +at charge /],
    [new Fail("no order", { cause: charge() }), /^no order: CardError: declined\n +at charge /],
    [charge("é".repeat(100_000)), /^CardError: é+\n +at charge /],
    [new Error("fetch failed", { cause: refused }), /^Error: fetch failed: AggregateError: refused ::1; refused 127/],
    [Object.assign(new Error(), { message: { status: 503 } }), /^Error: { status: 503 }\n/],
    [cycle, /^Error: again: again/],
    [hostile, /cannot be formatted/],
    [{ status: 503 }, /^{ status: 503 }$/],
    ["text", /^text$/],
    [undefined, /^undefined$/],
  ];
  f.work<number>((job) => Promise.reject(cases[job.payload]![0]), { maxFailures: 1 });
  for (const [payload, [, stored]] of cases.entries()) {
    assert.match((await f.client.enqueueAndWait("q", { payload })).error!, stored);
  }
});

serverTest("a verdict also counts as a cause, but never hides a failure", async (f) => {
  const thrown = [
    new Error("offline", { cause: new Snooze(0) }),
    new AggregateError([new Snooze(3_600_000), new Error("broken")]),
    new AggregateError([new RetryAfter(3_600_000), new Error("wrapped", { cause: new Fail("no") })]),
  ];
  const failures: number[] = [];
  f.work((job) => (failures.push(job.failures), Promise.reject(thrown[job.attempt - 1])), { retryBaseMs: 1 });
  assert.equal((await f.client.enqueueAndWait("q", { payload: 1 })).state, "failed");
  assert.deepEqual(failures, [0, 0, 1]);
});

serverTest("a handler that ignores its timeout keeps its slot and loses its lease", async (f) => {
  await f.client.enqueue("q", { payload: 1 });
  const finish = gate();
  const stop = f.work(() => finish.opened, { timeoutMs: 1, graceMs: 1, leaseMs: 300, drainMs: 3_600_000 });
  await f.until(() => f.codes().includes("reaped"));
  assert.deepEqual([f.codes(), (await f.status()).ready], [["stuck", "reaped"], 1]);
  await assert.rejects(stop(), { code: "abandoned" });
});

serverTest("a Fail during a stop counts, unless the stop caused it", async (f) => {
  for (const id of ["caused", "own"]) await f.client.enqueue("q", { id, payload: 1 });
  let started = 0;
  const handler = async (job: Job) => {
    started++;
    const cause = await interruption(job.signal).catch((reason) => reason);
    throw new Fail("no", job.id === "caused" ? { cause } : {});
  };
  const stop = f.work(handler, { concurrency: 2 });
  await f.until(() => started === 2);
  await stop();
  const states = ["caused", "own"].map(async (id) => (await f.client.get("outcome", { queue: "q", id })).state);
  assert.deepEqual(await Promise.all(states), ["ready", "failed"]);
});

serverTest("a finished job waits for a full disk, and keeps its lease without its progress", async (f) => {
  const client = await f.proxied(() => {});
  const renewals = (count: number) => {
    const before = f.count("extend");
    return f.until(() => f.count("extend") >= before + count);
  };
  let full = true;
  f.refuse = (route, body) =>
    full && (route === "ack" || body.includes('"progress"')) ? { status: 507, code: "full" } : undefined;
  const handler = async (job: Job) => {
    job.setProgress(1);
    await renewals(2);
    void renewals(2).then(() => (full = false));
    return job.attempt;
  };
  f.work(handler, { leaseMs: 1500 }, client);
  assert.equal((await f.client.enqueueAndWait("q", { payload: 1 })).result, 1);
  assert.deepEqual(new Set(f.codes()), new Set(["full"]));
});
