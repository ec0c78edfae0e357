/** `compare` between a real Synod and a real etcd, and with a saved file. */
import { deepEqual, equal, match } from "node:assert/strict";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Caller } from "../../../src/client/calls/caller.ts";
import { connect } from "../../../src/client/index.ts";
import { Lease } from "../../../src/client/wire/etcd.ts";
import { etcdCluster } from "../../../src/follow/etcd-cluster.ts";
import { takeInventory } from "../../../src/mirror/inventory.ts";
import { LACKS_ETCD } from "../../support/etcd.ts";
import { runProgram, SYNODCTL } from "../../support/processes.ts";
import { withBoth } from "../../support/stores.ts";
import { PATIENCE_MS } from "../../support/wait.ts";

/** More than the first page holds, and more than are shown. */
const MANY_KEYS = 140;

test("compare names every kind of difference, and finds none between equal stores", { skip: LACKS_ETCD }, () =>
  withBoth(async ([synod, etcd], cwd) => {
    await using here = connect(synod, { timeoutMs: PATIENCE_MS });
    await using there = connect(etcd, { timeoutMs: PATIENCE_MS });
    const run = async (line: string, at = synod) => {
      const { status, stdout, stderr } = await runProgram(SYNODCTL, [...line.split(" "), "--endpoints", at], {
        cwd,
      });
      return `${status} ${(stdout + stderr).replaceAll(etcd, "ETCD")}`;
    };
    for (const store of [here, there]) {
      for (const key of [Uint8Array.of(0xff, 0), "é", "city", ...Array.from({ length: MANY_KEYS }, (_, at) => `many/${at}`)]) {
        await store.put(key, "Paris");
      }
    }
    equal(await run(`compare ${etcd}`), "0 Identical: 143 keys and 0 leases at revision 144\n");
    equal(await run("compare --save before", etcd), "0 Saved 143 keys and 0 leases at revision 144 to before\n");
    const saved = readFileSync(join(cwd, "before"), "utf8");
    deepEqual([saved.includes("Paris"), statSync(join(cwd, "before")).mode & 0o777], [false, 0o600]);
    match(await run("compare --file before"), /^0 Identical: 143 keys/);

    await using lease = await here.lease({ ttlSeconds: 600 });
    const id = lease.lease.replace(/^0+/, "");
    await here.put("city", "Rome", { lease });
    await here.put("a", "");
    await here.put("many/0", "Paris");
    await here.delete("é");
    deepEqual((await run(`compare ${etcd}`)).split("\n"), [
      "1 the store: revision 148 here, 144 at ETCD",
      "key a: only here",
      `key city: the values differ; mod revision 145 here, 4 at ETCD; version 2 here, 1 at ETCD; lease ${id} here, 0 at ETCD`,
      "key many/0: mod revision 147 here, 5 at ETCD; version 2 here, 1 at ETCD",
      "key é: only at ETCD",
      `lease ${id}: only here`,
      "NOT identical: 6 differences in 144 keys",
      "",
    ]);
    equal(await run(`compare ${etcd} --prefix many/ --values-only`), "0 Identical: the values of 140 keys\n");
    match(await run("compare --file before --ignore-later"), /^0 Identical: .*\nNot compared: 4 later revisions, and 1 lease /);
    await run("compare --save before");
    match(await run("compare --file before --ignore-later", etcd), /^1 the store: revision 144 here, 148 in before\n/);
    await here.deleteRange({ prefix: "many/" });
    match(await run("compare --file before"), /^1 (.*\n){100}NOT identical: 141 differences in 143 keys; the first 100 are shown\n$/);
    await lease.release();
    match(await run("compare --file before --ignore-later"), /^0 Identical: 143 keys and 0 leases .*\nNot compared: .* and 1 lease /);

    writeFileSync(join(cwd, "cut"), saved.slice(0, saved.lastIndexOf('"end"')));
    match(await run("compare --file cut", etcd), /^3 Error: cut is damaged or cut short/);
    writeFileSync(join(cwd, "notes"), "mine");
    match(await run("compare --save notes"), /^1 Error: notes exists/);
    match(await run("compare --file notes"), /^3 Error: notes was not written by compare/);
    match(await run("compare --file missing"), /^6 Error: missing cannot be read: ENOENT/);
    match(await run("compare"), /^128 Error: compare needs one of/);
    await asksForFewLeasesAtOnce(etcd);
  }),
);

/** A follower of etcd opens a connection to its leader for each open question about a lease. */
async function asksForFewLeasesAtOnce(endpoint: string): Promise<void> {
  await using caller = new Caller([endpoint], { timeoutMs: PATIENCE_MS });
  await Promise.all(Array.from({ length: 50 }, (_, at) => caller.writeOnce(Lease.grant, { id: BigInt(at + 1), ttl: 600 })));
  let [open, openMax] = [0, 0];
  const read = caller.read.bind(caller);
  caller.read = (...call) => {
    openMax = Math.max(openMax, ++open);
    return read(...call).finally(() => open--);
  };
  const { leases } = await takeInventory(caller, "", 1);
  deepEqual([Object.keys(leases).length, openMax], [50, 16]);

  // The archiver asks for each lease as it meets it.
  const { ttlOf } = etcdCluster(caller);
  const times = await Promise.all(Array.from({ length: 300 }, (_, at) => ttlOf(BigInt(at + 1))));
  deepEqual([times.filter((seconds) => seconds === 600).length, openMax], [50, 256]);
}
