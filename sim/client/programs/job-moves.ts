/** Judges, at the end of a run, each change that the store has made to a job of the shared queue. */
import { type End, LOST_FREE, leaseOf, type Move, type Place, RESULTS, TRIES, type Try, WORKERS } from "../world/jobs.ts";
import type { Stage } from "../world/stage.ts";
import { ABORT_ENDS, NEEDS_CLAIM, ONE_WORKER } from "./handler.ts";
import { DISCARDS } from "./tending.ts";

const KEPT = "no job is lost";
const COUNTS = "a job has as many tries as its workers allow";

type Counts = Pick<Place, "state" | "tries" | "lost">;
/** A move, with the one place that the job had before it, and its words for a complaint. */
type Step = Move & { readonly before: Place; readonly text: string };

export function judgeMoves(stage: Stage): void {
  /** By the id of a job and the revision that postponed it. */
  const dueAtMs = new Map<string, number>();
  for (const move of stage.jobs.moves()) {
    const { id, revision, at, from, to } = move;
    const [[before], [after]] = [from.places, to.places];
    const text = `revision ${revision} moves job ${id} from [${from.places.map(textOf)}] to [${to.places.map(textOf)}]`;
    stage.demand(ONE_WORKER, to.places.length <= 1, text);
    stage.demand(KEPT, (to.value === undefined) === (after === undefined), text);
    if (before === undefined) {
      stage.cluster.tally.add("job added");
      stage.demand(COUNTS, after === undefined || isAmong(after, [{ state: "waiting", tries: 0, lost: 0 }]), text);
      continue;
    }
    const step = { ...move, before, text };
    if (after === undefined) {
      const isOrphan = !stage.jobs.isHeld(before, revision - 1) && isOrdered(stage, "discard", step);
      (before.state === "running" && !isOrphan ? judgeCompletion : judgeDiscard)(stage, step);
    } else if (before.state === "waiting") {
      judgeClaim(stage, step, after);
      const due = dueAtMs.get(`${id} ${before.revision}`);
      if (due !== undefined) {
        stage.demand("a postponed job is not early", at >= due, `${text}, ${due - at} ms early`);
      }
    } else if (before.state === "running") {
      judgeRelease(stage, step, after);
      const end = soleTry(stage, before)?.end;
      if (end?.kind === "postponed" && isAmong(after, afterEnd(before, end)) && !mayHandBack(stage, step)) {
        dueAtMs.set(`${id} ${revision}`, end.dueAtMs);
      }
    } else {
      stage.demand(COUNTS, isOrdered(stage, "retry", step) && after.state === "waiting" && after.tries === 0, text);
    }
  }
}

function judgeClaim(stage: Stage, { before, revision, text }: Step, after: Place): void {
  const { limit } = stage.plan;
  stage.demand(COUNTS, isAmong(after, [{ state: "running", tries: before.tries + 1, lost: before.lost }]), text);
  if (limit !== undefined) {
    const running = stage.jobs.places("running", revision).length;
    stage.cluster.tally.add("limit reached", Number(running === limit));
    stage.demand("no claim exceeds the limit", running <= limit, `${text}, and ${running} run`);
  }
}

/** A claim has ended, and its job stays. */
function judgeRelease(stage: Stage, step: Step, after: Place): void {
  const { history, jobs, cluster } = stage;
  const { before, revision, at } = step;
  const isHeld = jobs.isHeld(before, revision - 1);
  const wasLost = history.of(WORKERS + leaseOf(before)).some((one) => one.revision < revision && one.entry === undefined); // a restore may undo it
  const ends = jobs.triesOf(before).flatMap(({ end }) => (isHeld && end !== undefined && end.at <= at ? end : []));
  const isHandedBack = isHeld && mayHandBack(stage, step);
  const isRefused = ends.length > 0 && jobs.triesOf(before).some(({ mayBeRefused }) => mayBeRefused?.());
  const allowed = [
    ...(wasLost ? [afterLoss(before)] : []),
    ...ends.flatMap((end) => afterEnd(before, end)),
    ...(isRefused ? afterEnd(before, { kind: "postponed", dueAtMs: 0 }) : []),
    ...(isHandedBack ? [handedBack(before)] : []),
  ];
  const text = `${step.text}, and not to [${allowed.map(textOf)}]`;
  const isAllowed = isAmong(after, allowed);
  const [end] = ends;
  if (end?.kind === "gave up" && ends.length === 1) {
    const hasReason = after.state !== "failed" || wasLost || isKeptAs(stage, end.reason, after.error ?? "");
    stage.demand("a job that gives up is kept as failed at once", isAllowed && hasReason, `${text}, with "${after.error}"`);
  }
  if (allowed.every(({ tries }) => tries < before.tries)) {
    stage.demand("only a job's own failure costs it a try", after.tries < before.tries, text);
  }
  stage.demand(COUNTS, isAllowed, text);
  cluster.tally.add("job given out again", Number(!isHeld));
  cluster.tally.add("job blamed for a lost claim", Number(!isHeld && after.tries === before.tries));
  cluster.tally.add("job handed back", Number(isHandedBack && isAmong(after, [handedBack(before)])));
}

