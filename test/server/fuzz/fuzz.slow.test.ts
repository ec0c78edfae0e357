// Only in a full run.
/** The fuzzer itself: a short round of each kind says something, gets answers, and finds nothing; what it would find is told. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { withCluster } from "../../support/cluster.ts";
import { KINDS, kindOf, Rounds } from "./rounds.ts";
import { Watch } from "./watch.ts";

const ROUND_MS = 4000;

test("a short round of each kind is clean", async (t) => {
  const rounds = new Rounds();
  t.after(() => rounds.close());
  for (const seed of KINDS.keys()) {
    const { kind, problems, answered } = await rounds.run(seed, ROUND_MS);
    assert.deepEqual(problems, [], `${kind}, seed ${seed}`);
    assert.ok(answered > 0, `${kind}: noise that gets no answer shows nothing`);
  }
  assert.equal(kindOf(KINDS.length), KINDS[0]);
});

test("a server that ended by itself is a problem", async () => {
  await withCluster({ size: 1 }, async (cluster) => {
    const watch = await Watch.begin(cluster);
    assert.deepEqual((await watch.look()).problems, []);
    cluster.server(0).signal("SIGKILL");
    await cluster.server(0).ended();
    cluster.server(0).mayEnd(false);
    assert.match((await watch.look()).problems.join(), /server 0 .* ended by itself: SIGKILL/);
    cluster.server(0).mayEnd(true);
  });
});
