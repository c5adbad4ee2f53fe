import { inspect } from "node:util";

import type { Body, Posts, Reply, Schemas } from "./api.js";
import { pause } from "./connection.js";
import { checkSize, HoldfastError, isLost } from "./errors.js";
import { Fail, Interrupted, Pause, PauseGroup, RetryAfter, Snooze } from "./verdicts.js";

/** One attempt at a message. Its data fields are those of a delivery in the HTTP API. */
export interface Job<Payload = unknown, Checkpoint = unknown>
  extends Omit<Schemas["Delivery"], "payload" | "checkpoint" | "deadline"> {
  /** The parsed JSON value. Nothing checks that it has this type. */
  payload: Payload;

  /** The value that this or an earlier attempt last saved, if any. */
  checkpoint?: Checkpoint;

  /**
   * Replaces the checkpoint with a JSON value of at most 64 KiB, which is durable
   * when the promise resolves. It waits for a server that is down, and rejects if
   * the lease is lost. Saves are applied in the order of the calls.
   */
  saveCheckpoint(checkpoint: Checkpoint): Promise<void>;

  /** Aborts with an {@link Interrupted} when the handler should give up and throw. */
  signal: AbortSignal;

  /**
   * Reports a JSON value of at most 1 KiB for the dashboard and the outcome, without
   * waiting for the server. The worker sends the latest one about once a second.
   */
  setProgress(progress: unknown): void;
}

/**
 * Processes one message. Returning completes it, even after an interruption, and
 * the value is its result. Throwing retries it with a backoff, unless the error is
 * a Fail, RetryAfter, Snooze, PauseGroup or PauseQueue.
 */
export type Handler<Payload = unknown, Checkpoint = unknown> = (job: Job<Payload, Checkpoint>) => unknown;

/** What an attempt needs from its worker. */
export interface Host {
  readonly leaseMs: number;
  readonly maxFailures: number;

  /** Sends a request, and repeats it while the server is unavailable. */
  send<Route extends keyof Posts>(route: Route, body: Body<Posts[Route]>): Promise<Reply<Posts[Route]>>;

  report(error: unknown, job: Job): void;
}

const maxResultBytes = 16 << 10;
const maxCheckpointBytes = 64 << 10;
const maxProgressBytes = 1024;
const maxErrorLength = 1024;
const maxCauseDepth = 4;
const progressEveryMs = 1000;

/** An Attempt runs the handler for one delivery, renews its lease and settles it. */
export class Attempt {
  readonly #host: Host;
  readonly #receipt: string;
  readonly #job: Job;
  readonly #interrupted = new AbortController();
  readonly #returned = new AbortController();

  /** Resolves when all requested saves have ended. */
  #saves: Promise<unknown> = Promise.resolve();

  /** The latest progress, until it is sent. */
  #progress?: unknown;

  /** The pause that the handler has thrown. Without a group, it is for the queue. */
  pause?: { error: Pause; group?: string };

