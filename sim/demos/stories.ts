/**
 * The stories of `--story`: short scripts for readers who learn Paxos. Chance decides how a run goes, so each story says what it must show,
 * and takes the first seed whose run does. Its remarks must be true of every such run.
 */
import { assert } from "../../src/base/assert.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { Recorder } from "../narrate/recorder.ts";
import type { Heading, Recording, Step } from "../narrate/recording.ts";
import type { Fault } from "../scenario/faults.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { demoScenario, type Script } from "./demo.ts";
import { runScript } from "./run-demo.ts";

/** The values of --story. */
export const STORY_NAMES = ["basics", "duel", "partition"] as const;
/** One of STORY_NAMES. */
export type StoryName = (typeof STORY_NAMES)[number];

type Story = Script & {
  readonly title: string;
  readonly about: string;
  /** The sentences that the run must have between its first and last remark, in this order. */
  readonly shows: readonly RegExp[];
};

/** Far more than any story needs. */
const SEEDS_MAX = 500;

/** A message takes much longer than a write to disk. */
const FAR_APART = { linkMin: 20_000, linkMax: 24_000, diskMin: 1000, diskMax: 3000 };

function trio(durationMs: number, failRate: number, faults: readonly Fault[]): Scenario {
  const base = demoScenario("story", durationMs, faults);
  return { ...base, servers: 3, core: [0, 1, 2], speeds: FAR_APART, settings: { ...base.settings, failRate } };
}

function say(at: number, text: string): Script["steps"][number] {
  return { at, kind: "say", text };
}

const CITY = { kind: "ask", client: 0, key: "city" } as const;

