/** The forms of a log line, with a hostile message. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonLine, prettyLine, zapLine } from "./logger.ts";

const TIME = new Date("2026-12-01T12:00:01.123Z");
const ENTRY = { level: "warn", server: "a:1", code: "peer-refused", message: "its name is x\n12:00 \u001b[2J" } as const;

test("a text with line breaks and codes for terminals stays one harmless line", () => {
  assert.equal(
    prettyLine({ ...ENTRY, fields: { from: "\u009bH" } }, TIME),
    "12:00:01.123 warn  a:1 peer-refused: its name is x\ufffd12:00 \ufffd[2J (from=\ufffdH)\n",
  );
});

test("a line of JSON has the form that pino's tools read", () => {
  assert.equal(
    jsonLine({ ...ENTRY, fields: { round: 2 } }, TIME),
    '{"level":40,"time":"2026-12-01T12:00:01.123Z","server":"a:1","code":"peer-refused","round":2,"msg":"its name is x\\n12:00 \\u001b[2J"}\n',
  );
});

test("zap's form begins as etcd's lines do, and keeps the other fields", () => {
  const entry = { ...ENTRY, fields: { round: 2 } };
  const ts = "2026-12-01T12:00:01.123000Z";
  assert.ok(zapLine(entry, TIME).startsWith(`{"level":"warn","ts":"${ts}","msg":`));
  assert.deepEqual(JSON.parse(zapLine(entry, TIME)), { ...JSON.parse(jsonLine(entry, TIME)), level: "warn", ts });
  assert.match(zapLine({ ...entry, level: "trace" }, TIME), /"level":"debug"/);
});
