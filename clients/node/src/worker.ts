import { setMaxListeners } from "node:events";
import { hostname } from "node:os";

import type { Body, Posts, Schemas } from "./api.js";
import { type Connection, dayMs, pause, pollGapMs, repeat } from "./connection.js";
import { checkRange, HoldfastError } from "./errors.js";
import { Attempt, describe, type Handler, type Host, type Job } from "./job.js";

/** Durations are in milliseconds. */
export interface WorkOptions {
  /** Stops the worker gracefully. Default: it runs until the process ends. */
  signal?: AbortSignal;

  /** How many handlers run at once, up to 1,000. Default: 1. */
  concurrency?: number;

  /**
   * The length of a lease, from 100 ms to 24 hours. The worker renews it after a
   * third of this time, and learns of a cancellation then. Default: 30,000.
   */
  leaseMs?: number;

  /** A message fails when this many of its attempts have failed. Default: 20. */
  maxFailures?: number;

  /** How long handlers may run after a stop before their signals abort. Default: 20,000. */
  drainMs?: number;

  /** How long the worker then waits for handlers and for the server. Default: 10,000. */
  graceMs?: number;

  /** Names the worker in listings, in at most 128 bytes. Default: the host name and the PID. */
  label?: string;

  /** Receives the errors of handlers and of requests. Default: a line on standard error. */
  onError?: (error: unknown, job?: Job) => void;
}

const maxClaim = 100;
const claimWaitMs = 25_000;
const reapEveryMs = 5000;

export class Worker implements Host {
  readonly leaseMs: number;
  readonly maxFailures: number;
  readonly #connection: Connection;
  readonly #queue: string;
  readonly #handler: Handler;
  readonly #options: Required<Omit<WorkOptions, "leaseMs" | "maxFailures">>;

  /** Each attempt holds a slot until it is settled. */
  readonly #running = new Map<Attempt, Promise<void>>();

  /** Requests of attempts that are being repeated. */
  readonly #stalled = new Set<Promise<unknown>>();

  readonly #stopped = new AbortController();
  readonly #abandoned = new AbortController();

  /** Aborts when a slot or a stalled request finishes, or the worker stops. */
  #wake = new AbortController();