  constructor(host: Host, delivery: Schemas["Delivery"]) {
    this.#host = host;
    this.#receipt = delivery.receipt;
    this.#job = {
      ...delivery,
      signal: this.#interrupted.signal,
      saveCheckpoint: (checkpoint) => this.#save(checkpoint),
      setProgress: (progress) => {
        checkSize("the progress", progress, maxProgressBytes);
        this.#progress = snapshot(progress);
      },
    };
  }

  interrupt(code: Interrupted["code"], cause?: unknown): void {
    this.#interrupted.abort(new Interrupted(code, cause === undefined ? undefined : { cause }));
  }

  /** Stops renewing the lease of a handler that the worker no longer waits for. */
  abandon(): void {
    this.#returned.abort();
  }

  /** Resolves when the message is settled or lost. It never rejects. */
  async run(handler: Handler): Promise<void> {
    void this.#keepLease();
    try {
      await this.#handle(handler).then(
        (result) => this.#ack(result),
        (error) => this.#giveBack(error),
      );
    } catch (error) {
      // A repeated settlement is refused if the first one took effect.
      const expected = isLost(error) && (error.uncertain || this.#interrupted.signal.aborted);
      if (!expected) this.#host.report(error, this.#job);
    }
  }

  async #handle(handler: Handler): Promise<unknown> {
    try {
      return await handler(this.#job);
    } finally {
      await this.#saves;
      this.#returned.abort();
    }
  }

  async #keepLease(): Promise<void> {
    const { signal } = this.#returned;
    const renewEveryMs = this.#host.leaseMs / 3;
    let renewAt = performance.now() + renewEveryMs;
    for (;;) {
      const left = Math.max(0, renewAt - performance.now());
      await pause(Math.min(left, progressEveryMs), signal);
      if (signal.aborted) return;
      if (left > progressEveryMs && this.#progress === undefined) continue;
      renewAt = performance.now() + renewEveryMs;
      try {
        await this.#extend();
      } catch (error) {
        if (signal.aborted) return;
        this.#host.report(error, this.#job);
        if (isLost(error)) return;
      }
    }
  }

  async #extend(): Promise<void> {
    const progress = this.#progress;
    this.#progress = undefined;
    const { cancelling } = await this.#send("extend", { receipt: this.#receipt, lease_ms: this.#host.leaseMs, progress });
    if (cancelling) this.interrupt("cancelled");
  }

  async #save(value: unknown): Promise<void> {
    checkSize("the checkpoint", value, maxCheckpointBytes);
    const checkpoint = snapshot(value);
    const saved = this.#saves.then(() => this.#send("checkpoint", { receipt: this.#receipt, checkpoint }));
    this.#saves = saved.catch(() => {});
    await saved;
    this.#job.checkpoint = checkpoint;
  }

  /** Sends a request for the running handler, and interrupts that if the lease is lost. */
  async #send<Route extends keyof Posts>(route: Route, body: Body<Posts[Route]>) {
    try {
      return await this.#host.send(route, body);
    } catch (error) {
      if (isLost(error) && !this.#returned.signal.aborted) this.interrupt("lease_lost", error);
      throw error;
    }
  }

  async #ack(result: unknown): Promise<void> {
    // Another attempt would repeat the work for the same unusable result.
    const fail = (cause: unknown) => this.#retry(new Fail("the result cannot be stored", { cause }));
    try {
      checkSize("the result", result, maxResultBytes);
    } catch (error) {
      return fail(error);
    }
    try {
      await this.#host.send("ack", { receipt: this.#receipt, result });
    } catch (error) {
      if (!isInvalid(error)) throw error;
      await fail(error);
    }
  }

  async #giveBack(error: unknown): Promise<void> {
    const receipt = this.#receipt;
    if (error instanceof Snooze) {
      await this.#host.send("release", { receipt, delay_ms: error.ms });
    } else if (error instanceof Pause) {
      const group = error instanceof PauseGroup ? this.#job.group : undefined;
      this.pause = { error, group };
      await this.#host.send("release", { receipt, pause_ms: error.ms, pause_group: group });
    } else if (this.#interrupted.signal.aborted) {
      // An interruption is not the message's fault. A cancelled message ends here.
      await this.#host.send("release", { receipt });
    } else {
      await this.#retry(error);
    }
  }

  async #retry(error: unknown): Promise<void> {
    this.#host.report(error, this.#job);
    await this.#host.send("retry", {
      receipt: this.#receipt,
      error: describe(error).slice(0, maxErrorLength),
      delay_ms: error instanceof RetryAfter ? error.ms : undefined,
      // Unlike the route fail, retry always finds a free failed name.
      max_failures: error instanceof Fail ? 1 : this.#host.maxFailures,
    });
  }
}

/** Copies a value, which the handler may change while a request waits. */
function snapshot(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value) ?? "null");
}

function isInvalid(error: unknown): boolean {
  return error instanceof HoldfastError && (error.status === 400 || error.status === 413);
}

/** Returns the text of an error and its causes, without which fetch says only "fetch failed". */
export function describe(error: unknown, depth = 0): string {
  if (!(error instanceof Error) || depth > maxCauseDepth) return (typeof error === "string" && error) || inspect(error);
  const text = error.message ? describe(error.message, depth + 1) : error.name; // it need not be a string
  if (error instanceof HoldfastError) return text;
  // Node reports a refused connection to a name with several addresses as an AggregateError.
  const causes = error instanceof AggregateError ? [error.errors, error.cause].flat() : [error.cause];
  const details = causes.filter((cause) => cause !== undefined).map((cause) => describe(cause, depth + 1));
  return details.length === 0 ? text : `${text}: ${details.join("; ")}`;
}
