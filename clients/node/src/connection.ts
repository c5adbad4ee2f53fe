import { lstatSync, statSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { dirname } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

import type { Body, Gets, Posts, Query, Reply, Schemas } from "./api.js";
import { HoldfastError, isTransient } from "./errors.js";
import { aSignal, aString, between, checkFields, type Checks, invalid } from "./options.js";

/** Says how to reach the server. Set either `socketPath` or `url`. */
export interface ClientOptions {
  /**
   * The Unix socket of `holdfast serve`. Prefer it on the same machine. It must
   * belong to this user, to root or to the owner of its directory.
   */
  socketPath?: string;

  /** The server's address with its path prefix, such as "https://example.com/jobs/". */
  url?: string;

  /** The bearer token. Surrounding white space is ignored. Default: none. */
  token?: string;

  /**
   * For how many milliseconds enqueue and enqueueAndWait repeat a request while
   * the server is unavailable. Workers never give up. Default: 60,000.
   */
  retryMs?: number;
}

export interface CallOptions {
  /** Makes the call reject with the signal's reason. It may have taken effect. */
  signal?: AbortSignal;
}

export const dayMs = 86_400_000;

const clientChecks: Checks<ClientOptions> = {
  socketPath: aString,
  url: aString,
  token: aString,
  retryMs: between(0, 7 * dayMs),
};

export const callChecks: Checks<CallOptions> = { signal: aSignal };

/** Longer than the 60 s that the server allows a store call. */
export const requestTimeoutMs = 90_000;

/** The time between long polls. A server that is shutting down answers them at once. */
export const pollGapMs = 50;

/** The longest time between the tries of a request during an outage. */
export const maxBackoffMs = 2000;

/** How long an aborted claim waits for an answer that may be on its way. */
const hangUpMs = 2000;

/** Errors of a request that cannot have reached the server. */
const connectErrors = ["ECONNREFUSED", "ENOENT", "EACCES", "ENOTFOUND", "EAI_AGAIN"];

type PoolName = "messages" | "outcomes" | "others";

/** A Connection sends single requests. */
export class Connection {
  readonly retryMs: number;

  /** The same for connections that have the same server and token. */
  readonly identity: string;

  /** Called with the duration of each change that does not wait by design. */
  onTimed?: (elapsedMs: number) => void;

  readonly #base: URL;
  readonly #socketPath?: string;
  readonly #headers: http.OutgoingHttpHeaders = { "Content-Type": "application/json" };
  readonly #protocol: typeof http | typeof https;

  // The server accepts 256 connections. Long polls have their own pools, so that
  // they cannot delay a heartbeat or each other.
  readonly #pools: Record<PoolName, http.Agent>;

  constructor(options: ClientOptions) {
    checkFields("Client", "options", options, clientChecks);
    const { socketPath, url, token, retryMs = 60_000 } = options;
    if (!socketPath === !url) throw invalid("Client", "url", "set either socketPath or url");
    if (url && !(URL.canParse(url) && ["http:", "https:"].includes(new URL(url).protocol))) {
      throw invalid("Client", "url", "url must be a valid URL that starts with http:// or https://");
    }
    this.retryMs = retryMs;
    this.#socketPath = socketPath;
    this.#base = new URL(url || "http://localhost");
    this.#base.pathname = this.#base.pathname.replace(/\/?$/, "/v1/");
    if (token) this.#headers.Authorization = `Bearer ${token.trim()}`;
    this.identity = JSON.stringify([socketPath, this.#base, this.#headers.Authorization]);

    this.#protocol = this.#base.protocol === "https:" ? https : http;
    const pool = (maxSockets: number) => new this.#protocol.Agent({ maxSockets, keepAlive: true, timeout: 5000 });
    this.#pools = { messages: pool(Infinity), outcomes: pool(32), others: pool(32) };
  }

  get<Route extends keyof Gets>(route: Route, query: Query<Gets[Route]>, signal?: AbortSignal) {
    const url = new URL(route, this.#base);
    for (const [name, values] of Object.entries(query ?? {})) {
      for (const value of [values ?? []].flat()) url.searchParams.append(name, String(value));
    }
    return this.#call(route, url, undefined, "others", signal) as Promise<Reply<Gets[Route]>>;
  }

  post<Route extends keyof Posts>(route: Route, body: Body<Posts[Route]>, signal?: AbortSignal) {
    const url = new URL(route, this.#base);
    const pool = poolFor(route, body);
    const stopwatch = new Stopwatch();
    return this.#call(route, url, JSON.stringify(body), pool, signal).finally(() => {
      if (pool === "others") this.onTimed?.(stopwatch.elapsedMs);
    }) as Promise<Reply<Posts[Route]>>;
  }

  async #call(route: string, url: URL, body: string | undefined, pool: PoolName, signal?: AbortSignal) {
    signal?.throwIfAborted();
    try {
      if (this.#socketPath) checkOwner(this.#socketPath);
    } catch (cause) {
      throw new HoldfastError("unreachable", `${route}: ${(cause as Error).message}`, { uncertain: false, cause });
    }
    const request = this.#protocol.request(url, {
      method: body === undefined ? "GET" : "POST",
      headers: this.#headers,
      socketPath: this.#socketPath,
      agent: this.#pools[pool],
      timeout: requestTimeoutMs,
    });
    request.on("timeout", () => request.destroy(new Error(`no answer within ${requestTimeoutMs} ms`)));

    let abort = () => {};
    const answer = new Promise<{ status: number; content: string }>((resolve, reject) => {
      abort = () => {
        if (route === "claim" && request.writableFinished) return hangUp(request);
        request.destroy();
        reject(signal?.reason); // a request that is still queued in its pool emits no error
      };
      request.on("error", reject);
      request.on("response", (response) => {
        text(response).then((content) => resolve({ status: response.statusCode ?? 0, content }), reject);
      });
      request.end(body);
    });
    signal?.addEventListener("abort", abort);

    const { status, content } = await answer
      .catch((cause: NodeJS.ErrnoException) => {
        signal?.throwIfAborted();
        const uncertain = body !== undefined && !connectErrors.includes(cause.code ?? "");
        throw new HoldfastError("unreachable", `${route}: ${cause.message || cause.code}`, { uncertain, cause });
      })
      .finally(() => signal?.removeEventListener("abort", abort));
    return decode(route, status, content);
  }
}

function poolFor(route: keyof Posts, body: unknown): PoolName {
  if (route === "wait-outcome") return "outcomes";
  const waitingClaim = route === "claim" && (body as Schemas["ClaimIn"] | undefined)?.wait_ms;
  return route === "wait-due" || waitingClaim ? "messages" : "others";
}

/**
 * Throws unless the socket exists and has a trusted owner. While the server is
 * down, any user could listen at its path in a directory such as /tmp, and collect
 * the token. Node cannot ask the kernel who is at the other end of a connection.
 */
function checkOwner(socketPath: string): void {
  if (!process.geteuid) return; // Windows
  const { uid } = lstatSync(socketPath);
  if (uid === process.geteuid() || uid === 0 || uid === statSync(dirname(socketPath)).uid) return;
  throw new Error(`${socketPath} belongs to another user (uid ${uid})`);
}

/**
 * Closes only the sending side. The server stops waiting, but messages that it
 * has already leased still arrive, so that the caller can release them.
 */
function hangUp(request: http.ClientRequest): void {
  request.socket?.end();
  setTimeout(() => request.destroy(), hangUpMs).unref();
}

function decode(route: string, status: number, content: string): unknown {
  let body: Schemas["Error"] | undefined;
  try {
    body = JSON.parse(content);
  } catch {
    // Reported below. A proxy sends its own error pages.
  }
  if (status === 200 && body) return body;
  if (typeof body?.code !== "string" || typeof body.error !== "string") {
    const message = `${route}: status ${status} without a Holdfast response; check the url and any proxy`;
    throw new HoldfastError("bad_response", message, { status, uncertain: status === 200 || status >= 500 });
  }
  throw new HoldfastError(body.code, `${route}: ${body.error}`, { status, body, uncertain: body.uncertain });
}

/**
 * Calls send until it succeeds or throws an error that is not transient, or that
 * `repeats` rejects. It gives up limitMs after the first failure, or when signal
 * aborts. send is told whether an earlier call may have taken effect.
 */
export async function repeat<T>(
  send: (uncertain: boolean) => Promise<T>,
  options: {
    limitMs: number;
    signal?: AbortSignal;
    repeats?: (error: unknown) => boolean;
    onFailure?: (error: unknown) => void;
  },
): Promise<T> {
  const { limitMs, signal, repeats = isTransient, onFailure } = options;
  let uncertain = false;
  let deadline: number | undefined;
  for (let failures = 0; ; failures++) {
    try {
      return await send(uncertain);
    } catch (error) {
      if (error instanceof HoldfastError) {
        uncertain ||= error.uncertain;
        error.uncertain = uncertain;
      }
      signal?.throwIfAborted();
      deadline ??= Date.now() + limitMs;
      if (!repeats(error) || Date.now() >= deadline) throw error;
      onFailure?.(error);
    }
    await pause(backoffMs(failures), signal);
    signal?.throwIfAborted();
  }
}

/** Returns the pause before the next try of a request, after that many earlier pauses. */
export function backoffMs(pauses: number, limitMs = maxBackoffMs): number {
  return Math.min(50 * 2 ** pauses, limitMs) * (0.5 + Math.random() / 2);
}

/** Measures time by both clocks: one stops while the machine sleeps, and the other can be set back. */
export class Stopwatch {
  readonly #monotonic = performance.now();
  readonly #wall = Date.now();

  get elapsedMs(): number {
    return Math.max(performance.now() - this.#monotonic, Date.now() - this.#wall);
  }
}

/** Waits for ms milliseconds, or until signal aborts. It never rejects. */
export async function pause(ms: number, signal?: AbortSignal): Promise<void> {
  await sleep(ms, undefined, { signal }).catch(() => {});
}
