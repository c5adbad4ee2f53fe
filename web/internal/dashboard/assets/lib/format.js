export const number = new Intl.NumberFormat("en", { maximumFractionDigits: 1 }).format;
export const compact = new Intl.NumberFormat("en", {
  notation: "compact",
  maximumSignificantDigits: 3,
}).format;
export const plural = (n, noun) => `${number(n)} ${noun}${n === 1 ? "" : "s"}`;
export const capitalize = (text) => text[0].toUpperCase() + text.slice(1);
export const firstLine = (text = "") => text.trim().split(/\r?\n/, 1)[0];

// A number from 400 to 599 that is not a port or a part of a path, an ID or a decimal.
const statusCode = /(?<![\w/.-]|[\d\]]:|\.\w+:)[45]\d\d(?![\w/]|\.\d)/;

/**
 * Shortens a long error. It keeps about head characters of the start, a few words
 * of the end, and the words around the first status code between them.
 */
export function shortError(text = "", head = 60) {
  if (text.length < head + 100) return text;
  const [start] = text.match(new RegExp(`^.{0,${head}}\\w{0,12}`, "su"));
  const [end] = text.match(/\w{0,12}.{30}$/su);
  const around = new RegExp(`\\w{0,12}.{0,6}${statusCode.source}.{0,16}\\w{0,12}`, "gsu");
  around.lastIndex = start.length - 6;
  const code = around.exec(text);
  if (!code) return `${start}…${end}`;
  const before = code.index > start.length ? `${start}…` : text.slice(0, code.index);
  const rest = text.slice(around.lastIndex);
  return before + code[0] + (rest.length > end.length ? `…${end}` : rest);
}

export const dateTime = (time) =>
  new Date(time).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "long" });

export const clockTime = (time) => new Date(time).toLocaleTimeString();

export function bytes(n) {
  if (n < 1024) return plural(n, "byte");
  return n < 1024 ** 2 ? `${number(n / 1024)} KiB` : `${number(n / 1024 ** 2)} MiB`;
}

const units = { d: 86400000, h: 3600000, m: 60000, s: 1000, ms: 1 };

/** Formats milliseconds exactly, as in "1h 30m". Zero is the empty string. */
export function duration(ms = 0) {
  const parts = [];
  for (const [unit, size] of Object.entries(units)) {
    if (ms >= size) parts.push(Math.floor(ms / size) + unit);
    ms %= size;
  }
  return parts.join(" ");
}

export const durationPattern = "0|(\\d+(ms|[dhms]) *)+";

/** Returns the milliseconds in text, which must match durationPattern. */
export const parseDuration = (text) =>
  [...text.matchAll(/(\d+)([a-z]+)/g)].reduce((ms, [, n, unit]) => ms + n * units[unit], 0);

let clockOffset = 0;

export function setServerTime(time) {
  clockOffset = time - Date.now();
}

/** Returns the server's time in milliseconds. */
export const now = () => Date.now() + clockOffset;

/** Formats milliseconds in at most two units, as in "2m 5s". */
export const roughDuration = (ms) => duration(ms).split(" ", 2).join(" ") || "0ms";

/** Formats a time as in "5m ago" or "in 2h 10m", by the server's clock. */
export function relative(time) {
  const ms = Date.parse(time) - now();
  const size = Math.abs(ms);
  if (size < units.s) return "now";
  const precision = size >= units.d ? units.h : size >= units.m ? units.m : units.s;
  const text = duration(size - (size % precision));
  return ms > 0 ? `in ${text}` : `${text} ago`;
}

/** Describes a time range, of which either end may be open, or returns "". */
export const timeRange = ({ since, until }) =>
  [since && `from ${dateTime(since)}`, until && `before ${dateTime(until)}`]
    .filter(Boolean)
    .join(", ");

/** Describes the limits in a queue's settings, or returns "" if there are none. */
export const limits = ({ concurrency, rate, per_ms }) =>
  [
    concurrency && `${number(concurrency)} at once`,
    rate && `${number(rate)} per ${duration(per_ms)}`,
  ]
    .filter(Boolean)
    .join(", ");

/** Describes the limits of each group of a queue, or returns "" if there are none. */
export const groupLimits = ({ group_concurrency, group_rate, group_per_ms }) =>
  limits({ concurrency: group_concurrency, rate: group_rate, per_ms: group_per_ms });

/** Describes an object of counts by queue name. */
export function queueNames(counts) {
  const names = Object.keys(counts);
  return names.length > 3 ? plural(names.length, "queue") : names.join(", ");
}
