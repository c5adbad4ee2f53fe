import type { Body, Gets, Posts, Query, Reply } from "./api.js";
import { callChecks, type CallOptions, type ClientOptions, Connection } from "./connection.js";
import { enqueue, enqueueAndWait, type Enqueued, type Message, messageChecks, type Outcome } from "./enqueue.js";
import type { Handler } from "./job.js";
import { aFunction, aString, checkFields, checkRequest, checkValue } from "./options.js";
import { Worker } from "./worker.js";
import { settingsOf, type WorkOptions } from "./workoptions.js";

/**
 * A client of one Holdfast server. Share it within a process. It needs no closing:
 * idle connections do not keep the process alive. Requests that fail reject with a
 * HoldfastError. An unknown or invalid option has the code "invalid".
 */
export class Client {
  readonly #connection: Connection;

  constructor(options: ClientOptions) {
    this.#connection = new Connection(options);
  }

  /**
   * Adds a message, which is durable when the promise resolves. While the server is
   * unavailable, it repeats the request for retryMs without adding a second message.
   */
  async enqueue<Payload>(queue: string, message: Message<Payload>, options: CallOptions = {}): Promise<Enqueued> {
    checkEnqueue("enqueue", queue, message, options);
    return enqueue(this.#connection, queue, message, options.signal);
  }

  /**
   * Adds a message and waits for it to end, for as long as the signal allows. It
   * resolves for every way of ending, so check the outcome's state. It raises the
   * message's retention to over an hour. Aborting does not cancel the message.
   */
  async enqueueAndWait<Result = unknown>(queue: string, message: Message, options: CallOptions = {}) {
    checkEnqueue("enqueueAndWait", queue, message, options);
    return enqueueAndWait(this.#connection, queue, message, options.signal) as Promise<Outcome<Result>>;
  }

  /**
   * Runs handler for the queue's messages until options.signal aborts, and resolves
   * when every running job is settled. It outlasts any outage of the server.
   *
   * It rejects if the server refuses its claims, as for a wrong token, and with the
   * code "abandoned" if jobs were still running or unsettled after drainMs and graceMs.
   */
  async work<Payload = unknown, Checkpoint = unknown>(
    queue: string,
    handler: Handler<Payload, Checkpoint>,
    options: WorkOptions = {},
  ): Promise<void> {
    checkValue("work", "queue", queue, aString);
    checkValue("work", "handler", handler, aFunction);
    await new Worker(this.#connection, queue, handler as Handler, settingsOf(options)).run();
  }

  /** Calls any GET endpoint once, such as `get("status", {})`. */
  async get<Route extends keyof Gets>(
    route: Route,
    query?: Query<Gets[Route]>,
    options: CallOptions = {},
  ): Promise<Reply<Gets[Route]>> {
    checkRequest(route, "query", query);
    checkFields(route, "options", options, callChecks);
    return this.#connection.get(route, query as Query<Gets[Route]>, options.signal);
  }

  /** Calls any POST endpoint once, such as `post("cancel", { queue, id })`. */
  async post<Route extends keyof Posts>(
    route: Route,
    body: Body<Posts[Route]>,
    options: CallOptions = {},
  ): Promise<Reply<Posts[Route]>> {
    checkRequest(route, "body", body);
    checkFields(route, "options", options, callChecks);
    return this.#connection.post(route, body, options.signal);
  }
}

function checkEnqueue(call: string, queue: string, message: Message, options: CallOptions): void {
  checkValue(call, "queue", queue, aString);
  checkFields(call, "message", message, messageChecks, { argument: "options", checks: callChecks });
  checkFields(call, "options", options, callChecks, { argument: "message", checks: messageChecks });
}
