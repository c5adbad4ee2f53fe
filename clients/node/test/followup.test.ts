import assert from "node:assert/strict";

import { type HoldfastError, type Job, type Message } from "holdfast-client";

import { gate, serverTest } from "./fixture.js";

serverTest("a tree of follow-ups completes under a cap, although an ack's reply is lost", async (f) => {
  await f.client.post("configure", { queue: "q", max_pending: 10 });
  await f.client.enqueue("q", { payload: 1 });
  let acks = 0;
  const client = await f.proxied((route) => (route === "ack" && ++acks === 1 ? "drop" : undefined));
  const seen: number[] = [];
  const handler = (job: Job<number>) => {
    seen.push(job.payload);
    if (job.payload >= 32) return;
    for (const payload of [2 * job.payload, 2 * job.payload + 1]) job.followUp("q", { payload });
  };
  f.work(handler, {}, client);
  await f.until(async () => (await f.status()).complete);
  assert.deepEqual(seen, Array.from({ length: 63 }, (_, i) => i + 1));
});

serverTest("a follow-up is added as it was at the call, and not after the handler has ended", async (f) => {
  const returned = gate<Job>();
  f.work((job) => {
    const payload = { attempt: job.attempt };
    job.followUp("next", { payload, group: "g" });
    payload.attempt = 0;
    returned.open(job);
  });
  await f.client.enqueueAndWait("q", { payload: null });
  const { deliveries } = await f.client.post("claim", { queue: "next", max: 10, lease_ms: 60_000 });
  assert.deepEqual(deliveries.map((d) => [d.payload, d.group]), [[{ attempt: 1 }, "g"]]);
  const job = await returned.opened;
  assert.throws(() => job.followUp("next", { payload: 1 }), { code: "invalid" });
});

serverTest("a refused follow-up fails the attempt and adds nothing, even if its error is caught", async (f) => {
  const cases: [followUps: object[], thrown: string | undefined, error: RegExp][] = [
    [[{ payload: 1, id: "first" }], undefined, /next\/first/],
    [[{ payload: 1, priority: -1 }], undefined, /priority/],
    [[{ payload: 1, delay: 60_000 }], "invalid", /did you mean delay_ms/],
    [[{}], "invalid", /needs a payload/],
    [Array(10_000).fill({ payload: 1 }), "too_large", /at most 10000/],
    [Array(3).fill({ payload: "x".repeat(11 << 20) }), "too_large", /32 MiB/],
  ];
  let caught: string | undefined;
  const handler = (job: Job<number>) => {
    caught = undefined;
    job.followUp("next", { payload: 1, id: "first" });
    try {
      for (const message of cases[job.payload]![0]) job.followUp("next", message as Message);
    } catch (error) {
      caught = (error as HoldfastError).code;
    }
  };
  f.work(handler, { maxFailures: 1 });
  for (const [payload, [, thrown, error]] of cases.entries()) {
    const outcome = await f.client.enqueueAndWait("q", { payload });
    assert.match(outcome.error!, /a follow-up was refused: /);
    assert.match(outcome.error!, error);
    assert.equal(caught, thrown);
  }
  assert.equal((await f.client.get("status")).queues.next, undefined);
});
