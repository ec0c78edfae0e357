// Only in a full run.
/** A file with quotas changes nothing until the upgrade is finished, and one without them works all along. */
import { equal, match } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { releaseOf, run, succeeds, withRelease } from "./mixed-cluster.ts";

const release = await releaseOf("bc4b4688");
const PLAIN = "roles:\nusers:\n  ada: []\n";
const WITH_QUOTA = "quotas:\n  t/: 1MiB\nroles:\nusers:\n  ada: []\n  bob: []\n";

test("auth import refuses quotas below their level, and names the step", { skip: release.skip }, () =>
  withRelease(release, { size: 1 }, async ({ cluster, start }) => {
    const file = join(cluster.folder, "access.yaml");
    const importing = (text: string) => {
      writeFileSync(file, text);
      return run(cluster, "auth", "import", file, "--prune");
    };
    const isRefused = async (exported: string): Promise<void> => {
      await succeeds(importing(PLAIN));
      const { status, stderr } = await importing(WITH_QUOTA);
      equal(status, 1);
      match(stderr, /^Error: .*synod upgrade finish/s);
      equal(await succeeds(run(cluster, "auth", "export")), exported);
    };
    await isRefused(PLAIN);
    await cluster.server(0).stop();
    start(0, "new");
    await cluster.awaitCoordinator();
    await isRefused(`quotas:\n${PLAIN}`);
    await succeeds(run(cluster, "upgrade", "finish"));
    await succeeds(importing(WITH_QUOTA));
    equal(await succeeds(run(cluster, "auth", "export")), WITH_QUOTA);
  }),
);
