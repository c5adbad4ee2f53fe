// Checks of arguments. JavaScript would ignore a misspelled option, and JSON turns
// NaN into null, which hides the mistake from the server's error.

import { inspect } from "node:util";

import { HoldfastError } from "./errors.js";

/** Returns what a value must be, or undefined if it is valid. */
export type Check = (value: unknown) => string | undefined;

/** A check for each field of T. The compiler refuses a table with a missing or extra field. */
export type Checks<T> = { [Name in keyof Required<T>]: Check };

function must(requirement: string, test: (value: unknown) => boolean): Check {
  return (value) => (test(value) ? undefined : requirement);
}

export const anything: Check = () => undefined;
export const aString = must("a string", (value) => typeof value === "string");
export const aBoolean = must("true or false", (value) => typeof value === "boolean");
export const anInteger = must("an integer", Number.isInteger);
export const aFunction = must("a function", (value) => typeof value === "function");
export const aSignal = must("an AbortSignal", (value) => value instanceof AbortSignal);
export const aTime = must("a valid Date or an RFC 3339 string", (value) => typeof value === "string" || isDate(value));

export const aStringMap = must(
  "an object whose values are strings",
  (value) => isObject(value) && Object.values(value).every((item) => item === undefined || typeof item === "string"),
);

export function between(low: number, high: number): Check {
  const inRange = (value: number) => Number.isInteger(value) && value >= low && value <= high;
  return must(`an integer from ${low} to ${high}`, (value) => inRange(value as number));
}

/** Returns the error for an argument of the named call. */
export function invalid(call: string, field: string, problem: string): HoldfastError {
  return new HoldfastError("invalid", `${call}: ${problem}`, { field });
}

/** Throws unless the value passes the check. */
export function checkValue(call: string, field: string, value: unknown, check: Check): void {
  const requirement = check(value);
  if (requirement) throw invalid(call, field, `${field} is ${summary(value)}, must be ${requirement}`);
}

/**
 * Throws unless the argument is an object with only known, valid fields. A known
 * field may be undefined. `other` describes another argument of the same call, to
 * which an unknown field may belong.
 */
export function checkFields(
  call: string,
  argument: string,
  value: unknown,
  checks: Record<string, Check>,
  other?: { argument: string; checks: Record<string, Check> },
): void {
  checkValue(call, argument, value, must("an object", isObject));
  for (const [name, item] of Object.entries(value as object)) {
    if (Object.hasOwn(checks, name)) {
      if (item !== undefined) checkValue(call, name, item, checks[name]!);
      continue;
    }
    const known = Object.keys(checks);
    const near = nearest(name, [...known, ...Object.keys(other?.checks ?? {})]);
    let hint = `valid names: ${known.join(", ")}`;
    if (near) hint = known.includes(near) ? `did you mean ${near}?` : `did you mean ${near} in the ${other?.argument}?`;
    throw invalid(call, name, `unknown name ${JSON.stringify(name)} in the ${argument}; ${hint}`);
  }
}

/** The fields of requests that hold any JSON value. */
const jsonFields = ["payload", "result", "checkpoint", "progress"];

/**
 * Throws if JSON would drop or change a value at any depth of a request. The server
 * checks everything else, including the names.
 */
export function checkRequest(call: string, field: string, value: unknown): void {
  if (Array.isArray(value) || isObject(value)) {
    for (const [name, item] of Object.entries(value)) {
      if (!jsonFields.includes(name)) checkRequest(call, Array.isArray(value) ? field : name, item);
    }
    return;
  }
  const survives = value == null || ["string", "boolean"].includes(typeof value) || Number.isFinite(value);
  if (survives || isDate(value)) return;
  throw invalid(call, field, `${field} is ${summary(value)}, which JSON cannot express`);
}

/** Excludes arrays, maps, promises, signals and other built-in objects. */
function isObject(value: unknown): value is object {
  return Object.prototype.toString.call(value) === "[object Object]";
}

function isDate(value: unknown): boolean {
  return value instanceof Date && !Number.isNaN(value.getTime());
}

/** Describes a value without its contents, which may be a token. */
function summary(value: unknown): string {
  if (typeof value === "string") return "a string";
  if (typeof value !== "object" || value === null || value instanceof Date) return inspect(value);
  return `an instance of ${value.constructor?.name ?? "Object"}`;
}

/** Returns the name that is most like the given one, unless none is like it. */
function nearest(given: string, names: string[]): string | undefined {
  const stem = (name: string) => name.replace(/(_ms|Ms)$/, "").replaceAll(/[-_]/g, "").toLowerCase();
  const wanted = stem(given);
  const limit = wanted.length / 3;
  let best: { name: string; distance: number } | undefined;
  for (const name of names) {
    let distance = editDistance(wanted, stem(name));
    if (wanted.length >= 4 && stem(name).includes(wanted)) distance = Math.min(distance, limit);
    if (distance <= limit && distance < (best?.distance ?? Infinity)) best = { name, distance };
  }
  return best?.name;
}

/** Returns the Levenshtein distance. */
function editDistance(a: string, b: string): number {
  let previous = [...Array(b.length + 1).keys()];
  for (let i = 0; i < a.length; i++) {
    const row = [i + 1];
    for (let j = 0; j < b.length; j++) {
      const replace = previous[j]! + (a[i] === b[j] ? 0 : 1);
      row.push(Math.min(replace, previous[j + 1]! + 1, row[j]! + 1));
    }
    previous = row;
  }
  return previous[b.length]!;
}
