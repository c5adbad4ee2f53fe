import type { Schemas } from "./api.js";
import { Stopwatch } from "./connection.js";
import { HoldfastError } from "./errors.js";
import { Attempt, type Handler, type Host, type Job } from "./job.js";
import { type Interrupted, Release } from "./verdicts.js";
import type { Settings } from "./workoptions.js";

/** A message that a worker has claimed and not settled. It limits its handler's time. */
export class Slot {
  readonly attempt: Attempt;
  readonly delivery: Schemas["Delivery"];
  readonly options: Settings;
  readonly #host: Host;
  readonly #claim: Stopwatch;
  #state: "claimed" | "running" | "stuck" | "returned" = "claimed";
  #since = performance.now();

  /** Makes the worker stop waiting for a running handler, and releases its message. */
  abandonHandler = () => {};

  /** The stopwatch was started before the claim was sent. */
  constructor(host: Host, delivery: Schemas["Delivery"], claim: Stopwatch) {
    this.attempt = new Attempt(host, delivery);
    this.delivery = delivery;
    this.options = host.options;
    this.#host = host;
    this.#claim = claim;
  }

  get started(): boolean {
    return this.#state !== "claimed";
  }

  get running(): boolean {
    return this.#state === "running" || this.stuck;
  }

  /** The handler is still running graceMs after its timeout or the loss of its lease. */
  get stuck(): boolean {
    return this.#state === "stuck";
  }

  /** The time since the handler started or, before that, since the claim. */
  get ageMs(): number {
    return performance.now() - this.#since;
  }

  /**
   * Reports whether the message's not_after may have passed. It counts from the
   * server's time of the claim, because this machine's clock may differ.
   */
  mayBeLate(): boolean {
    const { not_after, deadline } = this.delivery;
    if (!not_after || !deadline) return false;
    const claimedAt = Date.parse(deadline) - this.options.leaseMs;
    return this.#claim.elapsedMs >= Date.parse(not_after) - claimedAt;
  }

  /** Calls the handler, and interrupts it after timeoutMs. */
  async call(handler: Handler, job: Job): Promise<unknown> {
    const { timeoutMs, graceMs } = this.options;
    const timers: NodeJS.Timeout[] = [];
    const startGrace = () => timers.push(setTimeout(() => this.#markStuck(job), graceMs));
    const onTimeout = () => {
      this.attempt.interrupt("timeout");
      startGrace();
    };
    const onAbort = () => {
      if ((job.signal.reason as Interrupted).code === "lease_lost") startGrace();
    };
    if (timeoutMs > 0) timers.push(setTimeout(onTimeout, timeoutMs));
    job.signal.addEventListener("abort", onAbort);
    this.#state = "running";
    this.#since = performance.now();
    try {
      return await new Promise((resolve, reject) => {
        this.abandonHandler = () => reject(new Release("the worker stopped before the handler returned"));
        Promise.resolve(handler(job)).then(resolve, reject);
      });
    } finally {
      this.#state = "returned";
      job.signal.removeEventListener("abort", onAbort);
      for (const timer of timers) clearTimeout(timer);
    }
  }

  /**
   * Lets the lease expire, so that another worker can take the message. The slot
   * stays in use: a handler cannot be killed, and replacing it could exhaust memory.
   */
  #markStuck(job: Job): void {
    if (this.stuck) return;
    this.#state = "stuck";
    this.attempt.stopRenewing();
    const text =
      `the handler still runs ${this.options.graceMs} ms after its signal aborted, so its lease is left to expire; ` +
      "pass job.signal to what it waits for";
    this.#host.report(new HoldfastError("stuck", text), job);
  }
}
