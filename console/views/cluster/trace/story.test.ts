/** The pictures against records whose truth is known: clocks on one axis, arrows, and the sentence of each step. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { present } from "../../../../src/base/assert.ts";
import { fc } from "../../../../src/base/testing/fast-check.ts";
import { EVEN, recordedElection, recordedWrite, type Timing } from "../testing/records.ts";
import { offsetsFrom } from "./align.ts";
import { electionStory } from "./election-story.ts";
import type { Picture } from "./picture.ts";
import { heldAt } from "./playback.ts";
import { scaleOf } from "./scale.ts";
import { writeStory } from "./write-story.ts";

/** Any clocks and ways. */
const timings = fc
  .tuple(
    fc.array(fc.integer({ min: 0, max: 10 ** 9 }), { minLength: 5, maxLength: 5 }),
    fc.array(fc.integer({ min: 1, max: 9999 }), { minLength: 10, maxLength: 10 }),
  )
  .map(([clocks, ways]): Timing => {
    const place = (server: bigint): number => Number(server) - 1;
    return {
      ...EVEN,
      clockUs: (server) => clocks[place(server)] ?? 0,
      wayUs: (server, message) => ways[place(server) * 2 + (message === "propose" ? 0 : 1)] ?? 0,
    };
  });

test("clocks: the true offset is within the stated error, whatever clocks show and messages take", async () => {
  await fc.assert(
    fc.property(timings, (timing) => {
      const [reference, ...others] = recordedWrite(timing);
      for (const [server, { us, errorUs }] of offsetsFrom(reference, others)) {
        ok(Math.abs(timing.clockUs(server) - timing.clockUs(3n) - us) <= present(errorUs, "messages went both ways"));
      }
    }),
  );
});

test("no arrow runs backwards, and every message to a voter is drawn", async () => {
  await fc.assert(
    fc.property(timings, (timing) => {
      const [reference, ...others] = recordedWrite(timing);
      const { arrows } = present(writeStory(reference, others), "it was answered");
      ok(arrows.every(({ leavesUs, arrivesUs, fate }) => arrivesUs >= leavesUs && fate === "arrived"));
      equal(arrows.filter(({ message }) => message === "propose").length, 4);
    }),
  );
});

test("a write: each step has a sentence, up to the answer", () => {
  const [reference, ...others] = recordedWrite(EVEN);
  const picture = present(writeStory(reference, others), "it was answered");
  deepEqual(
    picture.steps.map(({ have, text }) => [have, text]),
    [
      [0, "A write reaches server 3, the coordinator."],
      [0, "It proposes the write for slot 184,268 of the log, and writes it to its own disk."],
      [1, "Server 3 has it on disk, and so has accepted it. That is 1 of 5, and 3 are needed."],
      [2, "Server 1 has it on disk, and so has accepted it. That is 2 of 5, and 3 are needed."],
      [3, "3 of 5 have accepted: a quorum. The write is decided for good."],
      [3, "It is applied and answered after 0.48 ms."],
      [3, "The next message informs the others that it is decided. Those that get it apply it, too."],
    ],
  );
  equal(picture.errorUs, 80);
  equal(picture.disks.length, 5);
});

test("a slow write says what took the time", () => {
  const textOf = (timing: Partial<Timing>): string => {
    const [reference, ...others] = recordedWrite({ ...EVEN, ...timing }, { writes: 12 });
    return present(writeStory(reference, others), "it was answered").steps.at(-2)?.text ?? "";
  };
  match(
    textOf({ diskUs: (server) => 5000 + Number(server) }),
    /^It is applied and answered after 5\.2 ms\. Most of the time it waited for the disk of server 2\.$/,
  );
  match(textOf({ wayUs: () => 3000 }), /Most of the time it was on its way to server 2 and back\.$/);
});

test("a server without a record is drawn as unseen, one that never answered as out of reach", () => {
  const [reference, ...others] = recordedWrite(EVEN);
  const without = others.filter(({ replicaId }) => replicaId !== 4n);
  const fateTo = (picture: ReturnType<typeof writeStory>) =>
    picture?.arrows.find(({ message, to }) => message === "propose" && to === 4n)?.fate;
  equal(fateTo(writeStory(reference, without)), "unseen");
  const moments = reference.moments.filter(({ peer }) => peer !== 4n);
  equal(fateTo(writeStory({ ...reference, moments }, without)), "lost");
});

test("an Inform to a server that accepted, and shows no record, is not drawn as lost", () => {
  const [reference] = recordedWrite(EVEN);
  const inform = reference.moments.slice(-1).map((last) => ({ ...last, step: "sent", message: "inform", peer: 4n }));
  const picture = writeStory({ ...reference, moments: [...reference.moments, ...inform] }, []);
  equal(picture?.arrows.find(({ message }) => message === "inform")?.fate, "unseen");
});

