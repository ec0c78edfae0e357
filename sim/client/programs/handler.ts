/** What a worker does with one job of the shared queue, and what it may rely on meanwhile. */
import type { Job } from "../../../src/client/index.ts";
import { runtime } from "../../../src/client/runtime.ts";
import type { Actor } from "../actor.ts";
import type { Version } from "../world/history.ts";
import { type End, LOST_FREE, leaseOf, type Place, RESULTS, type Try, VALUES, WORKERS, type Worker } from "../world/jobs.ts";
import { call, codeOf, describe } from "./call.ts";
import { write } from "./write.ts";

export const STOPS = "a worker that stops lets its handlers finish";
export const ONE_WORKER = "a job has one worker at a time";
export const NEEDS_CLAIM = "a worker that lost its claim commits nothing";
export const ABORT_ENDS = "a try whose signal has aborted does not complete";
const TIMES_OUT = "a try ends at its timeout";
/** Every job whose value is a multiple of this fails in each try. */
const POISON = 9;
/** The same for the jobs that end the claims of their workers, if the seed has such. */
const DEADLY = 29;
/** More than such a job may have. Without a bound, a worker that miscounts would make the run endless. */
const DEADLY_CLAIMS_MAX = 8;
/** Timers round up. */
const SLACK_MS = 5;
const USUAL_WAYS = ["returns", "completes"] as const;
const RARE_WAYS = ["throws", "completes twice", "hides a failure", "gives up", "postpones", "postpones"] as const;
type Way = (typeof USUAL_WAYS | typeof RARE_WAYS)[number];

/** Resolves with the error that the handler shall throw, if any. */
export async function handle(actor: Actor, job: Job<string>, worker: Worker): Promise<Error | undefined> {
  const attempt = begin(actor, job, worker);
  const { plan, jobs } = actor.stage;
  if (plan.hasDeadlyJobs && Number(job.value) % DEADLY === 0 && jobs.claims(job.id).length <= DEADLY_CLAIMS_MAX) {
    await endClaims(actor, attempt);
  }
  await keep(actor, job, attempt);
  // Half of the handlers return at an abort. The others take no notice, like a process that slept through it.
  const leaves = actor.chance(0.5) && job.signal.aborted;
  const failure = !leaves && actor.chance(0.3) ? await putGuarded(actor, job, attempt) : undefined;
  const refusal = ["refused", "no-space"].includes(codeOf(failure) ?? "") && actor.chance(0.5) ? (failure as Error) : undefined;
  const isBad = Number(job.value) % POISON === 0;
  const way = leaves ? "returns" : isBad || refusal !== undefined ? "throws" : actor.pick(actor.chance(0.7) ? USUAL_WAYS : RARE_WAYS);
  actor.say(`job ${job.id} ${way}`);
  const asked = await (hasTimedOut(actor, attempt) ? completeLate(actor, job, way) : finish(actor, job, attempt, way));
  const throwsToo = (way === "gives up" || way === "postpones") && actor.chance(0.3);
  const end: End =
    refusal !== undefined
      ? { kind: "postponed", dueAtMs: runtime.wallMs() }
      : throwsToo && way === "postpones"
        ? { kind: "failed" }
        : asked;
  const isStopped = end.kind === "failed" && worker.isStopping();
  const kind = job.signal.aborted ? "aborted" : isStopped ? "stopped" : undefined;
  attempt.end ??= { ...(kind === undefined ? end : { kind }), at: actor.now };
  attempt.isRunning = false;
  return refusal ?? (way === "throws" || throwsToo ? new Error("the job is bad") : undefined);
}

/** The tries that count against the concurrency of this worker. */
export function seatedTries(actor: Actor, worker: Worker): readonly Try[] {
  return actor.stage.jobs.tries.filter((one) => one.worker === worker && one.isRunning && !hasTimedOut(actor, one));
}

function hasTimedOut(actor: Actor, { timesOutAt }: Try): boolean {
  return actor.process.steadyMs() >= timesOutAt;
}