/** A store without room may keep no error. */
function isKeptAs({ troubles }: Stage, reason: string, error: string): boolean {
  const mayCut = troubles.some(({ kind }) => kind === "full" || kind === "alarm");
  return error === reason || (mayCut && error === "(store full)");
}

function judgeCompletion(stage: Stage, { id, revision, before, text }: Step): void {
  const { history, jobs } = stage;
  stage.demand(NEEDS_CLAIM, jobs.isHeld(before, revision - 1), text);
  if (history.entry(RESULTS + id, revision)?.revision !== revision) {
    const ends = jobs.triesOf(before).map(({ end }) => end?.kind);
    const isDiscarded = jobs.orders.some(({ target, floor, doneAt }) => target === id && floor < revision && revision <= doneAt);
    const promise = isDiscarded ? DISCARDS : ends.includes("aborted") || ends.includes("timed out") ? ABORT_ENDS : KEPT;
    stage.demand(promise, ends.includes("returned"), `${text}, though its tries have ended as [${ends}]`);
  }
}

function judgeDiscard(stage: Stage, step: Step): void {
  stage.demand(KEPT, isOrdered(stage, "discard", step), step.text);
}

function isOrdered({ jobs }: Stage, verb: "retry" | "discard", { id, before, revision }: Step): boolean {
  const orders = jobs.orders.filter(({ floor, doneAt }) => floor < revision && revision <= doneAt);
  return orders.some((order) => order.verb === verb && (order.target === id || order.target === before.state));
}

/** The try that was certainly made under this claim. */
function soleTry({ jobs }: Stage, claim: Place): Try | undefined {
  return jobs.triesOf(claim).find(({ claims }) => claims.length === 1);
}

/** Whether the worker may give the claim back without a verdict. After a restore, it finds claims that it has ended already. */
function mayHandBack(stage: Stage, { before, revision }: Step): boolean {
  const { restored } = stage.history;
  const attempt = soleTry(stage, before);
  return attempt === undefined || attempt.worker.mayHaveGivenUp() || (before.revision <= restored && restored < revision);
}

function afterEnd(claim: Place, { kind }: End): readonly Counts[] {
  const { tries } = claim;
  switch (kind) {
    case "returned":
      return [];
    case "failed":
    case "timed out":
      return [afterFailure(claim, 0)];
    case "gave up":
      return [{ state: "failed", tries, lost: 0 }];
    case "postponed":
      return [{ state: "waiting", tries: tries - 1, lost: 0 }];
    case "stopped":
    case "aborted":
      return [handedBack(claim)];
  }
}

function afterLoss(claim: Place): Counts {
  const lost = claim.lost + 1;
  return lost > LOST_FREE ? afterFailure(claim, lost) : { ...handedBack(claim), lost };
}

function afterFailure({ tries }: Place, lost: number): Counts {
  return { state: tries < TRIES ? "waiting" : "failed", tries, lost };
}

function handedBack({ tries, lost }: Place): Counts {
  return { state: "waiting", tries: tries - 1, lost };
}

function isAmong(place: Place, allowed: readonly Counts[]): boolean {
  return allowed.map(textOf).includes(textOf(place));
}

function textOf({ state, tries, lost }: Counts): string {
  return `${state} ${tries}/${lost}`;
}
