/** From two answers of a server to the table and the JSON of `synod top`. */
import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { TrafficResponseSchema } from "../../api/gen/clients_pb.ts";
import { GAP, noRates, type RateRow, type RateTable, readingOf, sumOf } from "../../api/operator/traffic.ts";
import { usageTable } from "./du.ts";
import { sampleJson, sampleLines, type View } from "./view.ts";

const TIME = new Date(2026, 0, 1, 14, 2, 11);
const CALLERS: View = { by: "caller", kind: "counters", order: "load", notes: [] };
const WIDE = { columns: 200, rows: 50 };

const rowOf = (name: string, more: Partial<RateRow>): RateRow => ({
  ...noRates(),
  name: Buffer.from(name),
  isUser: true,
  waiting: 0,
  connection: "10.0.0.1:7",
  ...more,
});
const tableOf = (...rows: readonly RateRow[]): RateTable => ({ rows, others: noRates() });

/** `writes`: by the id of the row. */
function answerOf(second: number, writes: Readonly<Record<number, number>>, others = 0, startedMs = 1n) {
  const rows = Object.entries(writes).map(([id, count]) => ({ id: BigInt(id), name: Buffer.from(id), counts: { writes: BigInt(count) } }));
  return create(TrafficResponseSchema, { startedMs, nowUs: BigInt(second * 1e6), rows, others: { writes: BigInt(others) } });
}

test("rates leave out what a dropped row had counted before, and a restart gives none", () => {
  const before = answerOf(1, { 1: 100, 2: 1000 }, 50);
  const { table } = readingOf(answerOf(3, { 1: 120, 3: 8 }, 50 + 1000 + 6), before);
  deepEqual([table?.rows.map(({ writes }) => writes), table?.others.writes], [[10, 4], 3]);
  const restarted = readingOf(answerOf(9, { 1: 500 }, 0, 2n), before);
  deepEqual([restarted.table, restarted.gap], [undefined, GAP.restarted]);
});

test("servers add up, a user is no address, and the rows beyond the bound are others", () => {
  const tables = [
    tableOf(rowOf("a", { writes: 1 }), rowOf("b", { reads: 5, refused: 1 }), rowOf("quiet", {})),
    tableOf(rowOf("a", { writes: 9, connection: "busy:1" }), rowOf("a", { writes: 2, isUser: false })),
  ];
  const { rows, others } = sumOf(tables, "load", 2);
  deepEqual([rows.map(({ writes, connection }) => `${writes} ${connection}`), others.writes], [["10 busy:1", "0 10.0.0.1:7"], 2]);
  deepEqual(
    sumOf(tables, "refused").rows.map(({ name }) => String(name)),
    ["b", "a", "a"],
  );
});

test("certificates fit the screen below the callers, and their names stay text", async () => {
  const use = { commonName: "a\x1b[2J", issuer: `CN=\x07${"x".repeat(99)}`, serial: "1", authority: "AB:CD:EF:01:23", connections: 1 };
  const certificates = Array.from({ length: 9 }, (_, at) => ({ ...use, host: `h${at}`, expiresMs: 0n, firstMs: 0n, lastMs: 0n }));
  const sample = { tables: [tableOf(rowOf("web", { reads: 1 }))], missing: [], uses: [{ certificates, moreCertificates: true }] };
  const lines = await sampleLines(sample, CALLERS, TIME, { columns: 80, rows: 15 });
  ok(lines.length <= 15 && lines.every((line) => line.length <= 80));
  match(lines.join("\n"), /too many.*\nweb .*\na\\x1b\[2J +1970-01-01 +AB:CD:EF:01 +h0 +now +CN=\\ax+…\n.*\n4 more expire later/s);
  equal(JSON.parse(sampleJson(sample, CALLERS, TIME)).certificates.length, 9);
});

test("the table names the server that it lacks", async () => {
  const table = tableOf(rowOf("web", { reads: 340, refused: 0.2 }), rowOf("importer", { writes: 21_480, bytesIn: 2048, waiting: 4096 }));
  deepEqual(await sampleLines({ tables: [table], missing: [{ server: "db2:8000", reason: GAP.silent }] }, CALLERS, TIME, WIDE), [
    "14:02:11  per second, at 1 of 2 servers",
    "Incomplete: db2:8000 does not answer.",
    "",
    "CALLER    WRITES  READS  REFUSED     IN  OUT  OTHER  WAITING",
    "importer  21,480      0        0  2 KiB  0 B      0    4,096",
    "web            0    340      0.2    0 B  0 B      0        0",
  ]);
  const narrow = await sampleLines({ tables: [table], missing: [] }, { ...CALLERS, order: "out" }, TIME, { ...WIDE, columns: 52 });
  equal(narrow[2], "CALLER    WRITES  READS  REFUSED     IN  OUT");
  const blind = { tables: [], missing: [{ server: "db2:8000", reason: GAP.silent }] };
  doesNotMatch((await sampleLines(blind, CALLERS, TIME, WIDE)).join("\n"), /No requests/);
  equal(JSON.parse(sampleJson(blind, CALLERS, TIME)).others, null);
});

test("what a watch cannot know is no zero", async () => {
  const view: View = { by: "prefix", kind: "watch", order: "load", notes: ["Reads are not known."] };
  const sample = { tables: [tableOf(rowOf("jobs/", { writes: 2 }))], missing: [] };
  deepEqual((await sampleLines(sample, view, TIME, WIDE)).slice(1, 4), ["Reads are not known.", "", "PREFIX  WRITES   IN"]);
  deepEqual(JSON.parse(sampleJson(sample, view, TIME)).rows, [
    { prefix: "jobs/", writes: 2, reads: null, refused: null, bytesIn: 0, bytesOut: null },
  ]);
});

test("the table fits any terminal, and names stay text", async () => {
  const evil = "\u001b[2J\u001b[31m\n\u202e";
  const rows = [evil, "x".repeat(300), ...Array.from({ length: 99 }, (_, index) => `user-${index}`)];
  const table = tableOf(...rows.map((name, index) => rowOf(name, { writes: 1000 - index })));
  const sample = { tables: [table], missing: [{ server: "db2:8000", reason: `gives no counts (${evil})` }] };
  for (const size of [WIDE, { columns: 80, rows: 24 }, { columns: 30, rows: 10 }, { columns: 12, rows: 3 }]) {
    const lines = await sampleLines(sample, CALLERS, TIME, size);
    equal(lines.length, size.rows);
    ok(
      lines.every((line) => line.length <= size.columns && !/\p{C}/u.test(line)),
      lines.join("\n"),
    );
    ok(size.rows < 10 || lines.at(-1)?.startsWith("(others)"));
  }
  equal(JSON.parse(sampleJson(sample, CALLERS, TIME)).rows[0].user, evil);
});

test("du shows the largest prefixes, the rest and the total", () => {
  const folders = Array.from({ length: 50 }, (_, index) => ({
    name: Buffer.from(index === 0 ? "\u001b/" : `${index}/`),
    keys: 2,
    bytes: 1024,
  }));
  const lines = usageTable(folders).split("\n");
  deepEqual(
    [lines[1], ...lines.slice(-2)],
    [" 1 KiB     2%     2  \\x1b/", "10 KiB    20%    20  (others)", "50 KiB   100%   100  (total)"],
  );
  match(usageTable([]), /0 B +0 {2}\(total\)$/);
});
