/** Which clients the log names, and how often. test/server/cluster/client-log has real servers. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { LINES_MAX } from "../../core/server/monitors/limited-log.ts";
import { ClientLog } from "./client-log.ts";

function harness(slowCallMs = 100) {
  const clock = { now: 0, nowMicros: () => clock.now };
  const lines: { code: string; text: string; fields: unknown }[] = [];
  const log = new ClientLog({ log: (_level, code, text, fields) => void lines.push({ code, text, fields }) }, clock, slowCallMs);
  return { clock, lines, log };
}

test("onLimit names each host once a minute for each limit, whatever its port and the numbers in the reason", () => {
  const { clock, lines, log } = harness();
  log.onLimit("10.0.0.1:1", "12 bytes wait.");
  log.onLimit("10.0.0.1:2", "345 bytes wait.");
  log.onLimit("10.0.0.1:2", "It floods.");
  log.onLimit("[::1]:2", "It floods.");
  clock.now = 60_000_000;
  log.onLimit("10.0.0.1:3", "It floods.");
  deepEqual(
    lines.map(({ fields }) => fields),
    ["10.0.0.1:1", "10.0.0.1:2", "[::1]:2", "10.0.0.1:3"].map((caller) => ({ caller })),
  );
});

test("many hosts cannot fill the log, and those that fail the TLS checks hide no other trouble", () => {
  const { lines, log } = harness();
  for (let host = 0; host < 200; host++) {
    log.onRefused(`10.0.0.${host}:1`, "it has no certificate");
  }
  equal(lines.length, LINES_MAX + 1);
  equal(lines.at(-1)?.code, "refusals-untold");
  log.onLimit("10.0.0.1:1", "It floods.");
  equal(lines.at(-1)?.code, "connections");
});

test("onSlow logs the keys as printable text, and a small call does not hide a large one", () => {
  const { clock, lines, log } = harness();
  clock.now = 250_000;
  deepEqual([log.isSlow(0), log.isSlow(200_000), harness(0).log.isSlow(-1e12)], [true, false, false]);
  const call = { address: "10.0.0.1:1", user: "app", path: "/KV/Range", begunAt: 0, asked: { key: Buffer.from("a\n\x1b") } };
  for (const responseBytes of [10, 20, 20_000_000]) {
    log.onSlow({ ...call, responseBytes });
  }
  equal(lines.length, 2);
  match(lines[1]?.text ?? "", /^A call of 10.0.0.1:1 took 250 ms, and its answer has 19(\.1)? MiB\.$/);
  const fields = { caller: "10.0.0.1:1", user: "app", call: "/KV/Range", key: "a\\x0a\\x1b", responseBytes: 20_000_000, tookMs: 250 };
  deepEqual(lines[1]?.fields, fields);
});
