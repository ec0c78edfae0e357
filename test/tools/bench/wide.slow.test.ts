/** The wide benchmark runs on a real server, and its rows fail when the store does not hold what was put. Measures nothing. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { synodAt } from "../../../bench/common/systems.ts";
import { Input } from "../../../bench/wide/input.ts";
import { measure, TRIAL } from "../../../bench/wide/measure.ts";
import { overwrite, rising, under } from "../../../bench/wide/pairs.ts";
import type { Case } from "../../../bench/wide/row.ts";
import { CASES } from "../../../bench/wide/rows/all.ts";
import { type Keys, PREFIX } from "../../../bench/wide/rows/ranges.ts";
import { Stage } from "../../../bench/wide/stage.ts";
import { KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { ROOT, runProgram } from "../../support/processes.ts";

const rowNamed = (name: string): Case => CASES.find((row) => row.name === name) ?? assert.fail(name);

/** Returns the names in the table of rows. */
async function trial(...flags: readonly string[]): Promise<string[]> {
  const words = [join(ROOT, "bench/wide/main.ts"), "--trial", "--alone", "--size=usual", "--seed=1", ...flags];
  const { status, stdout, stderr } = await runProgram(process.execPath, words, { withinMs: 300_000 });
  assert.equal(status, 0, stderr);
  return Array.from(stdout.matchAll(/^\| (\S+\/\S+) \| [\d.,]+ \|/gm), ([, name = ""]) => name).sort();
}

test("--rows measures the rows that it names", async () => {
  const names = ["grpc/txn/puts", "grpc/write/delete-3000", "json/txn/puts"];
  assert.deepEqual(await trial("--rows=(grpc|json)/txn/puts|delete-3000$"), names);
});

test("every row runs", { skip: ONLY_IN_FULL }, async () => {
  assert.deepEqual(await trial(), CASES.map(({ name }) => name).sort());
});

test("rows pass, and then fail once the keys were changed behind their backs", async (t) => {
  const rows = [
    "grpc/range/one-key",
    "json/range/all",
    "grpc/range/pages-descending",
    "grpc/range/sort-by-value",
    "grpc/upkeep/snapshot",
    "command/bulk/get-json",
  ].map(rowNamed);
  const all = rowNamed("grpc/range/all");
  const stage = await Stage.open(synodAt(ROOT), all.scene, { newInput: () => new Input(1, "usual", 0.02) });
  const place = stage.visit(all);
  t.after(() => place.leave().finally(() => stage.servers.close()));
  const read = await all.work(place, stage.data);
  assert.ok(typeof read === "function");
  await read(0, 0);
  for (const row of rows) {
    assert.equal((await measure(row, [stage], TRIAL))[0]?.length, 1, row.name);
  }

  await overwrite(
    place,
    (stage.data as Keys).pairs.map((pair) => ({ ...pair })),
  );
  const { header } = await place.grpc.call(KV.method.range, under(PREFIX));
  await place.grpc.call(KV.method.compact, { revision: header?.revision ?? 0n, physical: true });
  await assert.rejects(read(1, 0), /a value is/, "an earlier right answer does not vouch for this one");
  for (const row of rows) {
    await assert.rejects(measure(row, [stage], TRIAL), /on Synod: (a value|the order|the snapshot lacks|the output)/, row.name);
  }
});

test("a write that repeats an acknowledged revision fails", async () => {
  const write = rising();
  const answer = async () => ({ header: { revision: 7n } });
  await write(answer);
  await assert.rejects(write(answer), /no new revision/);
});
