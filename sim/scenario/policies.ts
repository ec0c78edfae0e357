/** Draws the servers' quorum policies: one for all, or one for each server and life. */
import { nextInt, type Prng } from "../../src/base/prng.ts";
import { pick, range } from "./random.ts";
import type { Policies, Policy, Scenario } from "./scenario.ts";

/** The values of --policy. mixed: the servers differ, and some change at a restart. */
export const POLICY_MODES = ["shrinking", "majority", "mixed"] as const;
/** One of POLICY_MODES. */
export type PolicyMode = (typeof POLICY_MODES)[number];

const POLICIES: readonly Policy[] = ["shrinking", "majority"];
const DRAWN: readonly PolicyMode[] = ["shrinking", "shrinking", "majority", "majority", "mixed"];
/** A drawn list names at most this many lives. */
const LIVES_MAX = 4;

/** The same policy for every life of every machine. */
export function only(policy: Policy): Policies {
  return [[policy]];
}

/** The policies of one machine, by life. */
export function policiesOf({ policies = [] }: Pick<Scenario, "policies">, machine: number): readonly Policy[] {
  return policies[machine] ?? policies.at(-1) ?? ["shrinking"];
}

/** The mode that `policies` belongs to. */
export function modeOf({ policies = [] }: Pick<Scenario, "policies">): PolicyMode {
  const [first = "shrinking", ...others] = policies.flat();
  return others.every((policy) => policy === first) ? first : "mixed";
}

/** A third of the mixed clusters are upgrades: whatever each server begins with, all end with `majority`. */
export function drawPolicies(prng: Prng, machines: number, mode: PolicyMode = pick(prng, DRAWN)): Policies {
  if (mode !== "mixed") {
    return only(mode);
  }
  const last: readonly Policy[] = pick(prng, [[], [], ["majority"]]);
  return range(machines).map(() => [...range(nextInt(prng, 1, LIVES_MAX)).map(() => pick(prng, POLICIES)), ...last]);
}
