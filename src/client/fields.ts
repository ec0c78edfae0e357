/**
 * Notices fields that a call does not know, since plain JavaScript has no compiler to do it. A field whose loss would give a wrong result
 * is refused. Any other gets one warning, because the program works without it.
 */
import { nearest } from "../base/suggest.ts";
import { invalid } from "./checks.ts";
import { StoreError } from "./error.ts";

/** The fields of one kind of argument. */
export type Shape = {
  readonly name: string;
  readonly known: readonly string[];
  /** Known fields that decide the result, with their names in other libraries. Those names, and slips of one letter, are refused. */
  readonly vital?: Readonly<Record<string, readonly string[]>>;
  /** Fields that ask for something which this argument cannot do, after the way to get it. They are refused. */
  readonly misplaced?: ReadonlyArray<readonly [advice: string, ...fields: string[]]>;
};

const BOUNDS = ["timeoutMs", "signal"];
const AT = ["revision", "rev", "atRevision"];
const TTL = ["ttl", "ttlMs", "ttlSec", "ex", "px", "expire", "expires", "expiresIn", "expiry"];
const LEASE = ["leaseId"];
const AS_RANGE = [
  'for several keys give a range, such as { prefix: "app/" }, to getAll, watch or deleteRange',
  ...["prefix", "withPrefix", "isPrefix", "recursive", "from", "to", "end", "rangeEnd", "fromKey"],
] as const;
const AS_CONDITION = [
  "for a write with a condition use create, replace or txn",
  ...["if", "ifAbsent", "ifNotExists", "nx", "xx", "prevExist", "prevValue", "revision", "modRevision", "version"],
] as const;
const NO_DRY_RUN = ["to see what it would delete, read the keys", "dryRun"] as const;
const NO_LIMIT = ["a deletion has no limit; read the keys, and delete those", "limit"] as const;
const AFTER = ["startAfter", "cursor"];
const NO_CURSOR = ["only a listing goes on after a key; give a range with `from`", "after", ...AFTER] as const;

export const REQUEST: Shape = { name: "the options", known: BOUNDS };
export const READ: Shape = { ...REQUEST, known: [...BOUNDS, "at", "stale"], vital: { at: AT }, misplaced: [AS_RANGE, NO_CURSOR] };
const ORDER = { limit: [], reverse: ["desc", "descending"] };
export const HISTORY: Shape = {
  ...READ,
  known: [...READ.known, "limit", "reverse"],
  vital: { at: AT, ...ORDER },
  misplaced: [AS_RANGE, ["for earlier values give a revision as `at`", "after"]],
};
export const LIST: Shape = {
  ...READ,
  known: [...HISTORY.known, "after"],
  vital: { at: AT, ...ORDER, after: AFTER },
  misplaced: [AS_RANGE],
};
export const LIST_STEP: Shape = {
  ...REQUEST,
  known: ["limit", "reverse", "after"],
  vital: { ...ORDER, after: AFTER },
  misplaced: [AS_RANGE, ["a transaction reads the newest revision", "at", ...AT]],
};
export const PUT: Shape = {
  ...REQUEST,
  known: [...BOUNDS, "lease", "ttlSeconds"],
  vital: { ttlSeconds: TTL, lease: LEASE },
  misplaced: [AS_CONDITION],
};
export const PUT_STEP: Shape = { ...PUT, known: ["lease", "ttlSeconds"] };
export const DELETE: Shape = { ...REQUEST, misplaced: [AS_RANGE, AS_CONDITION, NO_LIMIT, NO_CURSOR, NO_DRY_RUN] };
export const LIVE: Shape = { ...REQUEST, misplaced: [AS_RANGE, NO_CURSOR, ["a live map has all keys of its range", "limit"]] };
export const HOLD: Shape = { ...REQUEST, known: [...BOUNDS, "ttlSeconds"], vital: { ttlSeconds: TTL } };
export const ADD: Shape = {
  ...REQUEST,
  known: [...BOUNDS, "delayMs", "id", "rememberSeconds"],
  vital: {
    delayMs: ["delay", "delaySeconds", "after", "startAfter", "at", "runAt"],
    id: ["jobId", "key", "jobKey", "singletonKey", "deduplication", "deduplicationId", "idempotencyKey"],
    rememberSeconds: ["rememberMs", "singletonSeconds"],
  },
  misplaced: [
    ["tries and their pauses are options of work", "tries", "attempts", "retries", "retryMs", "backoff"],
    ["a queue has no priorities, schedules or expiry", "priority", "repeat", "cron", "ttlSeconds", "lease", ...TTL],
  ],
};
export const WORK: Shape = {
  ...REQUEST,
  known: [...BOUNDS, "concurrency", "limit", "tries", "retryMs", "ttlSeconds"],
  vital: {
    tries: ["attempts", "maxAttempts", "maxTries", "retries", "maxRetries"],
    retryMs: ["backoff", "retryDelay"],
    ttlSeconds: TTL,
    limit: ["globalConcurrency"],
    timeoutMs: ["timeout", "timeoutSeconds", "expireInSeconds"],
  },
};
export const LIST_JOBS: Shape = { ...REQUEST, known: [...BOUNDS, ...LIST_STEP.known], vital: { ...ORDER, after: AFTER } };
export const WATCH: Shape = {
  ...READ,
  known: ["after", "previous", "signal"],
  vital: { after: ["at", ...AT, "startRevision", "fromRevision", "since"], previous: ["prevKv", "withPreviousKV"] },
  misplaced: [AS_RANGE],
};
export const PLAN: Shape = { name: "the plan", known: ["if", "do", "else"], vital: { else: ["otherwise", "failure"] } };
export const RANGE: Shape = {
  name: "the range",
  known: ["prefix", "from", "to"],
  vital: { to: ["end", "rangeEnd", "until", "stop", "before", "lt", "lte"], from: ["start", "gt", "gte"] },
  misplaced: [["it belongs in the options, after the range", "at", "after", "limit", "reverse", "previous"]],
};
export const DELETED_RANGE: Shape = { ...RANGE, misplaced: [NO_LIMIT, NO_CURSOR, NO_DRY_RUN] };
export const CONNECT: Shape = {
  name: "the options of connect",
  known: ["timeoutMs", "dialTimeoutMs", "waitForStartMs", "silenceMs", "tls", "login", "discover", "observe", "secret", "failsFast"],
  vital: { tls: ["credentials", "ssl", "secure", "ca", "cacert", "cert"], login: ["auth", "user", "username", "password"] },
};
/** Without endpoints, these fields would leave the client with another cluster than was meant. */
export const CONNECT_BY_DEFAULT: Shape = {
  ...CONNECT,
  misplaced: [["the endpoints are the first argument", "hosts", "host", "endpoints", "endpoint"]],
};
export const TLS: Shape = {
  name: "tls",
  known: ["ca", "cert", "key", "serverName", "insecureSkipVerify"],
  vital: { ca: ["rootCertificate", "cacert", "caFile"], cert: ["certChain", "certFile"], key: ["privateKey", "keyFile"] },
};

