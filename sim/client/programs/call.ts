/** Makes one call of the public API, and checks what all calls promise: its time, its signal and its error. */
import { type RequestOptions, StoreError, type StoreErrorCode } from "../../../src/client/index.ts";
import type { Actor } from "../actor.ts";
import { PROMPT_MS } from "../weather.ts";
import { FOUNDING_MS } from "../world/operator.ts";

export type Call = {
  readonly name: string;
  readonly options: RequestOptions & { readonly stale?: boolean | undefined };
  /**
   * `many`: the client's timeout bounds each of its requests, and its own the whole. `pages`: either bounds each request. `turn`: it waits
   * for other programs. `work`: it also waits for the program's own work. `watch`: it waits for a watch, which may be silent for
   * longer than the timeout. Default: it is one request.
   */
  readonly takes?: "many" | "pages" | "turn" | "work" | "watch";
  readonly isWrite?: boolean;
  /** It must wait until the store takes writes again. */
  readonly outlasts?: boolean;
  /** Whether the state of the store explains this code. */
  readonly explains?: (code: StoreErrorCode) => boolean;
};

/** `floor`: the store's revision at the time `from` of the call. */
export type Result<T> = { readonly from: number; readonly floor: number } & (
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly error: unknown }
);

/** Timers round up. */
const SLACK_MS = 20;
const AT_ONCE_MS = 100;
const SLOW_CLOCK = 1.011;
/** The least timeouts with which a call must succeed: in calm, and beside one failed server. */
const ENOUGH_MS = { calm: 400, failover: 5000 } as const;

/** Never rejects. */
export async function call<T>(actor: Actor, what: Call, run: () => Promise<T>): Promise<Result<T>> {
  const { name, options, takes } = what;
  const { now: from, requests, weather } = actor;
  const begun = { from, floor: actor.history.revision };
  let abortedAt = options.signal?.aborted === true ? from : Number.POSITIVE_INFINITY;
  const onAbort = (): void => {
    abortedAt = actor.now;
  };
  options.signal?.addEventListener("abort", onAbort);
  let isOpen = true;
  actor.process.after(
    SLACK_MS,
    () => isOpen && takes !== "pages" && takes !== "work" && actor.demand("a request keeps the process alive", actor.process.isHeld, name),
  );
  const result: Result<T> = await run().then(
    (value) => ({ ...begun, ok: true, value }),
    (error: unknown) => ({ ...begun, ok: false, error }),
  );
  isOpen = false;
  options.signal?.removeEventListener("abort", onAbort);
  const text = `${name} from ${Math.round(from)} with timeoutMs ${options.timeoutMs}: ${result.ok ? "ok" : describe(result.error)}`;
  actor.say(text);
  if (weather.hasRun(from) && takes !== "pages" && takes !== "work") {
    const startMs = actor.reachedAt >= from ? (actor.plan.options.waitForStartMs ?? 0) : 0;
    const queueMs = Math.max(0, actor.queuesUntil - from);
    const limitMs =
      options.timeoutMs ?? (takes === undefined || takes === "watch" ? weather.timeoutMs + startMs + queueMs : Number.POSITIVE_INFINITY);
    actor.demand("a call ends within its timeout", actor.now - from <= limitMs * SLOW_CLOCK + SLACK_MS, text);
    const isObeyed = actor.now <= abortedAt + SLACK_MS && (result.ok || result.error === options.signal?.reason || actor.isClosed);
    // One packet can bring the refusal of a call, and then end the lock whose signal it has. The rejection is on its way by then.
    const isTie = actor.now === abortedAt && abortedAt > from && !result.ok && codeOf(result.error) === "permission-denied";
    actor.demand("an aborted call rejects with the reason of its signal", actor.now < abortedAt || isTie || isObeyed, text);
  }
  if (result.ok && takes === undefined) {
    actor.demand("observe is told of each request", actor.requests > requests, text);
    actor.reachedAt = Math.min(actor.reachedAt, actor.now);
    if (actor.plan.options.discover === true && weather.troubles(from - 2 * PROMPT_MS, actor.now + PROMPT_MS).length === 0) {
      weather.discoveredAt = Math.min(weather.discoveredAt, actor.now + PROMPT_MS);
    }
  }
  if (!actor.isClosed && (result.ok || result.error !== options.signal?.reason)) {
    judgeEnd(actor, what, result, text);
  }
  return result;
}

