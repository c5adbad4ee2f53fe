import { setMaxListeners } from "node:events";

import type { Body, Posts, Schemas } from "./api.js";
import { Condition } from "./condition.js";
import { backoffMs, type Connection, pause, pollGapMs, repeat, Stopwatch } from "./connection.js";
import { HoldfastError, isTemporary, isTransient } from "./errors.js";
import { isolation, maySuspect } from "./isolation.js";
import type { Handler, Host, Job } from "./job.js";
import { Pool } from "./pool.js";
import { Slot } from "./slot.js";
import { Release } from "./verdicts.js";
import { logError, type Settings } from "./workoptions.js";

const maxClaim = 100;
const longestClaimBackoffMs = 30_000;

/**
 * How long an attempt repeats a request that the store refuses, as on a full disk.
 * The time is limited, because freeing space may need the attempt's slot.
 */
const refusalLimitMs = 300_000;

/** How long a stop waits for the release of messages whose handlers still run. */
const releaseWithinMs = 2000;

/** A Worker runs a handler for the messages of one queue. It can run only once. */
export class Worker implements Host {
  readonly queue: string;
  readonly options: Settings;
  readonly #handler: Handler;
  readonly #pool: Pool;
  readonly #slots = new Set<Slot>();
  readonly #slotFreed = new Condition();
  readonly #abandoned = new AbortController();

  /** Aborts when the worker stops claiming. */
  readonly #stopped = new AbortController();

  /** The next claim takes one message, because any beside a suspect would be released. */
  #expectSuspect = false;

  constructor(connection: Connection, queue: string, handler: Handler, options: Settings) {
    this.queue = queue;
    this.options = options;
    this.#handler = handler;
    this.#pool = Pool.join(connection, this);
    setMaxListeners(0, this.#abandoned.signal);
  }

  async run(): Promise<void> {
    const { signal } = this.options;
    const stop = () => this.#stopped.abort();
    if (signal.aborted) stop();
    setMaxListeners(0, signal); // Node warns if more than ten workers share it
    signal.addEventListener("abort", stop);
    try {
      await this.#claimUntilStopped();
    } finally {
      signal.removeEventListener("abort", stop);
      stop();
      isolation.leave(this);
      this.#pool.reaper.remove(this);
      await this.#drain().finally(() => this.#pool.leave(this));
    }
  }

  async #claimUntilStopped(): Promise<void> {
    const { signal } = this.#stopped;
    let failures = 0;
    let woken = false;
    while (!signal.aborted) {
      if (this.#slots.size >= this.options.concurrency) {
        await this.#slotFreed.wait(signal);
        continue;
      }
      let found: "nothing" | "all" | "more" = "nothing";
      try {
        found = await isolation.whenAllowed(this, signal, () => this.#claim());
        failures = 0;
        this.#pool.reaper.noteSuccess();
      } catch (error) {
        if (signal.aborted) return;
        if (!isTransient(error) && !isTemporary(error)) throw error;
        this.#pool.noteFault(this, error);
        await pause(backoffMs(failures++, longestClaimBackoffMs), signal);
      }
      // Not before the first claim, because an invalid name would spoil the reaps of others.
      this.#pool.reaper.add(this);
      if (woken && found === "nothing") await pause(pollGapMs, signal);
      woken = found !== "more";
      if (woken) await this.#pool.due.wait(this.queue, signal);
    }
  }

  /** Claims once, and reports whether that took all the messages that are due. */
  async #claim(): Promise<"nothing" | "all" | "more"> {
    const { concurrency, leaseMs, label } = this.options;
    const max = this.#expectSuspect ? 1 : Math.min(concurrency - this.#slots.size, maxClaim);
    const stopwatch = new Stopwatch();
    const request = { queue: this.queue, max, lease_ms: leaseMs, label, no_reap: true };
    const { deliveries, damaged = [] } = await this.#pool.connection.post("claim", request, this.#stopped.signal);
    for (const { id, reason } of damaged) {
      this.report(new HoldfastError("damaged", `${this.queue}/${id} was failed: ${reason}`));
    }
    if (deliveries.length === 0) return "nothing";

    this.#dispatch(deliveries, stopwatch);
    if (deliveries.length === max) this.#pool.due.wakeOne([this.queue]);
    return deliveries.length === max || this.#expectSuspect ? "more" : "all";
  }

