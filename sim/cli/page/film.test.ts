/** From the steps of a recording, written by hand, to scenes and their pictures. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Step } from "../../narrate/recording.ts";
import { type Film, filmOf, frameAt } from "./film.ts";

function film(steps: ReadonlyArray<Partial<Step>>, isStory = false): Film {
  const heading = { title: "", paragraphs: [], command: "", revision: "", isStory };
  return filmOf({ ...heading, servers: 4, total: 0, whole: null, steps: steps.map((step, id) => ({ id, at: id, text: "", ...step })) });
}

test("a message arrives, is lost, or is not seen again", () => {
  const { arrows, disks } = frameAt(
    film([
      { kind: "send", server: 0, label: "propose", to: [1, 2, 3] },
      { kind: "receive", server: 1, since: 0 },
      { kind: "loss", server: 2, since: 0 },
      { kind: "sync", server: 1, since: 1 },
      { kind: "receive", server: 1, since: -5 }, // its sending was left out
    ]),
    1,
  ).picture;
  assert.deepEqual(
    arrows.map(({ to, fate, isCurrent }) => `${to} ${fate} ${isCurrent}`),
    ["1 arrived true", "2 lost false", "3 unseen false"],
  );
  assert.deepEqual(disks, [{ server: 1n, fromUs: 1, endUs: 3 }]);
});

test("a server is away until it starts, and coordinates until it is deposed or ends", () => {
  const kinds = ["note", "start", "election", "deposed", "election", "end", "note"] as const;
  const { periods } = film(kinds.map((kind) => ({ kind, server: 0 })));
  assert.deepEqual(periods.map(({ server, kind, fromUs, endUs }) => `${server} ${kind} ${fromUs}-${endUs}`).sort(), [
    "0 away 0-1",
    "0 away 5-7",
    "0 coordinates 2-3",
    "0 coordinates 4-5",
    "1 away 0-7",
    "2 away 0-7",
    "3 away 0-7",
  ]);
});

test("scenes end at the longest pause, and in a story before a remark", () => {
  const steps = Array.from({ length: 40 }, (_, i) => ({ at: i < 17 ? i : 1000 + i, ...(i === 30 && { kind: "note" as const }) }));
  const endsOf = (isStory: boolean): readonly number[] => film(steps, isStory).scenes.map(({ end }) => end);
  assert.deepEqual(endsOf(false), [17, 40]);
  assert.deepEqual(endsOf(true), [17, 30, 40]);
});
