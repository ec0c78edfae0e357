// Only in a full run.
/**
 * One server holds another log than the majority, and anything may happen meanwhile: elections, crashes, cuts, writes. The invariants hold in
 * the majority's log, no assertion ends a server, and once all reach each other that one is in quarantine, and it alone.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nextInt, type Prng, seedPrng } from "../../base/prng.ts";
import { runTranscript } from "../testing/transcript.ts";

const DIALOGUES = 150;
const COMMANDS = 30;

function lastOf(names: readonly string[]): string {
  return names.at(-1) ?? "";
}

/** A cluster of `names`, of which the last has decided other values. */
function disks(prng: Prng, names: readonly string[]): string[] {
  const others = names.slice(0, -1).join(" ");
  const decided = nextInt(prng, 1, 5);
  const accepted = Array.from({ length: decided }, (_, i) => `accepted ${others} slot=${i + 1} ballot=1.1 "x=${i}"`);
  const values = Array.from({ length: nextInt(prng, 1, 5) }, (_, i) => `"y=${i}"`).join(" ");
  return [`cluster ${names.join(" ")}`, ...accepted, `decided ${others} slot=${decided}`, `other-log ${lastOf(names)} ${values}`];
}

/** Random events for the servers; in the end all run, and reach each other for long enough. */
function events(prng: Prng, names: readonly string[]): string[] {
  const down = new Set<string>();
  const made = Array.from({ length: COMMANDS }, (_, i) => {
    const name = names[nextInt(prng, 0, names.length)] ?? "";
    const isDown = down.delete(name);
    const commands = isDown
      ? [`restart ${name}`]
      : [`crash ${name}`, `elect ${name}`, `propose ${name} "v=${i}"`, `read ${name}`, `cut ${name}`, "heal", "tick 30ms", "tick 900ms"];
    const command = commands[nextInt(prng, 0, commands.length)] ?? "heal";
    if (command.startsWith("crash")) {
      down.add(name);
    }
    return command;
  });
  return [...made, "heal", ...[...down].map((name) => `restart ${name}`), "tick 5s", "members"];
}

test("in every schedule, only the server whose log differs from the majority's ends in quarantine", () => {
  for (let seed = 1; seed <= DIALOGUES; seed++) {
    const prng = seedPrng(seed);
    const names = Array.from({ length: nextInt(prng, 3, 6) }, (_, i) => `n${i + 1}`);
    const commands = [...disks(prng, names), ...events(prng, names)];
    const lines = runTranscript(commands);
    const wrong = lines
      .slice(lines.findLastIndex((line) => line.startsWith("n1: configuration")))
      .filter((line) => !/^n\d: config/.test(line));
    assert.match(
      wrong.join("\n"),
      new RegExp(`^${lastOf(names)}: This server's log .* than the majority's.*$`),
      `seed ${seed}:\n${commands.join("\n")}`,
    );
  }
});
