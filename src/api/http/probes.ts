/**
 * `/livez` says whether this process works, `/readyz` whether clients should come here: for supervisors, in etcd's words. Only a process that a
 * restart would help may fail the first, so it asks for no quorum.
 */
import { AlarmType, Maintenance } from "../../gen/etcd/rpc_pb.js";
import type { Caller } from "../../grpc/caller.js";
import type { Handlers } from "../../grpc/service.js";
import { Refusal } from "../etcd/errors.js";
import { OK, SERVICE_UNAVAILABLE, sendText } from "./answers.js";
import { ask, tryRead } from "./health.js";
import type { HttpRequest } from "./request.js";

/** Resolves to the problem, or to undefined if the check passes. It may also reject with a Refusal. */
type Check = (services: Handlers, caller: Caller) => Promise<string | undefined>;

const CHECKS: ReadonlyMap<string, Check> = new Map<string, Check>([
  ["data_corruption", findCorruption],
  ["serializable_read", (services, caller) => tryRead(services, caller, true)],
  ["linearizable_read", (services, caller) => tryRead(services, caller, false)],
  ["non_learner", findLearner],
]);
const PROBES: ReadonlyArray<readonly [path: string, checks: readonly string[]]> = [
  ["/livez", ["serializable_read"]],
  ["/readyz", [...CHECKS.keys()]],
];

/** The checks behind each path. Below a probe each of its checks has a path of its own, such as `/readyz/linearizable_read`. */
export const PROBE_PATHS: typeof PROBES = PROBES.flatMap(([path, checks]) => [
  [path, checks] as const,
  ...checks.map((check) => [`${path}/${check}`, [check]] as const),
]);

/** Answers with a line for each check that fails. The parameter `verbose` asks for the others, `exclude` leaves one out. */
export async function showProbe(services: Handlers, checks: readonly string[], { caller, query, response }: HttpRequest): Promise<void> {
  const parameters = new URLSearchParams(query);
  const wanted = checks.filter((check) => !parameters.getAll("exclude").includes(check));
  const flaws = await Promise.all(wanted.map((check) => flawOf(check, services, caller)));
  const lines = wanted.map((check, i) => (flaws[i] === undefined ? `[+]${check} ok\n` : `[-]${check} failed: ${flaws[i]}\n`)).join("");
  if (flaws.some((flaw) => flaw !== undefined)) {
    sendText(response, SERVICE_UNAVAILABLE, `${lines}\n`);
  } else {
    sendText(response, OK, `${parameters.has("verbose") ? lines : ""}ok\n`);
  }
}

async function flawOf(check: string, services: Handlers, caller: Caller): Promise<string | undefined> {
  try {
    return await CHECKS.get(check)?.(services, caller);
  } catch (error) {
    if (error instanceof Refusal) {
      return error.message;
    }
    throw error;
  }
}

async function findCorruption(services: Handlers, caller: Caller): Promise<string | undefined> {
  const { alarms } = await ask(services, caller, Maintenance.method.alarm, {});
  return alarms.some(({ alarm }) => alarm === AlarmType.CORRUPT) ? "alarm activated: CORRUPT" : undefined;
}

async function findLearner(services: Handlers, caller: Caller): Promise<string | undefined> {
  const { isLearner } = await ask(services, caller, Maintenance.method.status, {});
  return isLearner ? "not supported for learner" : undefined;
}