export function codeOf(error: unknown): StoreErrorCode | undefined {
  return error instanceof StoreError ? error.code : undefined;
}

/** Whether the error says that no server has served the call. */
export function isUnserved(error: unknown): boolean {
  return ["connection", "unavailable", "timeout"].includes(codeOf(error) ?? "");
}

export function describe(error: unknown): string {
  return error instanceof StoreError ? `${error.code}, ${error.outcome}: ${error.message}` : String(error);
}

function judgeEnd(actor: Actor, what: Call, result: Result<unknown>, text: string): void {
  const { weather, stage } = actor;
  const { from } = result;
  const error = result.ok ? undefined : result.error;
  const code = codeOf(error);
  // One new login is due. A call that outlasts the new token too, whose end is rounded to a second, may fail.
  if (actor.now - from < (stage.plan.tokens?.tokenTtlMs ?? 0) - 1000 && !weather.had(from, "logout")) {
    actor.demand("the client logs in again when its token expires", code !== "unauthenticated", text);
  }
  if (code === "refused" || code === "no-space") {
    judgeRefusal(actor, what, { code, from }, text);
  } else if (!result.ok && !isUnserved(error) && !(code === "unauthenticated" && stage.plan.tokens !== undefined)) {
    const isExplained = code === "session-expired" ? weather.had(0, "evict", "restore", "force") : code && what.explains?.(code);
    actor.demand(
      "an error's code names its cause",
      isExplained === true || (code === "permission-denied" && weather.had(from, "deny")),
      text,
    );
  }
  if (what.options.timeoutMs === undefined || (what.takes !== "turn" && what.takes !== "work")) {
    judgeService(actor, what, result, text);
  }
}

function judgeRefusal(actor: Actor, what: Call, { code, from }: { readonly code: string; readonly from: number }, text: string): void {
  const { weather, stage } = actor;
  stage.cluster.tally.add(`call failed with ${code}`);
  actor.demand(
    "an error's code names its cause",
    code === "refused" ? weather.had(from, "fence") : weather.had(from, "alarm", "full"),
    text,
  );
  actor.demand("locks and elections outlast a fence and a full store", what.outlasts !== true, text);
}

function judgeService(actor: Actor, { options, isWrite, takes }: Call, result: Result<unknown>, text: string): void {
  const { weather, stage, plan } = actor;
  const { from } = result;
  const isServed = result.ok || !isUnserved(result.error);
  const timeoutMs = options.timeoutMs ?? weather.timeoutMs;
  const soon = from + AT_ONCE_MS + actor.passwordMs;
  if (soon < FOUNDING_MS && options.timeoutMs === undefined && plan.endpoints !== "proxy") {
    if (plan.options.waitForStartMs !== undefined) {
      actor.demand("waitForStartMs waits for the store", isServed || actor.now > FOUNDING_MS + SLACK_MS, text);
    } else {
      actor.demand("a call fails at once if no server listens", actor.now < soon, text);
    }
  }
  if (takes === "watch" && !weather.isCalm(from - weather.silenceMs)) {
    return;
  }
  if (timeoutMs >= ENOUGH_MS.calm && weather.isCalm(from)) {
    actor.demand("a call succeeds while nothing is wrong", isServed, text);
  } else if (timeoutMs >= ENOUGH_MS.failover && weather.canFailOver(from) && !(isWrite && stage.plan.etcdVersion !== undefined)) {
    actor.demand("failover is automatic", isServed, text);
  }
  const isOnlyCut = weather.troubles(from).every(({ kind }) => kind === "cut") && plan.endpoints !== "proxy";
  if (
    options.stale === true &&
    !("at" in options) &&
    takes === undefined &&
    timeoutMs >= ENOUGH_MS.calm &&
    isOnlyCut &&
    !stage.plan.tokens
  ) {
    actor.demand("a stale read needs no quorum", isServed, text);
  }
}