function begin(actor: Actor, job: Job<string>, worker: Worker): Try {
  const { jobs } = actor.stage;
  const { id, value, tries } = job;
  const all = jobs.claims(id);
  const claims = all.filter((claim) => claim.tries === tries && mayBeginUnder(actor, claim, worker));
  const attempt: Try = { id, tries, claims, worker, timesOutAt: actor.process.steadyMs() + worker.timeoutMs, isRunning: true };
  const text = `try ${tries} of job ${id}`;
  actor.say(`begins ${text}`);
  jobs.tries.push(attempt);
  if (claims.length === 1 && claims[0] !== undefined) {
    jobs.workers.set(leaseOf(claims[0]), worker);
  }
  actor.demand(ONE_WORKER, claims.length > 0, `${text} begins without a claim of its own`);
  actor.demand("no job is lost", actor.history.of(VALUES + id)[0]?.entry?.value === value, `${text} has the value ${value}`);
  const dueAtMs = jobs.dueAtMs.get(value);
  if (dueAtMs !== undefined && all.length === 1) {
    actor.demand("a delayed job is not early", runtime.wallMs() >= dueAtMs, `${text} is ${dueAtMs - runtime.wallMs()} ms early`);
  }
  judgeSeats(actor, worker, text);
  job.signal.addEventListener("abort", () => onAbort(actor, job, attempt));
  return attempt;
}

/** Whether the claim may be this worker's, and is neither used nor given back. It may have been lost while its answer travelled. */
function mayBeginUnder({ history, stage: { jobs } }: Actor, claim: Place, worker: Worker): boolean {
  const isOurs = claim.revision > worker.floor && (jobs.workers.get(leaseOf(claim)) ?? worker) === worker;
  const isUsed = jobs.triesOf(claim).some(({ claims }) => claims.length === 1);
  const gone = history.of(claim.key).find(({ revision, entry }) => revision > claim.revision && entry === undefined);
  return isOurs && !isUsed && !(gone?.isRestored === false && jobs.isHeld(claim, gone.revision - 1));
}

function judgeSeats(actor: Actor, worker: Worker, text: string): void {
  const seated = seatedTries(actor, worker);
  actor.demand("a worker keeps to its concurrency", seated.length <= worker.concurrency, `it runs ${seated.length} jobs`);
  if (seated.some(({ claims }) => claims.length > 0 && claims.every(({ lost }) => lost >= LOST_FREE))) {
    actor.demand("a job that has lost two claims runs alone", seated.length === 1, `with ${text} it runs ${seated.map(({ id }) => id)}`);
  }
}

function onAbort(actor: Actor, job: Job<string>, attempt: Try): void {
  const isTimeout = codeOf(job.signal.reason) === "timeout";
  attempt.end ??= { kind: isTimeout ? "timed out" : "aborted", at: actor.now };
  if (isTimeout) {
    actor.stage.cluster.tally.add("try timed out");
    actor.demand(TIMES_OUT, hasTimedOut(actor, attempt), `job ${job.id} times out early`);
  }
}

/** As a job that crashes its process: the worker loses all of its claims. */
async function endClaims(actor: Actor, { claims }: Try): Promise<void> {
  for (const lease of claims.map(leaseOf)) {
    actor.stage.revoked.add(lease);
    await call(actor, { name: `delete the worker ${lease}`, options: {}, isWrite: true }, () => actor.store.delete(WORKERS + lease));
  }
}

/** Works for some time, or until the signal aborts. As for a lock, the news of a revoke or a restore may take as long as a watch. */
async function keep(actor: Actor, job: Job<string>, attempt: Try): Promise<void> {
  const { history, stage, weather, now: since } = actor;
  const { claims, worker, timesOutAt } = attempt;
  const { signal } = job;
  await actor.poll(actor.pick([0, 0, 0, 100, 100, 500, 500, 4000]), () => {
    const isRevoked = claims.some((claim) => stage.revoked.has(leaseOf(claim)));
    const isUnforeseen = isRevoked || weather.had(0, "restore", "force");
    const known = isUnforeseen ? weather.dueRevision(since, weather.timeoutMs) : history.revision;
    if (claims.every((claim) => claim.revision <= known && !history.some(known, (revision) => stage.jobs.isHeld(claim, revision)))) {
      // Only the getter can notice a pause.
      const isAborted = (weather.hasRun(worker.from) ? signal : job.signal).aborted;
      actor.demand("a job's signal aborts before another worker can have it", isAborted, `the claim of ${job.id} is gone`);
    }
    if (weather.isCalm(worker.from) && !isRevoked && !actor.isClosed && !hasTimedOut(actor, attempt)) {
      actor.demand(STOPS, !signal.aborted, `job ${job.id} is aborted: ${describe(signal.reason)}`);
    }
    if (weather.hasRun(since) && actor.process.steadyMs() > timesOutAt + SLACK_MS) {
      actor.demand(TIMES_OUT, signal.aborted, `the signal of job ${job.id} has not aborted`);
    }
    return !signal.aborted;
  });
}

