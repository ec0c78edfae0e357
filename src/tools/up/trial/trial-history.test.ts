/** Tests the writing client's history: it finds lost writes, stays bounded, and can be checked by other tools. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkHistory } from "../../../linearizability/check.ts";
import { HistoryReader } from "../../../linearizability/history-format.ts";
import type { Operation } from "../../../linearizability/operation.ts";
import { TrialHistory } from "./trial-history.ts";

const common = { client: 0, server: 0, outcome: "ok" } as const;
const put = (key: string, start: number, outcome: "ok" | "unknown" = "ok"): Operation => ({
  ...common,
  key,
  input: { op: "put", value: key },
  start,
  end: outcome === "ok" ? start + 1 : null,
  outcome,
  output: outcome === "ok" ? { revision: null } : null,
});
const get = (key: string, start: number, value: string | null): Operation => ({
  ...common,
  key,
  input: { op: "get" },
  start,
  end: start + 1,
  output: { value, revision: null },
});

function all(history: TrialHistory): string {
  let text = "";
  let from = 0;
  do {
    const { lines, next } = history.part(from);
    text += lines;
    from = next;
  } while (from !== 0);
  return text;
}

test("an answered write that is not there is lost, once; one without an answer may be there or not", () => {
  const history = new TrialHistory();
  for (const operation of [put("a", 0), get("a", 2, "a"), put("b", 4, "unknown"), get("b", 6, null), put("c", 8), get("c", 10, null)]) {
    history.add(operation);
    history.judge(operation.key);
  }
  assert.deepEqual([history.checked, history.lost], [3, 1]);
  assert.match(history.evidence, /read c=absent .* although .*PUT c=c/);
  history.add(get("c", 12, null));
  history.judge("c");
  history.add(get("a", 14, null));
  history.judge("a");
  assert.equal(history.lost, 2, "a write can get lost after it was read");
});

test("old pieces go, those with a loss last; what is kept is a history that stands alone", () => {
  const history = new TrialHistory(2000);
  for (let piece = 0; piece < 30; piece++) {
    const key = `k${piece}`;
    history.add(put(key, piece * 10));
    history.add(get(key, piece * 10 + 2, piece === 3 ? null : key));
    history.judge(key);
    history.endPiece();
  }
  history.add(put("open", 1000));
  const text = all(history);
  assert.ok(text.length < 2500, `${text.length}`);
  assert.match(text, /"k3"/);
  assert.match(text, /"k29"/);
  assert.match(text, /"open"/);
  const reader = new HistoryReader();
  for (const line of text.split("\n")) {
    reader.add(line);
  }
  const result = checkHistory(reader.finish().operations);
  assert.equal(result.kind === "not-linearizable" && result.key, "k3");
});