  /** Starts the messages of a claim. If there are suspects, it holds the first and releases all others. */
  #dispatch(deliveries: Schemas["Delivery"][], claim: Stopwatch): void {
    const slots = deliveries.map((delivery) => new Slot(this, delivery, claim));
    const suspect = slots.find((slot) => isolation.isSuspect(slot));
    const admitted = isolation.admits(this);
    this.#expectSuspect = suspect !== undefined;
    for (const slot of slots) {
      const refusal = this.#reasonNotToStart(slot);
      if (refusal) {
        this.#start(slot, () => Promise.reject(refusal));
      } else if (admitted && !suspect) {
        this.#start(slot, (job) => slot.call(this.#handler, job));
      } else if (admitted && slot === suspect && isolation.hold(this, slot)) {
        this.#start(slot, (job) => this.#callAlone(slot, job));
      } else {
        this.#start(slot, () => Promise.reject(new Release("a repeatedly reaped message has to run alone")));
      }
    }
  }

  /** Returns the verdict for a message whose handler must not start, if there is one. */
  #reasonNotToStart(slot: Slot): Error | undefined {
    for (const other of this.#slots) {
      // Honour a pause that is not committed yet. Repeating it in this message's
      // release keeps the message from being claimed again first.
      const { error, group } = other.attempt.pause ?? {};
      if (error && (!group || group === slot.delivery.group)) return error;
    }
    return this.#stopped.signal.aborted ? new Release("the worker is stopping") : undefined;
  }

  #start(slot: Slot, handler: Handler): void {
    this.#slots.add(slot);
    isolation.add(slot);
    void slot.attempt.run(handler).finally(() => {
      this.#slots.delete(slot);
      isolation.remove(slot);
      this.#slotFreed.notify();
    });
  }

  async #callAlone(slot: Slot, job: Job): Promise<unknown> {
    let refusal: unknown;
    const refused = () => {
      refusal = job.signal.reason ?? this.#reasonNotToStart(slot);
      if (slot.mayBeLate()) refusal ??= new Release("its not_after may have passed while it waited to run alone");
      return refusal !== undefined;
    };
    await isolation.waitUntilAlone(slot, this.#stopped.signal, refused);
    if (refusal || refused()) throw refusal;

    const text = `its lease has expired ${job.expiries} times, so it runs alone in case it crashes the process`;
    this.report(new HoldfastError("suspect", text), job);
    try {
      return await slot.call(this.#handler, job);
    } catch (error) {
      isolation.noteSurvivor(slot);
      throw error;
    }
  }

  noteReaped(expiries: number): void {
    if (maySuspect(expiries, this.options.maxExpiries)) this.#expectSuspect = true;
  }

  async #drain(): Promise<void> {
    await this.#waitForSlots(this.options.drainMs);
    for (const slot of this.#slots) slot.attempt.interrupt("stopping");
    await this.#waitForSlots(this.options.graceMs);

    // Releasing these messages saves them the wait for their leases, and an expiry.
    const running = [...this.#slots].filter((slot) => slot.running);
    for (const slot of running) slot.abandonHandler();
    await pause(0); // lets the stuck ones become ordinary slots
    await this.#waitForSlots(releaseWithinMs);

    const unsettled = this.#slots.size;
    const error = new HoldfastError(
      "abandoned",
      `the worker stopped with running handlers (${running.length}) ` +
        `and unsettled messages (${unsettled}), which return when their leases expire`,
    );
    for (const slot of this.#slots) {
      slot.attempt.stopRenewing();
      isolation.remove(slot);
    }
    this.#abandoned.abort(error);
    if (running.length + unsettled > 0) throw error;
  }

  /** Waits at most ms until all slots are settled or stuck. */
  async #waitForSlots(ms: number): Promise<void> {
    const deadline = performance.now() + ms;
    while ([...this.#slots].some((slot) => !slot.stuck) && performance.now() < deadline) {
      await this.#slotFreed.wait(undefined, Math.min(deadline - performance.now(), 1000));
    }
  }

  async send<Route extends keyof Posts>(route: Route, body: Body<Posts[Route]>) {
    const { signal } = this.#abandoned;
    let refusedAt: number | undefined;
    const repeats = (error: unknown) => {
      const refused = isTemporary(error) || (error instanceof HoldfastError && error.code === "io");
      if (!refused) return isTransient(error);
      refusedAt ??= performance.now();
      // The caller repeats a renewal itself, without the progress that may not fit.
      if ("progress" in body && body.progress !== undefined) return false;
      return performance.now() - refusedAt < refusalLimitMs;
    };
    const onFailure = (error: unknown) => this.#pool.noteFault(this, error);
    const post = () => this.#pool.connection.post(route, body, signal);
    const reply = await repeat(post, { limitMs: Infinity, signal, repeats, onFailure });
    this.#pool.reaper.noteSuccess();
    return reply;
  }

  report(error: unknown, job?: Job): void {
    // A message must still be settled, and a rejection must not end the process.
    const call = async () => this.options.onError(error, job);
    call().catch((thrown) => logError(thrown, job));
  }
}
