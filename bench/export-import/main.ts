/** `npm run bench -- transfer`: the commands that move much data, as whole processes and beside etcdctl. Each runs once. Needs Linux. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { closeSync, existsSync, openSync, readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { bytes, connect } from "../../src/client/index.js";
import { statOf } from "../../src/terminal/family.js";
import { batchesOf } from "../../src/tools/keys/changes.js";
import { etcdToCompare } from "../../test/support/etcd.js";
import { flagsOf } from "../../test/support/flags.js";
import { MACHINE_TEXT, tableOf, writeResult } from "../../test/support/page.js";
import { SYNOD, SYNODCTL } from "../../test/support/processes.js";
import { type Servers, withServers } from "../../test/support/stores.js";
import { pause } from "../../test/support/wait.js";
import { empty } from "../common/systems.js";
import { numberText } from "../common/text.js";

const VALUE_BYTES = 100_000;
const POLL_MS = 25;
const SMALL_HEAP = "--max-old-space-size=128";
const textOf = (length: number): Buffer => Buffer.from(randomBytes(length / 2).toString("hex"));
/** The values of 10 MB. */
const KINDS: Readonly<Record<string, () => readonly Buffer[]>> = {
  text: () => Array.from({ length: 100 }, () => textOf(VALUE_BYTES)),
  bytes: () => Array.from({ length: 100 }, () => randomBytes(VALUE_BYTES)),
  mixed: () => Array.from({ length: 300 }, (_, at) => textOf(at < 200 ? 10 : VALUE_BYTES)),
};

type Cost = { readonly seconds: number; readonly cpuSeconds: number; readonly peakMegabytes: number };
/** `isDone` is for a command that does not end by itself. */
type Run = {
  readonly words: readonly string[];
  readonly stdout?: string;
  readonly input?: string;
  readonly isDone?: () => Promise<boolean>;
};

const options = { megabytes: { type: "string", default: "20,200" }, write: { type: "boolean" } } as const;
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- transfer [--megabytes 20,200] [--write]");
const etcdctl = join(dirname(etcdToCompare()?.program ?? ""), "etcdctl");

/** Of the children that have ended, which Linux counts in ticks of 10 ms. */
function childSeconds(): number {
  const fields = statOf(process.pid);
  return (Number(fields[13]) + Number(fields[14])) / 100;
}

/** The cost of a run, or the first line of its error. */
async function measure(
  [program = "", ...first]: readonly string[],
  { words, stdout = "/dev/null", input, isDone }: Run,
): Promise<Cost | string> {
  const [fromMs, cpuBefore, output] = [performance.now(), childSeconds(), openSync(stdout, "w")];
  const child = spawn(program, [...first, ...words, "--command-timeout=5m"], { stdio: ["pipe", output, "pipe"] });
  closeSync(output);
  child.stdin?.end(input);
  const [exited, errors] = [once(child, "exit"), child.stderr?.toArray()];
  let peakMegabytes = 0;
  while (child.exitCode === null && child.signalCode === null) {
    peakMegabytes = Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, "utf8"))?.[1]) / 1000 || peakMegabytes;
    if (await isDone?.()) {
      child.kill();
    }
    await Promise.race([exited, pause(POLL_MS)]);
  }
  const cost = { seconds: (performance.now() - fromMs) / 1000, cpuSeconds: childSeconds() - cpuBefore, peakMegabytes };
  return child.killed || child.exitCode === 0 ? cost : (/.*error.*/i.exec(`${await errors}`)?.[0] ?? "failed");
}

function cellsOf(cost: Cost | string): readonly string[] {
  return typeof cost === "string" ? [cost, "", ""] : [cost.seconds, cost.cpuSeconds, cost.peakMegabytes].map(numberText);
}

/** Gives the number of keys. */
async function fill(servers: Servers, valuesOf: () => readonly Buffer[], megabytes: number): Promise<number> {
  await using db = connect(servers.endpoints, { timeoutMs: 60_000 });
  let keys = 0;
  for (let filled = 0; filled < megabytes; filled += 10) {
    for (const batch of batchesOf(valuesOf(), ({ length }) => length)) {
      await Promise.all(batch.map((value) => db.as(bytes).put(`app/${String(keys++).padStart(7, "0")}`, value)));
    }
  }
  return keys;
}

async function* rowsOf(source: Servers, target: Servers, keys: number): AsyncGenerator<readonly string[]> {
  await using copy = connect(target.endpoints, { timeoutMs: 60_000 });
  const isDone = async (): Promise<boolean> => (await copy.count()) === keys;
  const [from, file] = [`--endpoints=${source.endpoints}`, join(source.cluster.folder, "file")];
  const ours = [process.execPath, SYNODCTL];
  const shared: Readonly<Record<string, Run>> = {
    "get --prefix": { words: ["get", "app/", "--prefix", from] },
    "snapshot save": { words: ["snapshot", "save", file, from] },
    "make-mirror": { words: ["make-mirror", target.endpoint(0), from], isDone },
  };
  for (const [name, run] of Object.entries(shared)) {
    const cells = [];
    for (const program of [ours, [etcdctl]]) {
      cells.push(...cellsOf(existsSync(program[0] ?? "") ? await measure(program, run) : ""));
      rmSync(file, { force: true });
      await empty(target);
      await copy.put("a revision to compact", "").then(() => copy.delete("a revision to compact"));
    }
    yield [name, ...cells];
  }
  const alone = (name: string, cost: Cost | string): readonly string[] => [name, ...cellsOf(cost), ...cellsOf("")];
  const small = [process.execPath, SMALL_HEAP, SYNODCTL];
  yield alone("export, 128 MiB of heap", await measure(small, { words: ["export", "app/", from], stdout: file }));
  const imported = await measure(ours, { words: ["import", "app/", file, `--endpoints=${target.endpoints}`] });
  assert.ok(typeof imported === "string" || (await isDone()));
  yield alone("import", imported);
  yield alone("import of one key, 128 MiB of heap", await measure(small, { words: ["import", "app/", from], input: '{"one": "1"}' }));
}

const rows: Array<readonly string[]> = [];
const setUp = { program: [SYNOD, "server"] };
for (const [kind, valuesOf] of Object.entries(KINDS)) {
  for (const megabytes of flags.megabytes.split(",")) {
    await withServers("Synod", setUp, (source) =>
      withServers("Synod", setUp, async (target) => {
        for await (const row of rowsOf(source, target, await fill(source, valuesOf, Number(megabytes)))) {
          rows.push(row.toSpliced(1, 0, kind, megabytes));
          console.error(rows.at(-1)?.join("  "));
        }
      }),
    );
  }
}
const heads = ["command", "values", "MB", "s", "CPU s", "peak MB", "etcdctl: s", "CPU s", "peak MB"];
const text = `# Commands that move much data
\`npm run bench -- transfer\` runs each command once, between two single servers of Synod. Values have 100 kB; in "mixed",
200 of 10 bytes come before each 100 of those. etcdctl has the version ${etcdToCompare()?.version}.
${MACHINE_TEXT}

${tableOf(
  heads,
  rows.sort(([a = ""], [b = ""]) => a.localeCompare(b)),
)}`;
console.log(text);
if (flags.write) {
  writeResult("transfer.md", text);
}
