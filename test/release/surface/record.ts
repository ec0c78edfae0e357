/** The public surface as names with sets of values, and its form in surface.txt: one line `name: value | value` for each name. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../support/processes.js";

export const FOLDER = join(ROOT, "test/release/surface");
export const RECORD = join(FOLDER, "surface.txt");

/** One thing that a program may rely on, such as `["synod put", "--prev-kv"]`. */
export type Fact = readonly [name: string, value: string];

export function readRecord(): readonly Fact[] {
  const lines = readFileSync(RECORD, "utf8").matchAll(/^(.+?): (.+)$/gm);
  return [...lines].flatMap(([, name = "", values = ""]) => values.split(" | ").map((value): Fact => [name, value]));
}

/** Sorted, and each fact once. */
export function render(facts: readonly Fact[]): string {
  const byName = new Map<string, Set<string>>();
  for (const [name, value] of facts) {
    byName.set(name, (byName.get(name) ?? new Set<string>()).add(value));
  }
  return [...byName]
    .map(([name, values]) => `${name}: ${[...values].sort().join(" | ")}\n`)
    .sort()
    .join("");
}

/** The facts of `recorded` that `present` lacks. */
export function lost(recorded: readonly Fact[], present: readonly Fact[]): readonly Fact[] {
  const known = new Set(present.map((fact) => fact.join("\n")));
  return recorded.filter((fact) => !known.has(fact.join("\n")));
}
