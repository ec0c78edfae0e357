/** The Break it view, drawn from answers of `synod up`: marks, whiles without a write, buttons, and a script. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { commandsOf } from "./commands.ts";
import { added, gapsOf, NO_LATENCIES, SHOWN_PIECES } from "./latencies.ts";
import { choicesOf, presetsOf } from "./presets.ts";

const server = (number: number, changes: Partial<Parameters<typeof choicesOf>[0]> = {}) => ({
  number,
  process: "running",
  cutOff: false,
  slowDisk: false,
  ...changes,
});
const five = [1, 2, 3, 4, 5].map((number) => ({ server: server(number), coordinates: number === 4 }));

test("latencies go on where the last answer ended, and begin anew after a hole", () => {
  const one = added(NO_LATENCIES, { firstPiece: 100n, slowestUs: [1, 2] });
  deepEqual(added(one, { firstPiece: 102n, slowestUs: [3] }), { slowestUs: [1, 2, 3], end: 103 });
  deepEqual(added(one, { firstPiece: 110n, slowestUs: [3] }), { slowestUs: [3], end: 111 });
  equal(added(one, { firstPiece: 102n, slowestUs: new Array<number>(2000).fill(1) }).slowestUs.length, SHOWN_PIECES);
});

test("faults that share a while without a write are one gap; a few milliseconds are not a gap", () => {
  const cost = (gapFromMs: bigint, gapMs: number, isOpen = false) => ({ gapFromMs, gapMs, isOpen });
  deepEqual(gapsOf([cost(9000n, 3), cost(7000n, 900, true), cost(5000n, 120), cost(1300n, 3820), cost(1000n, 299.6)]), [
    { fromMs: 1000, endMs: 5120, isOpen: false },
    { fromMs: 7000, endMs: 7900, isOpen: true },
  ]);
});

test("each button does a fault or takes it back", () => {
  const labels = (changes: Partial<Parameters<typeof choicesOf>[0]>, others = [server(2)]): string =>
    choicesOf(server(1, changes), [server(1, changes), ...others])
      .map(({ label, isPossible }) => (isPossible ? label : `(${label})`))
      .join(" ");
  equal(labels({}), "Kill Pause Cut off Slow disk");
  equal(labels({ process: "ended" }), "Start (Pause) Cut off Slow disk");
  equal(labels({ process: "paused", cutOff: true, slowDisk: true }), "Kill Resume Reconnect Fix disk");
  equal(labels({}, [server(2, { process: "paused" })]), "(Kill) (Pause) Cut off Slow disk");
});

test("the buttons for all begin with the coordinator, and leave one server for the page", () => {
  deepEqual(
    presetsOf(five).map(({ label, servers }) => `${label}: ${servers.join()}`),
    ["Kill the coordinator: 4", "Split 3 | 2: 4,5", "Kill three: 4,5,1"],
  );
  const last = five.map((one, index) => (index < 4 ? { server: { ...one.server, process: "ended" }, coordinates: false } : one));
  for (const few of [last, [{ server: server(1), coordinates: true }]]) {
    deepEqual(
      presetsOf(few).filter(({ isPossible }) => isPossible),
      [],
    );
  }
});

test("a member that joined by hand counts, and no button hits it", () => {
  const six = [...five.map((one) => ({ ...one, coordinates: false })), { server: undefined, coordinates: true }];
  deepEqual(
    presetsOf(six).map(({ label, servers, isPossible }) => `${label}: ${isPossible ? servers.join() : "no"}`),
    ["Kill the coordinator: no", "Split 4 | 2: 1,2", "Kill four: 1,2,3,4"],
  );
});

test("the script makes a token, and has the commands in their order", () => {
  const costs = [
    { cause: "Cut off server 2", command: "curl two" },
    { cause: "Killed server 1", command: "curl one" },
  ];
  equal(commandsOf(costs, "TOKEN=$(make)"), "TOKEN=$(make)\n# Killed server 1\ncurl one\n# Cut off server 2\ncurl two\n");
});