  constructor(connection: Connection, queue: string, handler: Handler, options: WorkOptions) {
    const {
      signal = new AbortController().signal,
      concurrency = 1,
      leaseMs = 30_000,
      maxFailures = 20,
      drainMs = 20_000,
      graceMs = 10_000,
      label = `${hostname().slice(0, 100)}:${process.pid}`,
      onError = logError,
    } = options;
    if (typeof handler !== "function") throw new TypeError("the handler must be a function");
    checkRange("concurrency", concurrency, 1, 1000);
    checkRange("leaseMs", leaseMs, 100, dayMs);
    checkRange("maxFailures", maxFailures, 1, Number.MAX_SAFE_INTEGER);
    checkRange("drainMs", drainMs, 0, dayMs);
    checkRange("graceMs", graceMs, 0, dayMs);
    this.leaseMs = leaseMs;
    this.maxFailures = maxFailures;
    this.#connection = connection;
    this.#queue = queue;
    this.#handler = handler;
    this.#options = { signal, concurrency, drainMs, graceMs, label, onError };
    setMaxListeners(0, this.#abandoned.signal);
  }

  async run(): Promise<void> {
    const { signal } = this.#options;
    if (signal.aborted) return;
    const stop = () => {
      this.#stopped.abort();
      this.#wake.abort();
    };
    signal.addEventListener("abort", stop);
    try {
      await this.#claimUntilStopped();
    } finally {
      signal.removeEventListener("abort", stop);
      await this.#drain();
    }
  }

  async #claimUntilStopped(): Promise<void> {
    const { signal } = this.#stopped;
    const onFailure = (error: unknown) => this.report(error);
    while (!signal.aborted) {
      try {
        await repeat(() => this.#turn(), { limitMs: Infinity, signal, onFailure });
      } catch (error) {
        if (signal.aborted) return;
        if (!isTemporary(error)) throw error;
        this.report(error);
        await pause(reapEveryMs, signal);
      }
    }
  }

  /** Claims once if it can, and otherwise waits for a change. */
  async #turn(): Promise<void> {
    const free = this.#options.concurrency - this.#running.size;
    // A claim reaps first. After an outage it would take this worker's own overdue
    // messages and run them twice, so their renewals and settlements go first.
    if (free > 0 && this.#stalled.size === 0) return this.#claim(Math.min(free, maxClaim));

    this.#wake = new AbortController();
    await pause(Math.min(reapEveryMs, this.leaseMs), this.#wake.signal);
    if (this.#wake.signal.aborted || this.#stalled.size > 0) return;
    // Without claims, nothing else might fire schedules or end expired leases.
    await this.#connection.post("reap", { queues: [this.#queue] }, this.#stopped.signal);
  }

  async #claim(max: number): Promise<void> {
    const { signal } = this.#stopped;
    const { deliveries, damaged = [] } = await this.#connection.post(
      "claim",
      { queue: this.#queue, max, lease_ms: this.leaseMs, wait_ms: claimWaitMs, label: this.#options.label },
      signal,
    );
    for (const { id, reason } of damaged) {
      this.report(new HoldfastError("damaged", `${this.#queue}/${id} was failed: ${reason}`));
    }
    for (const delivery of deliveries) this.#start(delivery);
    if (deliveries.length === 0) await pause(pollGapMs, signal);
  }

  #start(delivery: Schemas["Delivery"]): void {
    const attempt = new Attempt(this, delivery);
    let handler = this.#handler;
    if (this.#stopped.signal.aborted) {
      // The message arrived during the stop. Release it without running the handler.
      attempt.interrupt("stopping");
      handler = (job) => job.signal.throwIfAborted();
    }
    for (const other of this.#running.keys()) {
      // Honour a pause that is not committed yet. Repeating it in this message's
      // release keeps the message from being claimed again first.
      const { error, group } = other.pause ?? {};
      if (error && (!group || group === delivery.group)) handler = () => Promise.reject(error);
    }
    const done = attempt.run(handler).finally(() => {
      this.#running.delete(attempt);
      this.#wake.abort();
    });
    this.#running.set(attempt, done);
  }

  async #drain(): Promise<void> {
    await this.#waitForAttempts(this.#options.drainMs);
    for (const attempt of this.#running.keys()) attempt.interrupt("stopping");
    await this.#waitForAttempts(this.#options.graceMs);

    const left = this.#running.size;
    const error = new HoldfastError(
      "abandoned",
      `the worker stopped with unsettled messages (${left}), which return when their leases expire`,
    );
    for (const attempt of this.#running.keys()) attempt.abandon();
    this.#abandoned.abort(error);
    if (left > 0) throw error;
  }

  async #waitForAttempts(ms: number): Promise<void> {
    const finished = new AbortController();
    void Promise.all(this.#running.values()).then(() => finished.abort());
    await pause(ms, finished.signal);
  }

  send<Route extends keyof Posts>(route: Route, body: Body<Posts[Route]>) {
    const { signal } = this.#abandoned;
    const onFailure = (error: unknown) => {
      if (this.#stalled.size === 0) this.report(error); // once for all attempts
      this.#stalled.add(reply);
    };
    const post = () => this.#connection.post(route, body, signal);
    const reply = repeat(post, { limitMs: Infinity, signal, onFailure }).finally(() => {
      if (this.#stalled.delete(reply)) this.#wake.abort();
    });
    return reply;
  }

  report(error: unknown, job?: Job): void {
    try {
      this.#options.onError(error, job);
    } catch (thrown) {
      logError(thrown, job); // a message must still be settled
    }
  }
}

/** Reports whether the store refuses claims only until space is freed or an import ends. */
function isTemporary(error: unknown): boolean {
  return error instanceof HoldfastError && ["full", "importing"].includes(error.code);
}

function logError(error: unknown, job?: Job): void {
  const subject = job ? `${job.queue}/${job.id}, attempt ${job.attempt}: ` : "";
  console.error(`holdfast: ${subject}${describe(error)}`);
}
