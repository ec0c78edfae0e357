// Only in a full run.
/** STOP and START at the prompt of `npm start`, a second apart, with the default timeouts. Servers may be restarted at any time. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { nextInt, seedPrng } from "../../../src/base/prng.ts";
import { SEED } from "../../../src/base/testing/run-settings.ts";
import { shell, type } from "../../release/manual/reader.ts";
import { pause, until } from "../../support/wait.ts";

const SERVERS = [1, 2, 3, 4, 5];
const APART_MS = 1000;
const RANDOM_ORDERS = 20;
const STEPS = 10;

/** Numbers of servers: each is stopped if it runs, and started if not. Most steps leave few servers, but none leaves fewer than `fewest`. */
function drawOrder(seed: number, fewest: number): number[] {
  const prng = seedPrng(seed);
  const running = new Set(SERVERS);
  return Array.from({ length: STEPS }, () => {
    const stops = running.size > fewest && (running.size === SERVERS.length || nextInt(prng, 0, 4) > 0);
    const choices = SERVERS.filter((server) => running.has(server) === stops);
    const server = choices[nextInt(prng, 0, choices.length)] ?? 0;
    running[stops ? "delete" : "add"](server);
    return server;
  });
}

const DEFAULT = { env: {}, fewest: 2 };
const TO_THE_LAST = { env: { SYNOD_MIN_VOTERS: "1" }, fewest: 1 };
const RUNS = [
  { ...DEFAULT, order: [1, 2, 3, 1, 4] },
  { ...TO_THE_LAST, order: [1, 2, 3, 4, 1, 5] },
  ...Array.from({ length: RANDOM_ORDERS }, (_, at) => {
    const { env, fewest } = at % 2 === 0 ? DEFAULT : TO_THE_LAST;
    return { env, fewest, order: drawOrder(SEED * RANDOM_ORDERS + at, fewest) };
  }),
];

for (const { env, fewest, order } of RUNS) {
  test(`a PUT succeeds after each STOP down to ${fewest}, in the order ${order.join(" ")}`, async (t) => {
    const prompt = await (await shell(t, env)).up("npm start");
    const answerTo = async (line: string): Promise<string> => {
      const from = prompt.output.length;
      type(prompt, [line]);
      return until(`the answer to ${line}`, () => /^.+(?=\n)/.exec(prompt.output.slice(from))?.[0] ?? null);
    };
    const running = new Set(SERVERS);
    for (const server of order) {
      if (running.delete(server)) {
        equal(await answerTo(`STOP ${server}`), `server ${server} is stopped. START ${server} starts it again`);
        equal(await answerTo("PUT apple green"), "OK", prompt.output);
      } else {
        running.add(server);
        await answerTo(`START ${server}`);
      }
      await pause(APART_MS);
    }
  });
}
