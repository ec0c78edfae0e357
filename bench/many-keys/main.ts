/** `npm run bench -- keys [COUNT]`: commands on more keys than a Map holds. It needs GNU time, 10 GB of memory, and about half an hour. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Caller } from "../../src/client/calls/caller.ts";
import { Cluster } from "../../test/support/cluster.ts";
import { fillKeys, keyAt } from "../../test/support/fill-keys.ts";
import { runProgram, SYNOD } from "../../test/support/processes.ts";

const count = Number(process.argv[2] ?? 17_000_000);
const HOUR_MS = 3_600_000;
/** In this order. Those that hold their keys may refuse, as docs/reference/limits.md says. */
const LINES = [
  "ls k/",
  "tree",
  "du",
  "get k/ --prefix -w table",
  "diff --rev 1 -w json",
  "export",
  "import k/ new.json --prune --dry-run",
  "compare --save keys",
  "compare --file keys",
  "snapshot save snapshot",
  "snapshot status snapshot",
  "hashkv snapshot",
  "backup backup",
  "restore backup --to restored --address 127.0.0.1:1",
  "revert k/ --prefix --rev 1 --dry-run",
  "del k/ --prefix --prev-kv",
  "revert k/ --prefix --dry-run",
];

const cluster = await Cluster.create({ size: 1 });
try {
  cluster.start();
  await cluster.awaitCoordinator();
  await using caller = new Caller(cluster.endpoints, { timeoutMs: HOUR_MS });
  await fillKeys(caller, count, (at) => ({ key: Buffer.from(keyAt(at)), value: Buffer.from("v") }));
  writeFileSync(join(cluster.folder, "new.json"), '{"new": ""}');
  const env = { SYNOD_ENDPOINTS: cluster.endpoints.join(), ETCDCTL_COMMAND_TIMEOUT: "1h", SYNOD };
  for (const line of LINES) {
    const timed = `command time -qf 'status %x, %U s of CPU, %M KiB' "$SYNOD" ${line} >/dev/null`;
    const { stderr } = await runProgram("bash", ["-c", timed], { env, cwd: cluster.folder, withinMs: HOUR_MS });
    console.log(`${line}: ${stderr.match(/^(status|Error|FATAL).*/gm)?.join("; ") ?? stderr}`);
  }
} finally {
  await cluster.close();
}
