// Only in a full run.
/** Random requests go to a source of three members, while the mirror and the leaders of both stores are killed. */
import { equal, match, ok } from "node:assert/strict";
import { describe, test } from "node:test";
import { nextInt, type Prng, seedPrng, splitPrng } from "../../../src/base/prng.ts";
import { SEED } from "../../../src/base/testing/run-settings.ts";
import { LACKS_ETCD } from "../../support/etcd.ts";
import { SYNODCTL, spawnProgram } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import { pause, until } from "../../support/wait.ts";
import { assertIdentical, DIRECTIONS, prefixOf, putOf, type Store, withStores } from "./stores.ts";

const RUNS_MAX = 3;
const WRITERS = 3;
/** A kill of the mirror can outlast a lease, which then ends in the target. Nothing else may set the stores apart. */
const FAIR_STOPS = /\((target-written|not-a-copy)\).*\ntry: /;

/** Each lease is granted once. Some requests name one that has ended, and fail. */
function requestOf(prng: Prng, leases: { count: number }): readonly [path: string, request: object] {
  const below = (end: number): number => nextInt(prng, 0, end);
  const lease = (): number => Math.max(0, leases.count - below(6));
  const put = (folder = below(10)) => putOf(`${folder}/${below(20)}`, `${below(1000)}`, below(3) === 0 ? lease() : 0);
  const dice = below(100);
  if (dice < 50) {
    return ["kv/put", put()];
  }
  if (dice < 70) {
    return ["kv/deleterange", dice < 67 ? { key: put().key } : prefixOf(`${below(10)}/1`)];
  }
  if (dice < 90) {
    const compare = [{ key: put().key, target: "VERSION", result: "GREATER", version: 0 }];
    const success = [{ request_put: put(0) }, { request_delete_range: prefixOf(`${2 + below(2)}/`) }, { request_put: put(1) }];
    return ["kv/txn", { compare, success, failure: [{ request_delete_range: { key: put(4).key } }, { request_put: put(5) }] }];
  }
  if (dice < 92) {
    const many = (shared: number) => Array.from({ length: 90 }, (_, at) => ({ request_put: putOf(`many/${at}/${below(4)}`, "", shared) }));
    return below(3) === 0 ? ["kv/deleterange", prefixOf("many/")] : ["kv/txn", { success: many(lease()) }];
  }
  return dice < 97 ? ["lease/grant", { ID: ++leases.count, TTL: below(2) ? 5 : 600 }] : ["lease/revoke", { ID: lease() }];
}

async function killLeader({ servers }: Store): Promise<void> {
  const leader = await servers.leader();
  await servers.kill(leader);
  await servers.leader();
  servers.restart(leader);
  await servers.leader();
}

/** Gives the line with the mirror's verdict. */
async function run(prng: Prng, source: Store, target: Store): Promise<string> {
  const words = ["make-mirror", target.servers.endpoints.join(), "--exact", `--endpoints=${source.servers.endpoints}`];
  let mirror = new Running(spawnProgram(SYNODCTL, words, {}));
  const says = (pattern: RegExp) => until(`${pattern}`, () => pattern.test(mirror.output) || /^try: /m.test(mirror.output) || null);
  const killMirror = async (): Promise<void> => {
    if ((await mirror.status("SIGKILL")) === null) {
      mirror = new Running(spawnProgram(SYNODCTL, words, {}));
    }
  };
  let isWriting = true;
  const leases = { count: 0 };
  const write = async (own: Prng): Promise<void> => {
    while (isWriting) {
      await source.servers.ask(nextInt(own, 0, 3), ...requestOf(own, leases)).catch(() => "a server is down, or a lease has ended");
      await pause(nextInt(own, 0, 80));
    }
  };
  const writers = Array.from({ length: WRITERS }, () => write(splitPrng(prng)));
  try {
    for (const fault of [killMirror, () => killLeader(source), killMirror, () => killLeader(target)]) {
      await says(/^Following/m);
      await pause(nextInt(prng, 0, 500));
      await fault();
    }
    await source.ask("lease/grant", { ID: -1, TTL: 5 });
    await source.put("expires", "v", -1);
    await until("an expiry", async () => ((await source.ask<{ kvs?: unknown }>("kv/range", { key: btoa("expires") })).kvs ? null : true));
    await source.fence();
    isWriting = false;
    await says(/^Identical/m);
    if (/^Identical/m.test(mirror.output)) {
      await assertIdentical(source, target);
      await source.kill();
      equal(await mirror.status(), 0, mirror.output);
    } else {
      equal(await mirror.status(), 1);
      match(mirror.output, FAIR_STOPS);
      const [ours, theirs] = [await source.history(), await target.history()];
      match(theirs.find((event, at) => event !== ours[at]) ?? "", /^1 /, `the first difference is a deletion: ${mirror.output}`);
    }
    return mirror.output.match(/^(Identical|Error).*/m)?.[0] ?? "";
  } finally {
    isWriting = false;
    await Promise.all([mirror.status("SIGKILL"), ...writers]);
  }
}

describe("each run ends identical or with a named stop, and one identical", { skip: LACKS_ETCD, concurrency: true }, () => {
  for (const kinds of DIRECTIONS) {
    test(kinds.join(" to "), async (t) => {
      let ending = "";
      for (let seed = SEED; !ending.startsWith("Identical"); seed++) {
        ok(seed < SEED + RUNS_MAX, "no run ended identical");
        await withStores(kinds, { source: { size: 3 }, target: { size: 3 } }, async (source, target) => {
          ending = await run(seedPrng(seed), source, target);
        });
        t.diagnostic(`seed ${seed}: ${ending}`);
      }
    });
  }
});
