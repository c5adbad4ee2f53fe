// The text of whatever a handler throws.

import { inspect, types } from "node:util";

import { HoldfastError } from "./errors.js";
import { isVerdict } from "./verdicts.js";

/** The store keeps this many bytes of an error. */
const maxErrorBytes = 1024;

/** The most bytes of a stack, so that the text has room too. */
const maxStackBytes = 500;

const maxFrames = 8;
const maxCauseDepth = 4;

/** Matches the frames of Node's own code, and of this package. */
const runtimeFrame = /[( ]node:|\/holdfast-client\/dist\//;

/** Returns an error's class, text and causes, and on further lines its innermost calls. */
export function storedError(error: unknown, signal: AbortSignal): string {
  const text = reasonFor(error, signal);
  const stack = cut(stackOf(error), maxStackBytes);
  return cut(text, maxErrorBytes - Buffer.byteLength(stack)) + stack;
}

/** Describes an error of the job with that signal. After a timeout it says so, because the error may not. */
export function reasonFor(error: unknown, signal: AbortSignal): string {
  return (signal.reason?.code === "timeout" ? "the handler timed out: " : "") + describe(error);
}

/**
 * Returns an error's class and text, and those of its causes, without which fetch
 * says only "fetch failed". It never throws.
 */
export function describe(error: unknown, depth = 0): string {
  try {
    if (!isError(error)) return textOf(error);
    const parts = [error.message && textOf(error.message)]; // it need not be a string
    // A verdict's class shows in what happens to the message.
    const plain = isVerdict(error) || (classOf(error) === "Error" && depth > 0);
    if (!plain || !error.message) parts.unshift(classOf(error));
    // The text of a HoldfastError includes its cause.
    if (depth < maxCauseDepth && !(error instanceof HoldfastError)) {
      parts.push(causesOf(error).map((cause) => describe(cause, depth + 1)).join("; "));
    }
    return parts.filter(Boolean).join(": ");
  } catch {
    return "a thrown value that cannot be formatted";
  }
}

function isError(value: unknown): value is Error {
  return value instanceof Error || types.isNativeError(value); // the latter: from another context
}

function textOf(value: unknown): string {
  return (typeof value === "string" && value) || inspect(value, { breakLength: Infinity });
}

/** A subclass inherits the name "Error" unless it sets its own. */
function classOf(error: Error): string {
  return (error.name !== "Error" && error.name) || error.constructor?.name || "Error";
}

/** Node reports a refused connection to a name with several addresses as an AggregateError. */
function causesOf(error: Error): unknown[] {
  const causes = error instanceof AggregateError ? [...error.errors, error.cause] : [error.cause];
  return causes.filter((cause) => cause !== undefined);
}

/**
 * Returns the calls of the innermost cause that has any in the application's code,
 * each after a line break. It omits directories, which are specific to a machine.
 */
function stackOf(error: unknown, depth = 0): string {
  try {
    if (!isError(error) || depth > maxCauseDepth) return "";
    const inner = stackOf(causesOf(error)[0], depth + 1);
    if (inner || isVerdict(error)) return inner;
    const lines = String(error.stack).replace(error.message, "").split("\n"); // the text may quote a stack
    const frames = lines.filter((line) => /^\s+at /.test(line) && !runtimeFrame.test(line));
    return frames
      .slice(0, maxFrames)
      .map((frame) => `\n${frame.replace(/(file:|[A-Z]:)?[/\\].*[/\\]/, "")}`)
      .join("");
  } catch {
    return "";
  }
}

/** Returns the whole characters of text that fit in the given number of bytes. */
function cut(text: string, bytes: number): string {
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(bytes));
  return text.slice(0, read);
}
