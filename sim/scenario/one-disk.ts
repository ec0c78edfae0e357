/** A cluster with the default quorum shrinks amid faults, and loses one disk at any moment. It must lose nothing, and serve on. */
import { nextInt, type Prng } from "../../src/base/prng.ts";
import { LIMITS } from "../../src/core/server/terms/config.ts";
import type { Fault } from "./faults.ts";
import { only } from "./policies.ts";
import { pick, range, shuffled } from "./random.ts";
import type { Scenario } from "./scenario.ts";

/** `swarm` has at least three servers, and only faults that lose no disk. */
export function loseOneDisk(prng: Prng, swarm: Scenario): Scenario {
  const { servers, settings } = swarm;
  const removeAfterMs = 2 * settings.grantMs;
  const apartMs = 2 * removeAfterMs;
  const durationMs = Math.max(swarm.durationMs, (servers + 1) * apartMs);
  // Servers go down in turn and stay down, so that the voters shrink as far as they may. The last one is the likeliest to hold a lone write.
  const order = shuffled(prng, range(servers));
  const victim = pick(prng, [order[servers - 1] ?? 0, nextInt(prng, 0, servers)]);
  const deaths = order.slice(0, pick(prng, [servers - 1, nextInt(prng, 0, servers)])).map((server, turn): Fault => {
    return { kind: pick(prng, ["kill", "stop"]), at: (turn + 1) * apartMs, forMs: durationMs, server };
  });
  const at = nextInt(prng, 1, durationMs);
  const loss: readonly Fault[] = [
    { kind: "wipe", at: at - 1, forMs: 0, server: victim },
    { kind: "kill", at, forMs: pick(prng, [0, apartMs, durationMs]), server: victim },
  ];
  return {
    ...swarm,
    name: "one disk is lost",
    durationMs,
    settings: { ...settings, removeAfterMs, minVoters: LIMITS.minVoters.default },
    faults: [...swarm.faults, ...deaths, ...loss].sort((a, b) => a.at - b.at),
    core: range(servers),
    left: [],
    policies: only("shrinking"),
    mustBearLoss: true,
  };
}
