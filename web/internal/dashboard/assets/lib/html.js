// Rendering. Preact inserts strings as text, never as markup, and the hook below
// makes invisible characters visible in everything it renders.
//
// htm drops white space around a line break, so write a sentence that contains
// values as one JavaScript string.

import htm from "../third_party/htm.js";
import { useLayoutEffect, useState } from "../third_party/hooks.js";
import { h, options } from "../third_party/preact.js";

export { render } from "../third_party/preact.js";
export { useLayoutEffect, useMemo, useRef, useState } from "../third_party/hooks.js";
export const html = htm.bind(h);

// Line ends, tabs and the joiners inside an emoji hide nothing.
const harmless = /\r?\n|\t|\p{ExtPict}[\uFE0F\p{EMod}]?(?:\u200D(?=\p{ExtPict}))?/u;
const invisible = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]/u;
const special = new RegExp(`(${harmless.source})|${invisible.source}`, "gu");

const escapeUnit = (unit) => "\\u" + unit.charCodeAt(0).toString(16).padStart(4, "0");

/** Replaces control and bidirectional characters with JSON escapes. */
const visible = (text) =>
  text.replace(special, (match, keep) => keep ?? match.split("").map(escapeUnit).join(""));

options.vnode = (node) => {
  if (typeof node.props === "string") {
    node.props = visible(node.props);
  } else if (typeof node.type === "string") {
    for (const name of ["title", "aria-label", "placeholder"]) {
      if (node.props[name]) node.props[name] = visible(node.props[name]);
    }
  }
};

export function useTitle(title) {
  useLayoutEffect(() => {
    document.title = visible(`${title} · Holdfast`);
  }, [title]);
}

/** Returns a global value. A component that calls use() renders again after set(). */
export function shared(value) {
  const listeners = new Set();
  return {
    get: () => value,
    set(next) {
      value = next;
      for (const listener of listeners) listener({});
    },
    use() {
      const [, listener] = useState();
      useLayoutEffect(() => {
        listeners.add(listener);
        return () => listeners.delete(listener);
      }, []);
      return value;
    },
  };
}
