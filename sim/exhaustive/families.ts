/** The families of schedules with their bounds, and the loop that runs every schedule of one. docs/internals/simulator.md has the table. */
import { ballots } from "./ballots.ts";
import { changes } from "./changes.ts";
import { Choices } from "./choices.ts";
import { crashes } from "./crashes.ts";
import { reads } from "./reads.ts";
import { Schedule } from "./schedule.ts";
import { wipes } from "./wipes.ts";

/** `small` is what the tests run, `full` adds larger bounds to that. */
export type Size = "small" | "full";

export type Family = {
  readonly name: string;
  readonly play: (schedule: Schedule, size: Size) => void;
  /** Some schedule must meet each of these, at either size. */
  readonly cases: readonly string[];
};

export type Outcome = {
  /** How many ran; the last one failed if there is a failure. */
  readonly schedules: number;
  /** How many schedules met each case. */
  readonly cases: ReadonlyMap<string, number>;
  /** The family's cases that no schedule met. */
  readonly missed: readonly string[];
  readonly failure: Failure | null;
};

/** `commands` and `dialogue` are the two halves of a transcript. */
export type Failure = { readonly message: string; readonly commands: readonly string[]; readonly dialogue: readonly string[] };

function family<Bounds>(
  name: string,
  script: (schedule: Schedule, bounds: Bounds) => void,
  { small, full, cases }: Readonly<Record<Size, readonly NoInfer<Bounds>[]>> & Pick<Family, "cases">,
): Family {
  return { name, cases, play: (schedule, size) => script(schedule, schedule.choose.one(size === "small" ? small : [...small, ...full])) };
}

const stoppedBefore = (...kinds: readonly string[]): readonly string[] => kinds.map((kind) => `stopped before ${kind}`);
const RIVALS = ["two servers coordinate", "a value of an earlier ballot is decided", "an accepted value loses its slot"];
const TIES = ["half of the voters elect with the tie-break", "half of the voters decide with the tie-break", "the policies differ"];

export const FAMILIES: readonly Family[] = [
  family("ballots", ballots, {
    small: [{ voters: 3, ballots: 3, candidates: 2, policies: "shrinking" }],
    full: [{ voters: 3, ballots: 3, candidates: 3, policies: "shrinking" }],
    cases: [...RIVALS, "a candidate finds no quorum"],
  }),
  family("tie-break", ballots, {
    small: [
      { voters: 2, ballots: 3, candidates: 2, policies: "mixed" },
      { voters: 4, ballots: 2, candidates: 4, policies: "mixed" },
    ],
    full: [{ voters: 2, ballots: 4, candidates: 2, policies: "mixed" }],
    cases: [...RIVALS, ...TIES, "a candidate finds no quorum"],
  }),
  family("changes", changes, {
    small: [
      { voters: 2, open: 1, candidates: 1, policies: "mixed" },
      { voters: 3, open: 1, candidates: 1, policies: "uniform" },
    ],
    full: [
      { voters: 2, open: 2, candidates: 2, policies: "mixed" },
      { voters: 3, open: 2, candidates: 1, policies: "mixed" },
      { voters: 4, open: 2, candidates: 2, policies: "uniform" },
    ],
    cases: [
      ...RIVALS,
      ...TIES,
      ...stoppedBefore("propose", "accepted", "inform", "handover", "prepare", "promise", "settleAck"),
      ...["remove", "promote", "moveTieBreak"].map((kind) => `${kind} takes effect`),
      "the change is lost",
      "a configuration of an earlier ballot is decided",
    ],
  }),
  family("wipes", wipes, {
    small: [
      { voters: 2, policies: "mixed" },
      { voters: 3, policies: "uniform" },
    ],
    full: [
      { voters: 3, policies: "mixed" },
      { voters: 4, policies: "uniform" },
    ],
    cases: [
      ...TIES,
      ...stoppedBefore("join", "joinReply", "snapshotChunk", "snapshotAck", "propose", "accepted", "promise", "settleAck"),
      "the lost disk held a decided write that others lack",
      "the coordinator is replaced",
      "no quorum is left",
    ],
  }),
  family("crashes", crashes, {
    small: [
      { voters: 2, writes: 1, candidates: 2, policies: "mixed" },
      { voters: 3, writes: 1, candidates: 1, policies: "shrinking" },
    ],
    full: [
      { voters: 2, writes: 3, candidates: 2, policies: "mixed" },
      { voters: 3, writes: 2, candidates: 3, policies: "shrinking" },
    ],
    cases: [
      "an unsynced record is lost",
      "an unsynced record survives",
      "a coordinator loses its copy of a decided write",
      "all servers crash",
      "a value of an earlier ballot is decided",
    ],
  }),
  family("reads", reads, {
    small: [
      { voters: 2, policies: "mixed" },
      { voters: 3, policies: "shrinking" },
      { voters: 4, policies: "shrinking" },
    ],
    full: [
      { voters: 3, policies: "mixed" },
      { voters: 4, policies: "mixed" },
    ],
    cases: [
      ...TIES,
      ...stoppedBefore("supportedRead", "ping", "pong", "readIndexReply"),
      "a reply outlives its reader",
      "a read waits for the slots of phase 1",
      "a deposed coordinator is asked after a newer write",
    ],
  }),
];

/** Runs every schedule of the family, up to the first that fails. */
export function enumerate({ play, cases: wanted }: Family, size: Size): Outcome {
  const choices = new Choices();
  const cases = new Map<string, number>();
  let schedules = 0;
  let failure: Failure | null = null;
  do {
    const schedule = new Schedule(choices);
    schedules++;
    try {
      schedule.cluster.quietly(() => play(schedule, size));
    } catch (error) {
      choices.repeat();
      failure = tell(new Schedule(choices), (again) => play(again, size), error);
    }
    for (const met of schedule.judge.cases) {
      cases.set(met, (cases.get(met) ?? 0) + 1);
    }
  } while (failure === null && choices.advance());
  return { schedules, cases, missed: wanted.filter((one) => !cases.has(one)), failure };
}

/** Plays a failed schedule again, this time with its dialogue. */
function tell(schedule: Schedule, play: (schedule: Schedule) => void, cause: unknown): Failure {
  try {
    play(schedule);
  } catch (error) {
    return {
      message: error instanceof Error ? error.message : String(error),
      commands: schedule.commands,
      dialogue: schedule.cluster.lines,
    };
  }
  throw new Error("a schedule that failed passes when it is repeated", { cause });
}
