/** Decides what a recording does next. It is a function of the state, and times are those of the steady clock. */
import { hasAuth } from "../format/object.ts";

/** After a base, a change of users waits this long for the next, unless it turns authentication on or off. */
const USERS_REST_MS = 600_000;

/** Each runs beside the others, and never twice at once. `survey` looks at the archive, reads a base back, and applies retention. */
export type Job = "flush" | "base" | "survey";

export type BaseState = {
  readonly ageMs: number;
  readonly fileBytes: number;
  /** The size of the log since then, unpacked. */
  readonly logBytes: number;
  readonly usersVersion: number;
};

export type RecordingState = {
  readonly nowMs: number;
  readonly isStopping: boolean;
  /** The watch has shown that the cluster has the timeline's history, and there is something to write. */
  readonly hasBegun: boolean;
  /** Until the watch has caught up, it may still be refused for a compaction. */
  readonly isCaughtUp: boolean;
  readonly isBucketUp: boolean;
  readonly running: Pick<ReadonlySet<Job>, "has">;
  readonly notBeforeMs: Readonly<Record<Job, number>>;
  /** The newest base from which the log leads to its end. */
  readonly base: BaseState | undefined;
  readonly usersVersion: number;
};

export type BaseRules = {
  readonly baseEveryMs: number;
  /** A base is due when the log since the last one outweighs both that and this. */
  readonly logBytesMin: number;
};

/** Undefined if there is nothing to do now. Retention waits for no write, since the bucket may be full. */
export function nextStep(state: RecordingState, rules: BaseRules): Job | "stop" | undefined {
  const mayBegin = (job: Job): boolean => !state.running.has(job) && state.nowMs >= state.notBeforeMs[job];
  if (state.isStopping) {
    return "stop";
  }
  // Until then the cluster may be a stranger, whose flags must delete nothing.
  if (!state.hasBegun) {
    return undefined;
  }
  if (mayBegin("flush")) {
    return "flush";
  }
  if (mayBegin("base") && state.isCaughtUp && state.isBucketUp && isBaseDue(state, rules)) {
    return "base";
  }
  return mayBegin("survey") ? "survey" : undefined;
}

function isBaseDue({ base, usersVersion }: RecordingState, { baseEveryMs, logBytesMin }: BaseRules): boolean {
  if (base === undefined || base.ageMs >= baseEveryMs || base.logBytes > Math.max(base.fileBytes, logBytesMin)) {
    return true;
  }
  return usersVersion > base.usersVersion && (base.ageMs >= USERS_REST_MS || hasAuth(usersVersion) !== hasAuth(base.usersVersion));
}
