/** Planted bugs for tests: scripts/plant.js is JavaScript, and stands outside the sources. */
import type * as simulator from "../simulator.ts";

/** The exports of scripts/plant.js. */
export type Planter = {
  readonly readBugs: () => readonly Bug[];
  readonly readHarmfulBugs: () => readonly Bug[];
  /** Sources that the bug changes, by path; throws if a function that it names is gone or differs. */
  readonly plant: (bug: Bug) => ReadonlyMap<string, string>;
  /** The path of the file that a bug's `test` names; throws if there is none. */
  readonly testFileOf: (test: string) => string;
  readonly typeErrors: (bugs: readonly Bug[]) => readonly string[];
  readonly plantedSimulator: <Module = typeof simulator>(name: string | null, entry?: string) => Promise<Module>;
};
/** `breaks`: an invariant, or in words what else. `test`: what hunts it in place of the simulator. */
export type Bug = { readonly name: string; readonly file: string; readonly breaks: string; readonly test: string | null };

/** The root of the checkout. */
export const REPOSITORY = new URL("../../", import.meta.url);

/** Imports scripts/plant.js. */
export async function loadPlanter(): Promise<Planter> {
  return (await import(new URL("scripts/plant.js", REPOSITORY).href)) as Planter;
}

/** The simulator of a copy of the program with that bug; null: with none. */
export async function plantedSimulator(name: string | null): Promise<typeof simulator> {
  return (await loadPlanter()).plantedSimulator(name);
}
