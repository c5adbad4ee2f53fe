export type { ErrorCode, Ref, Schemas } from "./api.js";
export { Client } from "./client.js";
export type { CallOptions, ClientOptions } from "./connection.js";
export type { Enqueued, Message, Outcome } from "./enqueue.js";
export { HoldfastError } from "./errors.js";
export type { Handler, Job } from "./job.js";
export { Fail, Interrupted, PauseGroup, PauseQueue, RetryAfter, Snooze } from "./verdicts.js";
export type { WorkOptions } from "./workoptions.js";
