/**
 * Thousands of writes through servers that misbehave in every way that HTTP/2 has, while callers abort and close. The
 * client's outcome for each write is compared with what the servers did: none applied twice, none acknowledged and lost,
 * none disowned and applied. TEST_SEED=n draws another order.
 */
import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { nextChance, nextInt, seedPrng } from "../../base/prng.ts";
import { SEED, SLOW } from "../../base/testing/run-settings.ts";
import { StoreError } from "../error.ts";
import { FakeSessions } from "../testing/fake-server.ts";
import { Putter } from "../testing/putter.ts";
import { LATE_MS, startUnrulyServer, type UnrulyWorld } from "../testing/unruly-server.ts";

const WRITES = 2000;
const CALLERS = 40;

for (const exactlyOnce of [true, false]) {
  test(
    `the reported outcome of each write is true, ${exactlyOnce ? "in a session" : "without one"} (TEST_SEED=${SEED})`,
    SLOW,
    async (context) => {
      const prng = seedPrng(SEED);
      const world: UnrulyWorld = { prng, sessions: new FakeSessions(), applied: new Map() };
      const servers = await Promise.all([1, 2, 3].map(() => startUnrulyServer(world)));
      const store = new Putter(
        servers.map(({ endpoint }) => endpoint),
        { exactlyOnce, timeoutMs: 400 },
      );
      context.after(() => {
        store.close();
        servers.map(({ cut }) => cut());
      });
      const said = new Map<string, string>();
      const write = async (key: string): Promise<void> => {
        const controller = new AbortController();
        const timer = nextChance(prng, 0.05) ? setTimeout(() => controller.abort(), nextInt(prng, 0, 10)) : undefined;
        const outcome = await store.put(key, "1", { signal: controller.signal }).then(
          () => "applied",
          (error: unknown) =>
            error instanceof StoreError ? error.outcome : error === controller.signal.reason ? "unknown" : String(error),
        );
        clearTimeout(timer);
        said.set(key, outcome);
        if (nextChance(prng, 0.005)) {
          store.close();
        }
      };
      let next = 0;
      const call = async (): Promise<void> => {
        while (next < WRITES) {
          await write(`k${next++}`);
        }
      };
      await Promise.all(Array.from({ length: CALLERS }, call));
      await new Promise((resolve) => setTimeout(resolve, 2 * LATE_MS));
      const times = (key: string): number => world.applied.get(key) ?? 0;
      const lies = [...said].filter(([key, outcome]) =>
        outcome === "unknown" ? times(key) > 1 : times(key) !== (outcome === "applied" ? 1 : 0),
      );
      deepEqual(
        lies.map(([key, outcome]) => `${key}: ${outcome}, applied ${times(key)} times`),
        [],
      );
      const [applied = 0, unknown = 0, refused = 0] = ["applied", "unknown", "not-applied"].map(
        (outcome) => [...said.values()].filter((one) => one === outcome).length,
      );
      context.diagnostic(`${applied} applied, ${unknown} unknown, ${refused} not applied`);
      ok(applied + unknown + refused === WRITES && applied > WRITES / 10 && unknown > 0 && refused > 0, "each outcome was seen");
    },
  );
}
