/** Seeded schedules of crashes, cuts and waits, for a lone founder whose `join` names another cluster, or empty servers. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { nextU32, seedPrng } from "../../base/prng.ts";
import { Runner } from "../testing/transcript.ts";

const SETTINGS = "quorum=majority stable=100 tick=50";
const founded = (names: string[]) => [
  `new-servers ${names.join(" ")} ${SETTINGS}`,
  `apart ${names.join(" ")}`,
  ...names.map((name) => `start ${name}`),
  "tick 2s",
];
const OTHERS = {
  "two founders": [...founded(["n2", "n3"]), "crash n2", "crash n3"],
  "two lone founders": [...founded(["n2"]), ...founded(["n3"]), "crash n2", "crash n3"],
  "empty servers": ["joiner n2 join=n1", "joiner n3 join=n1"],
};

for (const [others, setup] of Object.entries(OTHERS)) {
  const areApart = others !== "empty servers";
  test(`a lone founder that lists ${others} ${areApart ? "serves, and so do they" : "admits them"}`, () => {
    for (let seed = 1; seed <= 15; seed++) {
      const prng = seedPrng(seed);
      const pick = (from: string[]) => from[nextU32(prng) % from.length] ?? "";
      const runner = new Runner();
      const run = (...commands: string[]) => commands.map((command) => runner.run(`quietly ${command}`));
      const stateOf = (name: string) => runner.cluster.server(name).state;
      const disturb = (name: string) =>
        run(pick([`${stateOf(name) ? "crash" : "start"} ${name}`, `cut ${name}`, "heal"]), `tick ${pick(["50ms", "900ms", "4s"])}`);
      const all = ["n1", "n2", "n3"];
      run(`new-servers n1 ${SETTINGS}`, "start n1", "tick 1s", "crash n1", ...setup, "lists n1 join=n2,n3", "start n1");
      for (let step = 0; step < 8; step++) {
        disturb(pick(all));
      }
      run("heal", ...all.filter((name) => !stateOf(name)).map((name) => `start ${name}`), "tick 10s");
      if (!areApart) {
        deepEqual(all.map((name) => stateOf(name)?.durable.replica).sort(), [1, 2, 3], `seed ${seed}`);
        equal(stateOf("n1")?.durable.quarantinedAt, 0, `seed ${seed}`);
        continue;
      }
      equal(["n2", "n3"].filter((name) => stateOf(name)?.coordinator).length, others === "two founders" ? 1 : 2, `seed ${seed}`);
      equal(stateOf("n1")?.coordinator === null, false, `seed ${seed}`);
    }
  });
}

for (const { isRestored, hasServed } of [false, true].flatMap((isRestored) =>
  [true, false].map((hasServed) => ({ isRestored, hasServed })),
)) {
  test(`a copy of the ${isRestored ? "restored " : ""}founder's disk from before the joins stops if it starts ${hasServed ? "before" : "after"} the members`, () => {
    const runner = new Runner();
    runner.cluster.checksInvariants = !hasServed; // it decides other values until it meets the members
    const script = `new-servers n1 ${SETTINGS}; ${isRestored ? 'restored n1 "monday"; ' : ""}start n1; tick 2s; crash n1; copy n1; lists n1 join=n2,n3
      joiner n2 join=n1; joiner n3 join=n1; start n1; start n2; start n3; tick 5s; crash n1; crash n2; crash n3; put-back n1
      ${hasServed ? 'start n1; tick 6s; propose n1 "x"; start n2; start n3' : `start n2; start n3; hold hello; start n1; tick 500ms; propose n1 "x"; pass`}; tick 5s`;
    for (const command of script.split(/[;\n] */)) {
      runner.run(`quietly ${command}`);
    }
    const states = ["n1", "n2", "n3"].map((name) => runner.cluster.server(name).state);
    deepEqual(
      states.map((state) => state?.durable.quarantinedAt !== 0),
      [true, false, false],
    );
    equal(states.filter((state) => state?.coordinator).length, 1);
  });
}

test("a copy of a removed founder's disk stops although its first minute is silent", () => {
  const runner = new Runner();
  runner.cluster.checksInvariants = false;
  const script = `new-servers n1 ${SETTINGS}; start n1; tick 2s; crash n1; copy n1; lists n1 join=n2
    joiner n2 join=n1; start n1; start n2; tick 5s; change n2 remove n1; tick 2s; crash n1; tick 70s
    put-back n1; cut n1; start n1; tick 70s; heal; tick 5s`;
  for (const command of script.split(/[;\n] */)) {
    runner.run(`quietly ${command}`);
  }
  equal(runner.cluster.server("n1").state?.durable.quarantinedAt === 0, false);
});