/** A try whose `complete` has succeeded counts as failed too, but its job is gone. */
async function finish(actor: Actor, job: Job<string>, attempt: Try, way: Way): Promise<End> {
  switch (way) {
    case "returns":
      return { kind: "returned" };
    case "gives up": {
      const reason = `it is hopeless ${actor.stage.unique()}`;
      job.fail(actor.pick([reason, new Error(reason)]));
      return { kind: "gave up", reason };
    }
    case "postpones": {
      const delayMs = actor.pick([0, 50, 1500]);
      job.postpone(delayMs);
      return { kind: "postponed", dueAtMs: runtime.wallMs() + delayMs };
    }
    case "hides a failure":
      await job.complete(() => Promise.reject(new Error("no result"))).catch(() => undefined);
      return { kind: "failed" };
    case "completes":
      await complete(actor, job, attempt);
      return { kind: "failed" };
    case "completes twice":
      await Promise.all([complete(actor, job, attempt), complete(actor, job, attempt)]);
      return { kind: "failed" };
    case "throws":
      return { kind: "failed" };
  }
}

/** After a pause, the handler may wake before the timer of its timeout. It lets that fire. */
async function completeLate(actor: Actor, job: Job<string>, way: Way): Promise<End> {
  await actor.sleep(SLACK_MS);
  if (way === "completes") {
    const key = RESULTS + job.id;
    const isRefused = await job
      .complete((tx) => tx.put(key, "late"))
      .then(
        () => false,
        () => true,
      );
    actor.demand(ABORT_ENDS, isRefused, `job ${job.id} is completed after its timeout`);
  }
  return { kind: "failed" };
}

/** Resolves with its error, if any. */
async function putGuarded(actor: Actor, job: Job<string>, attempt: Try): Promise<unknown> {
  const [key, options] = [`progress/${job.id}`, actor.bounds()];
  const result = await write(actor, { name: "put under a claim", key, options, explains: mayBeLost(actor, job, attempt) }, (mint) =>
    job.guard(actor.store).put(
      key,
      mint((version) => demandClaim(actor, attempt, version)),
      options,
    ),
  );
  return result.ok ? undefined : result.error;
}

async function complete(actor: Actor, job: Job<string>, attempt: Try): Promise<void> {
  const { history, weather, now: from } = actor;
  const key = RESULTS + job.id;
  attempt.mayBeRefused = () => weather.had(from, "fence", "alarm", "full");
  const onApplied = (version: Version): void => {
    const [before, after] = [version.revision - 1, version.revision].map((revision) => history.entry(VALUES + job.id, revision));
    actor.demand("no job is completed twice", before !== undefined && after === undefined, `${key} at revision ${version.revision}`);
    demandClaim(actor, attempt, version);
  };
  const leftMs = attempt.timesOutAt - actor.process.steadyMs();
  const options = { timeoutMs: Number.isFinite(leftMs) ? leftMs : undefined };
  await write(actor, { name: "complete", key, options, takes: "many", explains: mayBeLost(actor, job, attempt) }, (mint) =>
    job.complete((tx) => {
      tx.put(key, mint(onApplied));
      return true as const;
    }),
  );
}

function demandClaim(actor: Actor, { claims }: Try, { key, revision }: Version): void {
  const isHeld = claims.some((claim) => actor.stage.jobs.isHeld(claim, revision - 1));
  actor.demand(NEEDS_CLAIM, isHeld, `it writes ${key} at revision ${revision}`);
}

function mayBeLost(actor: Actor, job: Job<string>, { claims }: Try): (code: string) => boolean {
  const { history, stage } = actor;
  const floor = history.revision;
  const wasGone = (): boolean => claims.some((claim) => history.some(floor, (revision) => !stage.jobs.isHeld(claim, revision)));
  return (code) => code === "lost" && (job.signal.aborted || wasGone());
}