test("nothing is drawn of a write without an answer", () => {
  const [reference, ...others] = recordedWrite(EVEN);
  equal(writeStory({ ...reference, moments: reference.moments.slice(0, 3) }, others), undefined);
  equal(writeStory({ ...reference, moments: [] }, []), undefined);
});

test("an election: from the last write before it to the first one after it; the waiting is drawn short", () => {
  const [reference, ...others] = recordedElection(EVEN);
  const picture = present(electionStory(reference, others), "somebody took over");
  deepEqual(
    picture.steps.map(({ have, text }) => [have, text]),
    [
      [0, "Server 1 coordinates. This is its last write."],
      [0, "Server 3 no longer hears server 1, and stands for election."],
      [1, "Server 3 numbers its attempt: ballot 8.3, higher than any that it has seen. It asks for promises."],
      [2, "Server 2 promises to accept nothing under a lower ballot. That is 2 of 5, and 3 are needed."],
      [3, "3 of 5 have promised: a quorum. Server 3 coordinates."],
      [0, "It proposes its first slot, 12. A value that may have been decided before keeps its slot."],
      [3, "A quorum has that slot on disk. No write for 38 ms."],
    ],
  );
  const { at, back, rests } = scaleOf(picture);
  equal(rests.length, 1);
  ok(at(34_000) - at(1000) < 0.2 && at(38_000) - at(35_000) > 0.5);
  for (const us of [0, 100, 20_000, 36_000, picture.lengthUs]) {
    ok(Math.abs(back(at(us)) - us) < 1);
  }
});

test("an election: the last write keeps its place if the first slot holds no write", () => {
  const [reference, ...others] = recordedElection(EVEN);
  const decided = present(reference.moments.at(-1), "the record ends with the first slot");
  const resumed = { ...decided, step: "resumed", atUs: decided.atUs + 500_000n };
  const late = { ...reference, gapUs: reference.gapUs + 500_000n, moments: [...reference.moments, resumed] };
  const timesOf = (record: typeof reference) => electionStory(record, others)?.steps.map(({ atUs }) => atUs);
  deepEqual(timesOf(late), timesOf(reference));
});

test("an election: an answer to another candidate before it stays out of the picture", () => {
  const [reference, ...others] = recordedElection(EVEN);
  const first = present(reference.moments[0], "the record begins with the coordinator being missed");
  const refusal = { ...first, atUs: first.atUs - 30_000n, step: "sent", message: "nack", peer: 2n };
  const withRefusal = { ...reference, moments: [refusal, ...reference.moments] };
  deepEqual(electionStory(withRefusal, others), electionStory(reference, others));
});

const textsOf = (picture: Picture | undefined): readonly string[] => present(picture, "it is recorded").steps.map(({ text }) => text);

test("half of the voters are told as a quorum only if the record has them go on, by the tie-break", () => {
  const [reference, ...others] = recordedElection(EVEN);
  const four = { ...reference, voters: [1n, 2n, 3n, 4n], tieBreak: 2n };
  match(textsOf(electionStory(four, others)).join(" "), /That is 2 of 4, and 3 are needed\. 3 of 4 have promised: a quorum\./);
  const half = present(electionStory({ ...four, moments: four.moments.filter(({ peer }) => peer < 4n) }, others), "it was won");
  equal(half.steps[3]?.text, "2 of 4 have promised: a quorum, since server 2 breaks ties. Server 3 coordinates.");
  equal(half.needed, 2);
});

test("a repeated answer counts once, and that of a server without a vote not at all", () => {
  const [reference, ...others] = recordedWrite(EVEN);
  const moments = reference.moments.flatMap((one) => (one.step === "received" ? [one, one, { ...one, peer: 9n }] : [one]));
  deepEqual(textsOf(writeStory({ ...reference, moments }, others)), textsOf(writeStory(reference, others)));
});

test("the record of an older server names no voters, so no count is claimed", () => {
  for (const [[reference, ...others], story] of [
    [recordedWrite(EVEN), writeStory],
    [recordedElection(EVEN), electionStory],
  ] as const) {
    const texts = textsOf(story({ ...reference, voters: [] }, others)).join(" ");
    match(texts, /A quorum has (accepted|promised)\./);
    equal(/\d of \d|needed/.test(texts), false, texts);
  }
});

test("steps that have the same time are each shown", () => {
  const [reference, ...others] = recordedElection(EVEN);
  const picture = present(electionStory(reference, others), "it was won");
  const [quorum, proposal] = [heldAt(picture, 4), heldAt(picture, 5)];
  equal(quorum.place, proposal.place);
  deepEqual([quorum.step, proposal.step], [4, 5]);
});
