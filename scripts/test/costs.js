/** test/costs.json: the seconds that each test process took, and its seconds of CPU time, in a short run and in a full one. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./jobs.js";

const PATH = join(ROOT, "test", "costs.json");
/** Shorter ones are not recorded. Like a new file, each counts as one core. */
const SECONDS_MIN = 2;

const costs = JSON.parse(readFileSync(PATH, "utf8"));
const keyOf = (name, isShort) => (isShort ? `${name} (short)` : name);

export function costOf(name, isShort) {
  const [seconds, cpuSeconds] = costs[keyOf(name, isShort)] ?? costs[keyOf(name, !isShort)] ?? [1, 1];
  return { seconds, cpuSeconds };
}

/** Replaces the costs of the processes that were measured, and forgets files that are gone. */
export function recordCosts(measured, isShort) {
  for (const [name, cost] of Object.entries(measured).filter(([, cost]) => cost.every(Number.isFinite))) {
    costs[keyOf(name, isShort)] = cost.map((value) => Math.round(10 * value) / 10);
  }
  const isGone = (key) => /^\S+\.ts/.test(key) && !existsSync(join(ROOT, key.split(" ")[0]));
  const lines = Object.entries(costs)
    .filter(([key, [seconds]]) => seconds >= SECONDS_MIN && !isGone(key))
    .map(([key, cost]) => `  "${key}": [${cost.join(", ")}]`);
  writeFileSync(PATH, `{\n${lines.sort().join(",\n")}\n}\n`);
}
