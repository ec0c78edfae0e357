/** Turns a scenario into a rolling upgrade: servers change their builds at restarts, and an operator tries to finish amid the faults. */
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import type { Fault } from "./faults.ts";
import { pick, range } from "./random.ts";
import { NEXT_LEVEL, type Scenario, THIS_LEVEL } from "./scenario.ts";

/** The builds change in this share of the time under faults. */
const ROLLING_SHARE = 0.6;
const FINISHES = 8;
/** The chance that no server is left behind, so that the upgrade can be finished after the healing. */
const WHOLE_CHANCE = 0.6;

/** Adds builds, the restarts that change them, and crashes in the moments of pinning. */
export function addUpgrade(prng: Prng, scenario: Scenario): Scenario {
  const { servers, spares, durationMs } = scenario;
  const isIntact = !scenario.faults.some(({ kind }) => kind === "wipe" || kind === "rot" || kind === "misdirect");
  const machines = range(servers + spares);
  const builds = machines.map(() => [
    ...range(nextInt(prng, 1, 4)).map(() => pick(prng, [THIS_LEVEL, THIS_LEVEL, NEXT_LEVEL])),
    NEXT_LEVEL,
  ]);
  const restarts = builds.flatMap((lives, server) =>
    lives.slice(1).map((): Fault => {
      const at = nextInt(prng, 0, Math.ceil(durationMs * ROLLING_SHARE));
      return { kind: pick(prng, ["stop", "kill"]), at, forMs: pick(prng, [20, 300]), server };
    }),
  );
  const finishesAt = range(FINISHES).map(() => nextInt(prng, 0, durationMs));
  const crashes = finishesAt
    .filter(() => nextChance(prng, 0.5))
    .map((at): Fault => {
      const plan = {
        boundary: pick(prng, ["create", "sync", "rename", "syncDirectory", null] as const),
        count: 1,
        after: nextChance(prng, 0.5),
      } as const;
      return { kind: "crashAt", at, forMs: 1000, server: pick(prng, machines), plan, power: nextChance(prng, 0.5), downMs: 20 };
    });
  return {
    ...scenario,
    name: scenario.name === "swarm" ? "rolling upgrade" : scenario.name,
    ...(nextChance(prng, WHOLE_CHANCE) && isIntact && { core: range(servers), left: [] }),
    faults: [...scenario.faults, ...restarts, ...crashes].sort((a, b) => a.at - b.at),
    // A server whose pin was interrupted may be rolled back once more.
    upgrade: { builds: builds.map((lives) => [...lives, ...pick(prng, [[], [THIS_LEVEL, NEXT_LEVEL]])]), finishesAt },
  };
}
