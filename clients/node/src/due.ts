import { backoffMs, type Connection, pause, pollGapMs } from "./connection.js";
import { isTransient } from "./errors.js";

/** The time for which changes to the list of queues are collected between requests. */
const collectMs = 20;

interface Waiter {
  queue: string;
  wake(): void;
}

/** Waits for messages in any number of queues, with one request at a time. */
export class DueWatch {
  readonly #connection: Connection;
  readonly #closed: AbortSignal;
  readonly #onFailure: (error: unknown) => void;

  /** Oldest first. */
  readonly #waiters = new Set<Waiter>();

  #watching = false;
  #request?: { queues: Set<string>; cancel: AbortController };

  constructor(connection: Connection, closed: AbortSignal, onFailure: (error: unknown) => void) {
    this.#connection = connection;
    this.#closed = closed;
    this.#onFailure = onFailure;
  }

  /** Resolves when a claim is worth trying, or signal aborts. It outlasts any outage. */
  wait(queue: string, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = () => {
        signal.removeEventListener("abort", wake);
        this.#waiters.delete(waiter);
        if (this.#waiters.size === 0) this.#request?.cancel.abort();
        resolve();
      };
      const waiter = { queue, wake };
      signal.addEventListener("abort", wake);
      this.#waiters.add(waiter);
      if (this.#request && !this.#request.queues.has(queue)) this.#request.cancel.abort();
      if (!this.#watching) void this.#watch();
    });
  }

  /** Wakes the oldest waiter of each queue. There may be only one message for them all. */
  wakeOne(queues: string[]): void {
    const left = new Set(queues);
    for (const waiter of this.#waiters) {
      if (left.delete(waiter.queue)) waiter.wake();
    }
  }

  async #watch(): Promise<void> {
    this.#watching = true;
    let failures = 0;
    while (this.#waiters.size > 0) {
      try {
        await this.#waitOnce();
        failures = 0;
      } catch (error) {
        this.#onFailure(error);
        await pause(backoffMs(failures++), this.#closed);
        if (isTransient(error)) continue;
        // Poll while the wait is refused, because claims may still work. A worker
        // whose claim is refused too then ends with that error.
        for (const waiter of this.#waiters) waiter.wake();
      }
    }
    this.#watching = false;
  }

  async #waitOnce(): Promise<void> {
    const queues = new Set([...this.#waiters].map((waiter) => waiter.queue));
    const cancel = new AbortController();
    let gapMs = collectMs;
    this.#request = { queues, cancel };
    try {
      const { due } = await this.#connection.post("wait-due", { queues: [...queues] }, cancel.signal);
      if (due.length === 0) gapMs = pollGapMs;
      this.wakeOne(due);
    } catch (error) {
      if (!cancel.signal.aborted) throw error;
    } finally {
      this.#request = undefined;
    }
    if (this.#waiters.size > 0) await pause(gapMs, this.#closed);
  }
}