const STORIES: Readonly<Record<StoryName, Story>> = {
  basics: {
    title: "An election, then PUT, GET and DELETE on servers that fail",
    about:
      "Three servers keep one log, and each write takes a slot of it. A write is decided once two of the three have it on disk. With fail_rate 0.3 each server refuses or ignores three in ten of the proposals that reach it. That costs time, but never a write.",
    scenario: trio(7500, 0.3, []),
    steps: [
      say(
        0,
        "The start. The servers bootstrap their cluster, and elect a coordinator: a candidate sends Prepare, and needs a majority's Promise.",
      ),
      say(3000, "PUT. n1 is the coordinator. It proposes the write for the next slot, and needs one more server to accept it."),
      { at: 3000, ...CITY, server: 0, input: { op: "put", value: "Paris" } },
      say(4000, "GET, through n2. A read takes no slot. n2 asks the coordinator how far the log is decided, and then answers from memory."),
      { at: 4000, ...CITY, server: 1, input: { op: "get" } },
      say(5000, "DELETE, through n3. It is a write like any other, so n3 forwards it to the coordinator."),
      { at: 5000, ...CITY, server: 2, input: { op: "delete" } },
      say(6000, "GET again. The DELETE was answered, so no server may show the old value."),
      { at: 6000, ...CITY, server: 1, input: { op: "get" } },
      say(7000, "The end. Some proposals were refused or ignored, but the coordinator sent them again, and all servers have the same log."),
    ],
    shows: [
      /^n1 sends prepare/,
      /^n. sends promise/,
      /^n1 coordinates/,
      /^n1 sends propose .* put city/,
      /^n. sends nack .* failing/,
      /put city .* is done/,
      /reads city = "Paris"/,
      /^n3 sends forward/,
      /delete city is done/,
      /reads city = absent/,
    ],
  },
  duel: {
    title: "Two candidates at once",
    about:
      "The coordinator dies in the middle of a write, and both other servers stand for election at once. Each asks for promises with a ballot of its own, and the higher ballot wins. The winner must then finish the write: for all it knows, the client has been told that it is done.",
    scenario: trio(6500, 0, [{ kind: "kill", at: 3035, forMs: 60_000, server: 0 }]),
    steps: [
      say(3000, "n1 coordinates, and proposes a write. n2 and n3 will accept it, but n1 will not live to hear that."),
      { at: 3000, ...CITY, server: 0, input: { op: "put", value: "Paris" } },
      say(
        3050,
        "Both survivors stand, and their Prepares cross. n3 refuses the lower ballot. n2 promises the higher one and reports the write, so n3 must propose that write again, in the same slot.",
      ),
      say(5600, "The first client never got an answer. Its write has happened all the same, as a read shows."),
      { at: 5600, ...CITY, client: 1, server: 1, input: { op: "get" } },
      say(6000, "The end. Any two majorities share a server, so a new coordinator hears of every write that may have been decided."),
    ],
    shows: [
      /^n1 sends propose .* put city/,
      /^n2 sends prepare/,
      /^n3 sends nack/,
      /^n2 sends promise .* put city/,
      /^n3 sends propose .* put city/,
      /reads city = "Paris"/,
    ],
  },
  partition: {
    title: "A partition",
    about:
      "The network splits five servers into two and three, and a client on each side writes the same key. A write needs three of the five votes, so only one side can go on. The other side gives no answer rather than a wrong one, and catches up later.",
    scenario: {
      ...demoScenario("story", 12_500, [
        {
          kind: "split",
          at: 3001,
          forMs: 6000,
          groups: [
            [0, 1],
            [2, 3, 4],
          ],
        },
      ]),
      speeds: FAR_APART,
    },
    steps: [
      say(
        3000,
        "The network is about to split into n1 n2 and n3 n4 n5. The coordinator n1 will lose its majority, and the other three will elect one of their own.",
      ),
      say(
        5000,
        "A client on each side writes. Only the larger side has a coordinator, so the write at n1 waits, and fails after two seconds.",
      ),
      { at: 5000, ...CITY, server: 0, input: { op: "put", value: "Paris" } },
      { at: 5000, ...CITY, client: 1, server: 3, input: { op: "put", value: "Rome" } },
      say(
        8000,
        "A client reads at n2, which has not heard of the write. It cannot reach a majority, so it does not answer from what it has.",
      ),
      { at: 8000, ...CITY, server: 1, input: { op: "get" } },
      say(
        9000,
        "The network heals. n1 and n2 follow the new coordinator and fetch the slot that they missed. Only then does n2 answer the read.",
      ),
      say(12_000, "The end. All five have the same log, and no client was told anything that turned out wrong."),
    ],
    shows: [
      /^n1 knows no coordinator/,
      /^n[345] coordinates/,
      /"Rome" is done/,
      /"Paris" has not happened/,
      /^fault ends/,
      /^c0 reads city = "Rome"/,
    ],
  },
};

/** Runs the story. A run with a violation is shown as it is. */
export async function recordStory(
  name: StoryName,
  options: Pick<Heading, "command" | "revision"> & { readonly drain: () => Promise<void>; readonly everything: boolean },
): Promise<Recording> {
  const { title, about, scenario, steps, shows } = STORIES[name];
  const { command, revision, drain, everything } = options;
  for (let seed = 1; ; seed++) {
    assert(seed <= SEEDS_MAX, `some seed shows the story ${name}`);
    const recorder = new Recorder({ everything, from: (steps[0]?.at ?? 0) * MICROS_A_MILLI });
    const violation = await runScript({ scenario: { ...scenario, seed }, steps }, drain, recorder);
    const recording = recorder.finish({ title, paragraphs: [about], command, revision, isStory: true }, violation);
    const isNote = ({ kind }: Step): boolean => kind === "note";
    const [first, last] = [recording.steps.findIndex(isNote), recording.steps.findLastIndex(isNote)];
    if (violation !== null) {
      return recording;
    }
    if (hasInOrder(recording.steps.slice(first, last), shows)) {
      return { ...recording, steps: recording.steps.slice(0, last + 1) };
    }
  }
}

function hasInOrder(steps: readonly Step[], patterns: readonly RegExp[]): boolean {
  const told = steps.filter(({ kind }) => kind !== "note");
  return told.reduce((found, { text }) => found + (patterns[found]?.test(text) === true ? 1 : 0), 0) === patterns.length;
}
