/**
 * The last release's real state machine beside the present one. They run in one cluster during an upgrade, so at that release's level a
 * random log must give both the same replies, events, hashes and snapshots. Now and then one goes on from the other's snapshot.
 */
import { equal, fail } from "node:assert/strict";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { build } from "esbuild";
import { nextChance, seedPrng } from "../../../src/base/prng.ts";
import { sized } from "../../../src/base/testing/run-settings.ts";
import type { KvStore } from "../../../src/core/kv/kv-store.ts";
import { Store } from "../../../src/core/kv/store.ts";
import { chunksOf, restoreWith } from "../../../src/core/kv/testing/kit.ts";
import { applyAtOnce, chunkLine, equalLines } from "../../../src/core/kv/testing/log/lines.ts";
import { type LogOptions, RandomLog, runLogs } from "../../../src/core/kv/testing/log/random-log.ts";
import { buildOf, LAST_RELEASE } from "../../support/release.ts";

type Release = { readonly Store: typeof Store; readonly LEVEL_MAX: number };

/** Compiles the state machine from the sources that lie beside a built program. */
async function loadRelease(program: string): Promise<Release> {
  const contents = 'export { Store } from "./src/core/kv/store.ts"; export { LEVEL_MAX } from "./src/base/levels.ts";';
  const stdin = { contents, resolveDir: join(dirname(program), "..") };
  const { outputFiles } = await build({ stdin, bundle: true, format: "esm", platform: "node", write: false });
  return import(`data:text/javascript;base64,${Buffer.from(outputFiles[0]?.contents ?? []).toString("base64")}`);
}

function runLog(release: Release, options: LogOptions): void {
  const log = new RandomLog(options);
  const prng = seedPrng(-options.seed);
  let old: KvStore = release.Store.empty(log.limits);
  let present: KvStore = Store.empty(log.limits);
  for (const batch of log.batches(() => present)) {
    const where = `slot ${batch.slot}`;
    const [expected, actual] = [applyAtOnce(old, batch), applyAtOnce(present, batch)];
    equalLines(actual.replies.lines, expected.replies.lines, `${where}: the replies`);
    equalLines(actual.events, expected.events, `${where}: the events`);
    equal(present.stateHash(), old.stateHash(), `${where}: the hash`);
    if (nextChance(prng, options.size > 1000 ? 0.02 : 0.06)) {
      const [ofOld, ofPresent] = [chunksOf(old.openReadView()), chunksOf(present.openReadView())];
      equalLines(ofPresent.map(chunkLine), ofOld.map(chunkLine), `${where}: the snapshot`);
      if (nextChance(prng, 0.5)) {
        old = restoreWith(release.Store.restore(log.limits), ofPresent);
      } else {
        present = restoreWith(Store.restore(log.limits), ofOld);
      }
    }
    present.maintain(100, 0);
  }
}

const { program, lack } = await buildOf(LAST_RELEASE);

test("the last release's store and the present one agree on random logs", { skip: lack }, async () => {
  const release = await loadRelease(program ?? fail());
  const counts = sized({ short: { small: 6, medium: 1, large: 1 }, full: { small: 100, medium: 20, large: 4 } });
  runLogs(release.LEVEL_MAX, counts, (options) => runLog(release, options));
});
