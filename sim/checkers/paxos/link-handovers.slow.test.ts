// Only in a full run.
/** Four voters, of which the first has thin links. While another one pauses, every coordinator needs those links, so none is faster. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { runScenario } from "../../run.ts";
import { drawScenario } from "../../scenario/draw.ts";
import { drain } from "../../testing/drain.ts";

const SEED = 886_378;

for (const at of [15_000, 16_500, 17_919]) {
  test(`a probe counts no longer once a voter of its quorum pauses, at ${at} ms`, async () => {
    const drawn = drawScenario(SEED);
    equal(drawn.name, "thin and faulty");
    const { violation } = await runScenario(
      {
        ...drawn,
        ...{ servers: 4, spares: 0, durationMs: 25_000, core: [0, 1, 2, 3], left: [], policies: [["majority"]] },
        workload: { ...drawn.workload, clients: 13, keys: 1 },
        slowness: [{ kind: "thin", ms: 250, servers: [0], at: 3000 }],
        faults: [{ kind: "pause", at, forMs: 5000, server: 2 }],
      },
      { drain },
    );
    equal(violation, null, violation?.message);
  });
}