/** Fields that count only if they are `true`. */
const SWITCHES = ["stale", "reverse", "previous", "discover"];
/** A program that passes its data as options would otherwise fill the memory with warnings. */
const WARNINGS_MAX = 100;
const warned = new Set<string>();

/** Emits a process warning, unless it was emitted before. */
export function warnOnce(message: string): void {
  if (!warned.has(message) && warned.size < WARNINGS_MAX) {
    warned.add(message);
    process.emitWarning(message, "SynodWarning");
  }
}

/** Returns `options`, which must be an object of that shape. */
export function checked<T extends object>(shape: Shape, options: T): T {
  if (typeof options !== "object" || options === null || "aborted" in options) {
    throw invalid("options", options, "an object such as { signal } or { ttlSeconds }");
  }
  checkFields(shape, options);
  return options;
}

/** Throws or warns for each field of `given` that would be ignored. Whatever is not an object is left to the caller's own check. */
export function checkFields(shape: Shape, given: unknown): void {
  const fields: Readonly<Record<string, unknown>> = typeof given === "object" && !Array.isArray(given) ? Object(given) : {};
  const refusals: string[] = [];
  for (const [field, value] of Object.entries(fields)) {
    if (value === undefined) {
      continue;
    }
    if (!shape.known.includes(field)) {
      const { isLost, advice } = judge(shape, fields, field);
      if (isLost) {
        refusals.push(`unknown field ${field} in ${shape.name}; ${advice}`);
      } else {
        warnOnce(`unknown field ${field} in ${shape.name} is ignored; ${advice}`);
      }
    } else if (value && value !== true && SWITCHES.includes(field)) {
      onWrongSwitch(field, value);
    }
  }
  if (refusals.length > 0) {
    throw new StoreError(refusals.join(" Also: "), { code: "invalid-argument" });
  }
}

function onWrongSwitch(field: string, value: unknown): void {
  if (field === "reverse" || field === "previous") {
    throw invalid(field, value, "true or false");
  }
  warnOnce(`${field} is ignored: expected true or false`);
}

/** Whether the result depends on the unknown `field`, and what to write in its place. */
function judge(shape: Shape, given: Readonly<Record<string, unknown>>, field: string): { isLost: boolean; advice: string } {
  const { known, vital = {}, misplaced = [] } = shape;
  const isAmong = (names: readonly string[]): boolean => names.some((one) => plain(one) === plain(field));
  const near = nearest(field, known);
  const isSlipOf = (one: string): boolean => one === near && Math.abs(plain(one).length - plain(field).length) <= 1;
  // A deletion without an end is too dangerous to guess about.
  const otherwise = shape === DELETED_RANGE && "from" in given ? "to" : undefined;
  const [meant = otherwise] = Object.entries(vital).find(([one, others]) => isAmong(others) || isSlipOf(one)) ?? [];
  const [way] = misplaced.find(([, ...names]) => isAmong(names)) ?? [];
  const guess = meant ?? near;
  const asksForSomething = Boolean(given[field]) || given[field] === "";
  return {
    isLost: asksForSomething && (way !== undefined || (meant !== undefined && given[meant] === undefined)),
    advice: way ?? (guess === undefined ? `expected ${known.join(", ")}` : `did you mean ${guess}?`),
  };
}

function plain(field: string): string {
  return field.toLowerCase().replaceAll(/[-_]/g, "");
}
