/**
 * Searches the real `step` for schedules that do harm (docs/internals/simulator.md). It keeps a short schedule for each situation that it
 * has met, and extends those of the rarest. A seed counts schedules and never time, so it repeats on every machine.
 */
import { nextChance, nextInt, type Prng, seedPrng } from "../../src/base/prng.ts";
import { Violation } from "../observer.ts";
import type { PolicyMode } from "../scenario/policies.ts";
import { pick, range } from "../scenario/random.ts";
import { savepoint } from "./savepoint.ts";
import { Schedule } from "./schedule.ts";
import { situationsOf } from "./situations.ts";
import { type Setup, Terms, THEMES } from "./terms.ts";

export type SearchOptions = { readonly seed: number; readonly servers?: number | null; readonly policy?: PolicyMode | null };
export type Harm = { readonly kind: string; readonly message: string };
/** `commands` and `dialogue` are the two halves of a transcript. */
export type Played = { readonly harm: Harm | null; readonly commands: readonly string[]; readonly dialogue: readonly string[] };
/** `served`: the schedules that ended with a healing after which service was due. */
export type Outcome = Setup & { schedules: number; situations: number; served: number; failure: Played | null };

/** A seed tries this many schedules, divided by its servers. */
const EFFORT = 9600;
const EXTENSIONS = 16;
const COMMANDS_MAX = 300;

type Kept = { commands: readonly string[]; visits: number; readonly weight: number };

export function search(options: SearchOptions, inspect?: (schedule: Schedule) => void): Outcome {
  const prng = seedPrng(options.seed);
  const setup = drawSetup(prng, options);
  const outcome: Outcome = { ...setup, schedules: 0, situations: 0, served: 0, failure: null };
  const kept = new Map<number, Kept>();
  while (outcome.failure === null && outcome.schedules < EFFORT / setup.servers) {
    const schedule = new Schedule();
    const terms = new Terms(schedule, setup, prng);
    const harm = quietHarmOf(schedule, () => {
      kept.size === 0 || nextChance(prng, 0.1) ? terms.begin() : schedule.run(...rarest(kept));
      const rewind = savepoint(schedule);
      for (const _ of range(EXTENSIONS)) {
        outcome.schedules++;
        for (let left = nextInt(prng, 1, 4); left > 0; left--) {
          terms.term();
          keep(kept, schedule);
        }
        if (nextChance(prng, 0.05)) {
          terms.heal();
        }
        outcome.served += Number(schedule.hasServed);
        inspect?.(schedule);
        rewind();
      }
    });
    outcome.situations = kept.size;
    outcome.failure = harm && play(shrink(schedule.commands, harm));
  }
  return outcome;
}

/** Runs a transcript, up to its harm if it does any. */
export function play(commands: readonly string[]): Played {
  const schedule = new Schedule();
  return { harm: harmOf(() => schedule.run(...commands)), commands, dialogue: schedule.cluster.lines };
}

/** Every third seed changes the voters among two under `shrinking`, where successive quorums overlap the least. */
function drawSetup(prng: Prng, options: SearchOptions): Setup {
  const isSmallest = options.seed % 3 === 0;
  const servers = isSmallest ? 2 : pick(prng, [2, 3, 3, 3, 3, 4, 5]);
  const policy = isSmallest ? "shrinking" : pick<PolicyMode>(prng, ["shrinking", "shrinking", "majority", "mixed"]);
  const themes = THEMES.filter((theme) => nextChance(prng, isSmallest ? (theme === "changes" ? 1 : 0.15) : 0.4));
  const minVoters = isSmallest ? 1 : pick(prng, [1, 3]);
  return { servers: options.servers ?? servers, policy: options.policy ?? policy, minVoters, themes };
}

function keep(kept: Map<number, Kept>, schedule: Schedule): void {
  const commands = [...schedule.commands];
  for (const [situation, weight] of commands.length < COMMANDS_MAX ? situationsOf(schedule) : []) {
    const known = kept.get(situation) ?? { commands, visits: 0, weight };
    known.commands = commands.length <= known.commands.length ? commands : known.commands;
    known.visits++;
    kept.set(situation, known);
  }
}

/** The schedule of the least visited situation. */
function rarest(kept: ReadonlyMap<number, Kept>): readonly string[] {
  const rare = [...kept.values()].reduce((a, b) => (a.visits / a.weight <= b.visits / b.weight ? a : b));
  rare.visits += EXTENSIONS;
  return rare.commands;
}

/** Leaves out runs of commands, and then single ones, as long as the same harm is done. */
function shrink(failing: readonly string[], { kind }: Harm): readonly string[] {
  let commands = failing;
  for (const size of [16, 8, 4, 3, 2, 1, 3, 2, 1, 1]) {
    for (let at = commands.length - size; at > 0; at--) {
      const schedule = new Schedule();
      if (quietHarmOf(schedule, () => schedule.run(...commands.toSpliced(at, size)))?.kind === kind) {
        commands = schedule.commands;
      }
    }
  }
  return commands;
}

function quietHarmOf({ cluster }: Schedule, run: () => void): Harm | null {
  return harmOf(() => cluster.quietly(run));
}

/** Each assertion is a kind of its own, so that a shrunk schedule does not end in another one. */
function harmOf(run: () => void): Harm | null {
  try {
    run();
    return null;
  } catch (error) {
    return error instanceof Violation ? { kind: error.invariant, message: error.message } : { kind: String(error), message: String(error) };
  }
}
