import type { ErrorCode, Ref, Schemas } from "./api.js";

/** A request that was refused or got no answer. Check `code`; the text may change. */
export class HoldfastError extends Error {
  override readonly name = "HoldfastError";
  readonly code: ErrorCode;

  /** The HTTP status, if there was a response. */
  readonly status?: number;

  /** The server's response. */
  readonly body?: Schemas["Error"];

  /** The name of the unknown or invalid option, if one is to blame. */
  readonly field?: string;

  /** The request may have taken effect despite the error. */
  uncertain: boolean;

  /** Set by enqueueAndWait if the message was enqueued and only the wait failed. */
  ref?: Ref;

  constructor(
    code: ErrorCode,
    message: string,
    details: { status?: number; body?: Schemas["Error"]; field?: string; uncertain?: boolean; cause?: unknown } = {},
  ) {
    super(message, "cause" in details ? { cause: details.cause } : undefined);
    this.code = code;
    this.status = details.status;
    this.body = details.body;
    this.field = details.field ?? details.body?.field;
    this.uncertain = details.uncertain ?? false;
  }
}

/** Reports whether the same request may succeed once the server or its store is back. */
export function isTransient(error: unknown): error is HoldfastError {
  if (!(error instanceof HoldfastError)) return false;
  return error.code === "unreachable" || [500, 502, 503, 504].includes(error.status ?? 0);
}

/** Reports whether the server or its store is down for all workers. */
export function isOutage(error: unknown): boolean {
  return isTransient(error) && !["io", "incomplete", "too_many_waits"].includes(error.code);
}

/** Reports whether the store refuses a change only until space is freed or an import ends. */
export function isTemporary(error: unknown): boolean {
  return error instanceof HoldfastError && ["full", "importing"].includes(error.code);
}

/** Reports whether a receipt is no longer valid. */
export function isLost(error: unknown): error is HoldfastError {
  return error instanceof HoldfastError && ["stale", "gone"].includes(error.code);
}

/**
 * Throws unless the JSON text of value fits in limit bytes. The server may hang
 * up on a request that is far too large, which would look like an outage.
 */
export function checkSize(name: string, value: unknown, limit: number): void {
  const bytes = Buffer.byteLength(JSON.stringify(value) ?? "");
  if (bytes > limit) {
    throw new HoldfastError("too_large", `${name} is ${bytes} bytes of JSON, must be at most ${limit}`);
  }
}
