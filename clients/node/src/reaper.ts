import type { Schemas } from "./api.js";
import { type Connection, maxBackoffMs, pause, Stopwatch } from "./connection.js";
import { HoldfastError } from "./errors.js";
import type { Settings } from "./workoptions.js";

/** What the reaper needs from a worker. */
export interface Reaped {
  readonly queue: string;
  readonly options: Settings;

  /** Called when a message of the queue has been reaped for that many times. */
  noteReaped(expiries: number): void;

  report(error: unknown): void;
}

const reapEveryMs = 5000;
const reapLimit = 100;
const checkEveryMs = 1000;
const longestPostponementMs = 30_000;

/** Without a limit, a server that restarts often would never be asked to reap. */
const maxPostponements = 3;

/** Disturbances count as one if they are closer than this, as the errors of an outage are. */
const sameDisturbanceMs = 2 * maxBackoffMs;

/**
 * Ends the expired leases in the queues of several workers, with one request for
 * all. On the server that also fires schedules and deletes old outcomes.
 */
export class Reaper {
  readonly #connection: Connection;
  readonly #onFailure: (error: unknown) => void;
  readonly #closed: AbortSignal;
  readonly #workers = new Set<Reaped>();
  #started = false;
  #reapAt = 0;

  /** The last time at which live workers may have been unable to renew. */
  #disturbedAt = -Infinity;

  /** Separate disturbances since the last reap, and when the latest began. */
  #postponements = 0;
  #postponedAt = -Infinity;

  /** The server has been down since the last request that succeeded. */
  #outage = false;

  constructor(connection: Connection, closed: AbortSignal, onFailure: (error: unknown) => void) {
    this.#connection = connection;
    this.#closed = closed;
    this.#onFailure = onFailure;
  }

  /** Starts to reap the worker's queue, unless it already does. */
  add(worker: Reaped): void {
    if (this.#workers.has(worker)) return;
    this.#workers.add(worker);
    this.#reapAt = 0;
    if (!this.#started) void this.#run();
  }

  remove(worker: Reaped): void {
    this.#workers.delete(worker);
  }

  /** Postpones the next reap for as long as the server is down. */
  noteOutage(): void {
    if (!this.#outage || performance.now() - this.#disturbedAt > sameDisturbanceMs) this.#postpone();
    this.#outage = true;
    this.#disturbedAt = performance.now();
  }

  noteSuccess(): void {
    this.#outage = false;
  }

  /** Postpones the next reap after a slow request, because other workers could not renew either. */
  noteCall(elapsedMs: number): void {
    if (elapsedMs > this.#leaseMs(longestPostponementMs) / 3) this.#postpone();
  }

  /**
   * Gives all workers time to renew their leases before the next reap, which would
   * otherwise make running messages run twice.
   */
  #postpone(): void {
    const now = performance.now();
    this.#disturbedAt = now;
    if (now - this.#postponedAt <= sameDisturbanceMs) return;
    this.#postponedAt = now;
    this.#postponements++;
  }

  /** Returns the shortest lease in use, or limitMs if that is shorter. */
  #leaseMs(limitMs: number): number {
    return Math.min(limitMs, ...[...this.#workers].map((worker) => worker.options.leaseMs));
  }

  #isDue(): boolean {
    const now = performance.now();
    if (now < this.#reapAt) return false;
    if (this.#postponements > maxPostponements) return true;
    return now >= this.#disturbedAt + maxBackoffMs + this.#leaseMs(longestPostponementMs);
  }

  async #run(): Promise<void> {
    this.#started = true;
    while (!this.#closed.aborted) {
      const round = new Stopwatch();
      if (this.#isDue()) await this.#reapAll();
      const thirdMs = this.#leaseMs(longestPostponementMs) / 3;
      const pauseMs = Math.min(checkEveryMs, thirdMs);
      await pause(pauseMs, this.#closed);
      // The event loop was blocked, the machine was suspended, or the server was slow.
      if (round.elapsedMs - pauseMs >= thirdMs) this.#postpone();
    }
  }

  async #reapAll(): Promise<void> {
    this.#reapAt = performance.now() + this.#leaseMs(reapEveryMs);
    const workers = [...this.#workers];
    for (const limit of new Set(workers.map((worker) => worker.options.maxExpiries))) {
      try {
        const postponed = await this.#reap(workers.filter((worker) => worker.options.maxExpiries === limit), limit);
        if (!postponed) this.#postponements = 0;
      } catch (error) {
        if (!this.#closed.aborted) this.#onFailure(error);
      }
    }
  }

  /** Reports whether the server may have left expired leases alone. */
  async #reap(workers: Reaped[], maxExpiries: number): Promise<boolean> {
    const queues = [...new Set(workers.map((worker) => worker.queue))];
    // Given the lease, the server ends none by its deadline if this request waits for the store.
    const leaseMs = this.#postponements < maxPostponements ? this.#leaseMs(longestPostponementMs) : undefined;
    const request = { queues, limit: reapLimit, max_expiries: maxExpiries, lease_ms: leaseMs };
    const { returned, postponed = false } = await this.#connection.post("reap", request, this.#closed).catch((error) => {
      if (!(error instanceof HoldfastError) || error.code !== "incomplete") throw error;
      this.#onFailure(error);
      return error.body?.result as Schemas["ReapOut"];
    });
    for (const message of returned) {
      const ofQueue = workers.filter((worker) => worker.queue === message.queue);
      for (const worker of ofQueue) worker.noteReaped(message.expiries ?? 0);
      ofQueue[0]?.report(reapedError(message));
    }
    return returned.length === reapLimit ? this.#reap(workers, maxExpiries) : postponed;
  }
}

function reapedError({ queue, id, attempt, cause, result }: Schemas["Returned"]): HoldfastError {
  const why = cause === "worker_died" ? "its worker died" : "its lease expired";
  const state = result === "reaped" ? "pending again" : result;
  return new HoldfastError("reaped", `${queue}/${id}, attempt ${attempt}: ${why}, and the message is ${state}`);
}
