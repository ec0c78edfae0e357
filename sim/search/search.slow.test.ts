// Only in a full run.
/** The search: fixed seeds do no harm and reach what the manual names, a schedule repeats from its commands, and planted bugs are found. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { SEED } from "../../src/base/testing/run-settings.ts";
import type { Message } from "../../src/paxos/terms/message.ts";
import { loadPlanter } from "../testing/planter.ts";
import { Schedule } from "./schedule.ts";
import * as real from "./search.ts";

const FIXED_SEEDS = [1, 5, 45];

/** What a schedule has reached if such a message has arrived. */
const SIGNS: Readonly<Record<string, (message: Message) => boolean>> = {
  "a read at a follower": ({ kind }) => kind === "readIndexReply",
  "a founding": ({ kind }) => kind === "genesisAck",
  "a join": (message) => message.kind === "joinReply" && message.configuration !== null,
  "a join after a recovery": (message) => message.kind === "joinReply" && message.configuration !== null && message.lineage.number > 1,
  "an installed snapshot": ({ kind }) => kind === "snapshotAck",
  "a Promise in parts": (message) => message.kind === "promise" && message.parts > 1,
  "a change of the members": ({ kind }) => kind === "settleAck",
  "a server at a new address": (message) => message.kind === "hello" && message.address === "n4:1",
  "a clean stop": ({ kind }) => kind === "priority",
};

const statesOf = ({ cluster }: Schedule) => [...cluster.servers.values()].map(({ state, disk, machine }) => ({ state, disk, machine }));

test("search: the fixed seeds do no harm, reach every case, and repeat from their commands", () => {
  const missed = new Map(Object.entries(SIGNS));
  let count = 0;
  const inspect = (schedule: Schedule): void => {
    for (const [name, isSign] of missed) {
      if (schedule.cluster.arrived.some(({ message }) => isSign(message))) {
        missed.delete(name);
      }
    }
    if (++count % 199 === 0) {
      const again = new Schedule();
      again.run(...schedule.commands);
      deepEqual(statesOf(again), statesOf(schedule), "a savepoint has missed something");
    }
  };
  for (const seed of FIXED_SEEDS) {
    const { failure, served } = real.search({ seed }, inspect);
    equal(
      failure,
      null,
      [`seed ${seed}: ${failure?.harm?.message ?? "a schedule does not repeat"}`, ...(failure?.commands ?? [])].join("\n"),
    );
    ok(served >= 20, `seed ${seed} demanded service only ${served} times`);
  }
  deepEqual([...missed.keys()], []);
});

for (const bug of ["old-voters-decide", "joiner-follows-inform", "bare-round-unasked", "stop-ends-quorum"]) {
  test(`search: fresh seeds find the harm of ${bug}`, async () => {
    const planted = await (await loadPlanter()).plantedSimulator<typeof real>(bug, "sim/search/search.ts");
    let failure: real.Played | null = null;
    for (let seed = SEED; failure === null && seed < SEED + 70; seed++) {
      failure = planted.search({ seed }).failure;
    }
    ok(failure?.harm, `${bug} survives`);
    ok(real.play(failure.commands).harm?.kind !== failure.harm.kind, "without the bug, the same commands do no such harm");
  });
}
