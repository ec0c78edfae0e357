/**
 * Rounds of damaged files: copies of the data directories and the backup of a cluster, harmed, and opened by `synod server`, `recover` and
 * `backup --verify`. Each must work, or end in time with a sentence that says why and an exit status for it.
 */
import assert from "node:assert/strict";
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { nextChance, nextInt, type Prng } from "../../../src/base/prng.ts";
import type { Cluster } from "../../support/cluster.ts";
import { copyDirectory } from "../../support/copy-directory.ts";
import { synod } from "../../support/processes.ts";
import type { Settings } from "../../support/server-process.ts";
import { pause, until } from "../../support/wait.ts";
import { harmDirectory, harmFile } from "./harm.ts";
import { type Command, problemWith } from "./opening.ts";
import { inLanes, type RoundOptions, type Seen } from "./round.ts";
import type { Watched } from "./watch.ts";

/** Small files, several of each kind. */
export const FILES_SETTINGS: Settings = { segment_bytes: 3 * 1024 * 1024, snapshot_every_slots: 50, keep_slots: 20 };
const WRITES = 200;
const HARMS_MAX = 3;
const RUNS_MS_MAX = 1000;

/** As a server or command ends that cannot use a directory: it is another's or cannot be locked, is refused, unreadable or damaged; a person must act. */
const STATUSES: ReadonlySet<number> = new Set([0, 1, 3, 6, 74, 78]);

export async function damagedFiles({ cluster }: Watched, options: RoundOptions): Promise<Seen> {
  const client = cluster.client();
  for (let i = 0; i < WRITES; i++) {
    await client.put(`key ${i % 50}`, `value ${i} `.repeat(20));
  }
  const backup = join(cluster.folder, "backup");
  const { status, stderr } = await synod(["backup", backup, "--endpoints", cluster.endpoints.join()]);
  assert.equal(status, 0, stderr);
  await Promise.all(cluster.servers.map((server) => server.kill()));
  let worked = 0;
  const problems = await inLanes(
    options,
    async (prng, lane) => {
      const scratch = mkdtempSync(join(cluster.folder, "harmed-"));
      const { harms, command } = prepare(prng, { cluster, lane, backup, scratch });
      options.journal.note(command.args[0] ?? "", { what: harms, pieces: [] });
      const problem = await problemWith(command);
      if (problem !== null) {
        return `${harms}; ${problem}`; // the files stay
      }
      rmSync(scratch, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
      worked++;
      return null;
    },
    cluster.servers.length,
  );
  return { answered: worked, writes: WRITES, grownMib: 0, problems };
}

type Scene = {
  readonly cluster: Cluster;
  /** Also the server whose addresses are free for this lane. */
  readonly lane: number;
  readonly backup: string;
  readonly scratch: string;
};

/** Harms copies of the files, and says which command is to open them. */
function prepare(prng: Prng, { cluster, lane, backup, scratch }: Scene): { readonly harms: string; readonly command: Command } {
  const draw = nextInt(prng, 0, 6);
  const own = cluster.server(lane);
  if (draw === 0) {
    const file = join(scratch, "backup");
    copyFileSync(backup, file);
    return { harms: `backup ${harmFile(prng, file)}`, command: { args: ["backup", file, "--verify"], statuses: STATUSES } };
  }
  const directory = copyAt(own.dataDir, join(scratch, "data"));
  const others = cluster.others(lane).map(({ dataDir }) => dataDir);
  const harms = Array.from({ length: nextInt(prng, 1, HARMS_MAX + 1) }, () => harmDirectory(prng, directory, others)).join("; ");
  if (draw < 3) {
    const more = nextChance(prng, 0.5) ? [] : others.map((other, i) => copyAt(other, join(scratch, `other-${i}`)));
    const args = ["recover", "--from", directory, ...more, "--to", join(scratch, "made"), "--address", own.paxosAddress, "--yes"];
    return { harms, command: { args, statuses: STATUSES } };
  }
  const runsMs = nextInt(prng, 0, RUNS_MS_MAX);
  const admin = cluster.adminOf(lane);
  const meanwhile: Command["meanwhile"] = async (isRunning, stop) => {
    const answers = () => admin.status({ timeoutMs: 1000 }).then(() => true);
    await until("the server to answer or end", async () => (!isRunning() || (await answers()) ? true : null));
    await pause(runsMs);
    stop();
  };
  return { harms, command: { args: ["server", own.argument({ data_dir: directory })], statuses: STATUSES, meanwhile } };
}

/** Commands lock what they read, so that each needs copies of its own. */
function copyAt(from: string, to: string): string {
  copyDirectory(from, to);
  return to;
}
