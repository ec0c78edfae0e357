/** What a worker does with one job of the shared queue, and what it may rely on meanwhile. */
import type { Job } from "../../../src/client/index.ts";
import { runtime } from "../../../src/client/runtime.ts";
import type { Actor } from "../actor.ts";
import type { Version } from "../world/history.ts";
import { leaseOf, RESULTS, type Try, VALUES } from "../world/jobs.ts";
import { describe } from "./call.ts";
import { write } from "./write.ts";

export const STOPS = "a worker that stops lets its handlers finish";
export const ONE_WORKER = "a job has one worker at a time";
export const NEEDS_CLAIM = "a worker that lost its claim commits nothing";
/** Every job whose value is a multiple of this fails in each try. */
const POISON = 9;
const USUAL_ENDS = ["returns", "completes"] as const;
const RARE_ENDS = ["throws", "completes twice", "hides a failure"] as const;

/** Resolves with the error that the handler shall throw, if any. `from` is the time when the worker started. */
export async function handle(actor: Actor, job: Job<string>, from: number): Promise<Error | undefined> {
  const attempt = begin(actor, job);
  await keep(actor, job, attempt, from);
  // Half of the handlers return at an abort. The others take no notice, like a process that slept through it.
  const givesUp = actor.chance(0.5) && job.signal.aborted;
  if (!givesUp && actor.chance(0.3)) {
    await putGuarded(actor, job, attempt);
  }
  const isBad = Number(job.value) % POISON === 0;
  const way = givesUp ? "returns" : isBad ? "throws" : actor.pick(actor.chance(0.8) ? USUAL_ENDS : RARE_ENDS);
  actor.say(`job ${job.id} ${way}`);
  if (way === "returns") {
    actor.stage.jobs.returned.set(attempt, { wasAborted: job.signal.aborted });
  } else if (way === "hides a failure") {
    await job.complete(() => Promise.reject(new Error("no result"))).catch(() => undefined);
  } else if (way === "completes") {
    await complete(actor, job, attempt);
  } else if (way === "completes twice") {
    await Promise.all([complete(actor, job, attempt), complete(actor, job, attempt)]);
  }
  return way === "throws" ? new Error("the job is bad") : undefined;
}

function begin(actor: Actor, { id, value, tries }: Job<string>): Try {
  const { jobs } = actor.stage;
  const claims = jobs.claims(id);
  const attempt = { id, tries, claims: claims.filter((claim) => claim.tries === tries) };
  const text = `try ${tries} of job ${id}`;
  actor.say(`begins ${text}`);
  jobs.tries.push(attempt);
  const begun = jobs.tries.filter((other) => other.id === id && other.tries === tries).length;
  actor.demand(ONE_WORKER, begun <= attempt.claims.length, `${text} begins without a claim of its own`);
  actor.demand("no job is lost", actor.history.of(VALUES + id)[0]?.entry?.value === value, `${text} has the value ${value}`);
  const dueAtMs = jobs.dueAtMs.get(value);
  if (dueAtMs !== undefined && claims.length === 1) {
    actor.demand("a delayed job is not early", runtime.wallMs() >= dueAtMs, `${text} is ${dueAtMs - runtime.wallMs()} ms early`);
  }
  return attempt;
}

/** Works for some time, or until the signal aborts. As for a lock, the news of a revoke or a restore may take as long as a watch. */
async function keep(actor: Actor, job: Job<string>, { claims }: Try, from: number): Promise<void> {
  const { history, stage, weather, now: since } = actor;
  const { signal } = job;
  await actor.poll(actor.pick([0, 0, 0, 100, 100, 500, 500, 4000]), () => {
    const isRevoked = claims.some((claim) => stage.revoked.has(leaseOf(claim)));
    const isUnforeseen = isRevoked || weather.had(0, "restore", "force");
    const known = isUnforeseen ? weather.dueRevision(since, weather.timeoutMs) : history.revision;
    if (claims.every((claim) => claim.revision <= known && !history.some(known, (revision) => stage.jobs.isHeld(claim, revision)))) {
      // Only the getter can notice a pause.
      const isAborted = (weather.hasRun(from) ? signal : job.signal).aborted;
      actor.demand("a job's signal aborts before another worker can have it", isAborted, `the claim of ${job.id} is gone`);
    }
    if (weather.isCalm(from) && !isRevoked && !actor.isClosed) {
      actor.demand(STOPS, !signal.aborted, `job ${job.id} is aborted: ${describe(signal.reason)}`);
    }
    return !signal.aborted;
  });
}

async function putGuarded(actor: Actor, job: Job<string>, attempt: Try): Promise<void> {
  const [key, options] = [`progress/${job.id}`, actor.bounds()];
  await write(actor, { name: "put under a claim", key, options, explains: mayBeLost(actor, job, attempt) }, (mint) =>
    job.guard(actor.store).put(
      key,
      mint((version) => demandClaim(actor, attempt, version)),
      options,
    ),
  );
}

async function complete(actor: Actor, job: Job<string>, attempt: Try): Promise<void> {
  const { history } = actor;
  const key = RESULTS + job.id;
  const onApplied = (version: Version): void => {
    const [before, after] = [version.revision - 1, version.revision].map((revision) => history.entry(VALUES + job.id, revision));
    actor.demand("no job is completed twice", before !== undefined && after === undefined, `${key} at revision ${version.revision}`);
    demandClaim(actor, attempt, version);
  };
  await write(actor, { name: "complete", key, options: {}, takes: "many", explains: mayBeLost(actor, job, attempt) }, (mint) =>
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
