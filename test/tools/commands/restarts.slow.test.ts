// Only in a full run.
/** STOP and START at the prompt of `npm start`, a second apart, with the default timeouts. Servers may be restarted at any time. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { nextInt, seedPrng } from "../../../src/base/prng.js";
import { SEED } from "../../../src/base/testing/run-settings.js";
import { shell, type } from "../../release/manual/reader.js";
import { pause, until } from "../../support/wait.js";

const SERVERS = [1, 2, 3, 4, 5];
const APART_MS = 1000;
const RANDOM_ORDERS = 20;
const STEPS = 10;

/** Numbers of servers: each is stopped if it runs, and started if not. Most steps leave few servers, but none leaves none. */
function drawOrder(seed: number): number[] {
  const prng = seedPrng(seed);
  const running = new Set(SERVERS);
  return Array.from({ length: STEPS }, () => {
    const stops = running.size > 1 && (running.size === SERVERS.length || nextInt(prng, 0, 4) > 0);
    const choices = SERVERS.filter((server) => running.has(server) === stops);
    const server = choices[nextInt(prng, 0, choices.length)] ?? 0;
    running[stops ? "delete" : "add"](server);
    return server;
  });
}

const ORDERS = [[1, 2, 3, 4, 1, 5], ...Array.from({ length: RANDOM_ORDERS }, (_, at) => drawOrder(SEED * RANDOM_ORDERS + at))];

for (const order of ORDERS) {
  test(`a PUT succeeds after each STOP, in the order ${order.join(" ")}`, async (t) => {
    const prompt = await (await shell(t, {})).up("npm start");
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
