import type { Schemas } from "./api.js";
import { type Message, messageChecks } from "./enqueue.js";
import { HoldfastError } from "./errors.js";
import { aString, checkFields, checkValue, invalid } from "./options.js";

const maxFollowUps = 10_000;

/** The server's limit for an ack, less space for the receipt and the result. */
const maxBytes = (32 << 20) - (32 << 10);

/** The messages that one attempt enqueues with its ack. */
export class FollowUps {
  readonly messages: Schemas["FlowIn"][] = [];

  /** The first error that add has thrown. An ack would lose that follow-up. */
  refusal?: Error;

  #bytes = 0;

  /** Adds a copy of message, or throws. The server checks the ranges at the ack. */
  add(queue: string, message: Message): void {
    try {
      this.#add(queue, message);
    } catch (cause) {
      this.refusal ??= new Error("the handler returned, but a follow-up was refused", { cause });
      throw cause;
    }
  }

  #add(queue: string, message: Message): void {
    checkValue("followUp", "queue", queue, aString);
    checkFields("followUp", "message", message, messageChecks);
    const text = JSON.stringify({ ...message, queue });
    const copy: Schemas["FlowIn"] = JSON.parse(text);
    if (copy.payload === undefined) {
      throw invalid("followUp", "payload", "the message needs a payload, as in { payload: 1 }");
    }
    const bytes = this.#bytes + Buffer.byteLength(text) + ",".length;
    if (this.messages.length === maxFollowUps || bytes > maxBytes) {
      const limit = `a job may add at most ${maxFollowUps} follow-ups or 32 MiB`;
      throw new HoldfastError("too_large", `followUp: ${limit}; let one of them add the rest`);
    }
    this.#bytes = bytes;
    this.messages.push(copy);
  }
}
