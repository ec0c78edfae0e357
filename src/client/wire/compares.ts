/** The comparisons that the client's transactions are made of. */
import { COMPARE_RESULT, COMPARE_TARGET, type Compare } from "./etcd.ts";
import type { Span } from "./keys.ts";

/** The key was created at `revision`; 0 means that it is absent. */
export function createdAt(key: Uint8Array, revision: number): Compare {
  return { key, target: COMPARE_TARGET.create, result: COMPARE_RESULT.equal, createRevision: revision };
}

/** The key is there. */
export function exists(key: Uint8Array): Compare {
  return { ...createdAt(key, 0), result: COMPARE_RESULT.greater };
}

/** The key was last written at `revision`; 0 means that it is absent. */
export function writtenAt(key: Uint8Array, revision: number): Compare {
  return { key, target: COMPARE_TARGET.mod, result: COMPARE_RESULT.equal, modRevision: revision };
}

/** No key that is in `span` now was written after `revision`. This does not notice deletions. */
export function notWrittenAfter(span: Span, revision: number): Compare {
  return { ...span, target: COMPARE_TARGET.mod, result: COMPARE_RESULT.less, modRevision: revision + 1 };
}

/** The key has this value. */
export function hasValue(key: Uint8Array, value: Uint8Array): Compare {
  return { key, target: COMPARE_TARGET.value, result: COMPARE_RESULT.equal, value };
}
