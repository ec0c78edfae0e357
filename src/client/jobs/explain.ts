/** What a handler has thrown, as one text with all of its causes. Node's own errors often say nothing without them. */
import { isError } from "../../base/errors.ts";
import { StoreError } from "../error.ts";

/** Causes may form a cycle. */
const PARTS_MAX = 8;

export function explain(thrown: unknown): string {
  const parts = [thrown];
  let text = "";
  for (let at = 0; at < Math.min(parts.length, PARTS_MAX); at++) {
    const part = parts[at];
    const causes = isError(part) ? causesOf(part) : [];
    const own = textOf(part) || (causes.length === 0 ? String(part) : "");
    text = text.endsWith(own) ? text : text === "" ? own : `${text}: ${own}`;
    parts.push(...causes.slice(0, PARTS_MAX));
  }
  return text;
}

function causesOf(error: Error): readonly unknown[] {
  const { cause, errors, suppressed, error: later } = Object(error);
  const isInternal = error instanceof StoreError && !isError(cause); // the status of a call, which the message has told
  const hidden = error.name === "SuppressedError" ? [suppressed, later] : [];
  return [...(Array.isArray(errors) ? errors : []), ...hidden, ...(cause === undefined || isInternal ? [] : [cause])];
}

function textOf(part: unknown): string {
  const text = isError(part) ? part.message : part;
  return typeof text === "string" ? text : process.getBuiltinModule("node:util").inspect(part);
}
