// These functions work on the text of valid JSON, because JSON.parse rounds
// large numbers, reorders keys and drops duplicates.

const opens = (token) => token === "{" || token === "[";
const closes = (token) => token === "}" || token === "]";

function* tokens(text) {
  const next = /[\w.+-]+|\S/g;
  for (let match; (match = next.exec(text));) {
    if (match[0] === '"') {
      // A regular expression would run out of stack on a long string.
      let end = next.lastIndex;
      while (end < text.length && text[end] !== '"') end += text[end] === "\\" ? 2 : 1;
      next.lastIndex = end + 1;
    }
    yield [text.slice(match.index, next.lastIndex), match.index];
  }
}

/** Parses one level of an object or array. Its values remain JSON text. */
export function members(text) {
  const result = text[0] === "[" ? [] : {};
  let depth = 0;
  let start = 1;
  let key;
  for (const [token, at] of tokens(text)) {
    if (depth === 1 && (token === ":" || token === "," || closes(token))) {
      const part = text.slice(start, at);
      if (token === ":") key = JSON.parse(part);
      else if (part) result[key ?? result.length] = part;
      start = at + 1;
    }
    depth += opens(token) - closes(token);
  }
  return result;
}

/** Indents JSON. It returns parts to highlight, with about limit characters at most. */
export function indent(text, limit) {
  const parts = [];
  let depth = 0;
  let previous;
  for (const [token] of tokens(text)) {
    if (closes(token)) depth--;
    const newLine = previous === "," || opens(previous) !== closes(token);
    const space = newLine ? "\n" + "  ".repeat(depth) : previous === ":" ? " " : "";
    if (opens(token)) depth++;
    if (token === ":") parts.at(-1).kind = "key";
    const kind = token[0] === '"' ? "string" : /\w/.test(token) ? "literal" : undefined;
    parts.push({ kind, text: space + token.slice(0, limit) });
    limit -= space.length + token.length;
    if (limit < 0) return { parts, truncated: true };
    previous = token;
  }
  return { parts, truncated: false };
}
