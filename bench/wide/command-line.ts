/** Runs the commands of a store as whole processes, and charges their CPU time to the row. */
import assert from "node:assert/strict";
import { buffer } from "node:stream/consumers";
import { ending, spawnProgram } from "../../test/support/processes.ts";
import { toolOf } from "../../test/support/snapshots.ts";
import { cpuMicros } from "../../test/support/usage.ts";
import type { Place } from "./row.ts";

/** Node cannot tell what a child has used, and /proc counts that in ticks of 10 ms. Bash counts in milliseconds. */
const TIMED = ["-c", 'TIMEFORMAT="%3U %3S"; time "$@"', "bash"];
const OFFLINE = /^(snapshot (status|restore)|hashkv) /;

/** `synod`, or else `etcdctl` or `etcdutl`, with these words. */
function commandOf({ system, address }: Place, words: readonly string[]): readonly string[] {
  const program = system.options.program ?? [];
  const isOffline = OFFLINE.test(words.join(" "));
  const tool = system.kind === "Synod" ? program.slice(0, -1) : ["env", toolOf(program[0] ?? "", isOffline ? "etcdutl" : "etcdctl")];
  return [...tool, ...words, ...(isOffline ? [] : [`--endpoints=${address}`, "--command-timeout=5m"])];
}

const optionsOf = ({ env, servers }: Place) => ({ env: { ...env, LC_ALL: "C.UTF-8" }, cwd: servers.cluster.folder });

/** Runs a command to its end, in the cluster's folder, and returns its output. */
export async function runCommand(place: Place, words: readonly string[], input: string | Uint8Array = ""): Promise<Buffer> {
  const child = spawnProgram("bash", [...TIMED, ...commandOf(place, words)], optionsOf(place));
  child.stdin.on("error", () => undefined).end(input); // it may end without reading
  const [output, errors, { status }] = await Promise.all([buffer(child.stdout), buffer(child.stderr), ending(child)]);
  assert.equal(status, 0, `${words.join(" ")} failed: ${errors}`);
  const [, user, system] = /([\d.]+) ([\d.]+)\n$/.exec(errors.toString()) ?? [];
  place.charge((Number(user) + Number(system)) * 1e6);
  return output;
}

/** Runs a command that does not end by itself, until `untilDone` resolves. That gets the command's output. */
export async function runUntil(
  place: Place,
  words: readonly string[],
  untilDone: (output: AsyncIterable<Buffer>) => Promise<void>,
): Promise<void> {
  const [program = "", ...rest] = commandOf(place, words);
  const child = spawnProgram(program, rest, optionsOf(place));
  const errors = buffer(child.stderr);
  const ended = ending(child);
  const endedEarly = ended.then(async () => assert.fail(`${words.join(" ")} ended: ${await errors}`));
  try {
    await Promise.race([untilDone(child.stdout.iterator({ destroyOnReturn: false })), endedEarly]);
    place.charge(cpuMicros(child.pid ?? 0));
  } finally {
    child.kill();
    await ended;
  }
}
