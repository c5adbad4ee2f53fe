import type { Connection } from "./connection.js";
import { DueWatch } from "./due.js";
import { HoldfastError, isOutage } from "./errors.js";
import { Reaper } from "./reaper.js";

interface Member {
  report(error: unknown): void;
}

// A fault that lasts is reported at intervals that double.
const firstReportGapMs = 5000;
const longestReportGapMs = 3_600_000;

/** The time without an error after which the next one counts as a new fault. */
const faultOverMs = 600_000;

const pools = new Map<string, Pool>();

/**
 * What the workers of this process that use the same server and token share, so
 * that neither their idle requests nor their log grow with their number.
 */
export class Pool {
  readonly connection: Connection;
  readonly due: DueWatch;
  readonly reaper: Reaper;
  readonly #members = new Set<Member>();
  readonly #closed = new AbortController();

  /** By error code. */
  readonly #faults = new Map<string, { seenAt: number; reportAt: number; gapMs: number }>();

  /** Adds a worker to the pool of its connection. It must call leave when it ends. */
  static join(connection: Connection, member: Member): Pool {
    const pool = pools.get(connection.identity) ?? new Pool(connection);
    pools.set(connection.identity, pool);
    pool.#members.add(member);
    return pool;
  }

  private constructor(connection: Connection) {
    const { signal } = this.#closed;
    const onFailure = (error: unknown) => {
      const [oldest] = this.#members;
      if (oldest) this.noteFault(oldest, error);
    };
    this.connection = connection;
    this.due = new DueWatch(connection, signal, onFailure);
    this.reaper = new Reaper(connection, signal, onFailure);
    connection.onTimed = (elapsedMs) => this.reaper.noteCall(elapsedMs);
  }

  leave(member: Member): void {
    this.#members.delete(member);
    if (this.#members.size > 0) return;
    pools.delete(this.connection.identity);
    this.#closed.abort();
  }

  /** Reports an error that may repeat, unless any member has recently reported the same. */
  noteFault(member: Member, error: unknown): void {
    if (isOutage(error)) this.reaper.noteOutage();
    const now = performance.now();
    const code = error instanceof HoldfastError ? error.code : "";
    let fault = this.#faults.get(code);
    if (!fault || now - fault.seenAt >= faultOverMs) {
      fault = { seenAt: now, reportAt: now, gapMs: firstReportGapMs };
      this.#faults.set(code, fault);
    }
    fault.seenAt = now;
    if (now < fault.reportAt) return;
    fault.reportAt = now + fault.gapMs;
    fault.gapMs = Math.min(2 * fault.gapMs, longestReportGapMs);
    member.report(error);
  }
}
