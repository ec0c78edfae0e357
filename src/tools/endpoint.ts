/** `endpoint`, with etcdctl's output. A command that is not built must say so, and never pretend to succeed. */

import { hasServerCode } from "../client/calls/call-error.ts";
import { PASS_LOGIN } from "../client/calls/denial.ts";
import { StartWait } from "../client/calls/start-wait.ts";
import { messageOf } from "../client/checks.ts";
import { Cluster, KV, Maintenance, type StatusResponse } from "../client/wire/etcd.ts";
import type { Decoded, Method } from "../client/wire/protobuf.ts";
import { ALARM_TYPES, Upkeep } from "../connect/wire.ts";
import { CliError, EXIT, refusal } from "../terminal/errors.ts";
import { isSet, numberFlag, parseSwitch, textFlag, variable } from "../terminal/flags.ts";
import { fieldLines, framedTable, goMessage, headerLines } from "../terminal/output/go.ts";
import { note, type Result } from "../terminal/output/print.ts";
import { bytesOf, quote } from "../terminal/output/text.ts";
import type { Command, Group, StoreJob } from "./frame/command.ts";

type Status = Decoded<typeof StatusResponse> & { readonly endpoint: string };
type Health = { readonly endpoint: string; readonly health: boolean; readonly took: string; readonly error: string | undefined };

const formats = ["simple", "json", "fields", "table"];
/** The flag that `endpointsOf` reads. */
export const CLUSTER_FLAG = { "--cluster": "ask all members, not only --endpoints" };
/** The columns of etcdctl 3.5. Later releases put more between them, which would break the scripts that count ours. */
const STATUS_HEADINGS = "ENDPOINT,ID,VERSION,DB SIZE,IS LEADER,IS LEARNER,RAFT TERM,RAFT INDEX,RAFT APPLIED INDEX,ERRORS".split(",");
const HASH_NAMES = { compactRevision: "compact_revision", hashRevision: "hash_revision" };

const health: Command = {
  name: "health",
  needs: "store",
  summary: "check that each server can do a linearizable read, and that no alarm stands",
  flags: CLUSTER_FLAG,
  formats,
  async run(job) {
    const all = await Promise.all((await askedEndpoints(job)).map((endpoint) => healthOf(job, endpoint)));
    const rows = all.map(({ endpoint, health, took, error = "" }) => [endpoint, health, took, error]);
    await job.show({
      simple: () =>
        all.flatMap(({ endpoint, health, took }) =>
          health ? `${endpoint} is healthy: successfully committed proposal: took = ${took}` : [],
        ),
      json: () => all,
      fields: () =>
        rows.flatMap(([endpoint, Health, Took, error]) => [...fieldLines({ Endpoint: `"${endpoint}"`, Health, Took, Error: error }), ""]),
      table: () => framedTable(["ENDPOINT", "HEALTH", "TOOK", "ERROR"], rows),
    });
    const failures = all.flatMap(({ endpoint, health, error }) =>
      health ? [] : `${endpoint} is unhealthy: failed to commit proposal: ${error}`,
    );
    if (failures.length > 0) {
      if (textFlag(job.flags, "writeOut") === "simple") {
        note(failures.join("\n"));
      }
      throw refusal("unhealthy cluster", "synod endpoint status --cluster");
    }
  },
};

const status: Command = {
  name: "status",
  needs: "store",
  summary: "show the version, size and role of each server",
  flags: CLUSTER_FLAG,
  formats,
  async run(job) {
    const { all, round } = await askAll(job, "status", (endpoint) => askAt(job, endpoint, Maintenance.status, {}));
    await job.show({
      ...rowsResult(STATUS_HEADINGS, all.map(statusRow)),
      json: () => all.map(statusJson),
      fields: () => all.flatMap(statusFields),
    });
    return round.end();
  },
};

const hashkv: Command = {
  name: "hashkv",
  needs: "store",
  summary: "show a checksum of each server's data; all must have the same at one revision",
  flags: { ...CLUSTER_FLAG, "--rev <revision>": "the revision (default: the newest)" },
  formats,
  async run(job) {
    const revision = numberFlag(job.flags, "rev") ?? 0;
    const { all, round } = await askAll(job, "hash", (endpoint) => askAt(job, endpoint, Upkeep.hashKv, { revision }));
    await job.show({
      ...rowsResult(
        ["ENDPOINT", "HASH"],
        all.map(({ endpoint, hash }) => [endpoint, hash]),
      ),
      json: () => all.map(({ endpoint, ...rest }) => ({ Endpoint: endpoint, HashKV: goMessage(rest, HASH_NAMES) })),
      fields: () =>
        all.flatMap(({ endpoint, header, hash, hashRevision }) => [
          ...headerLines(header, { Endpoint: quote(endpoint), Hash: hash, HashRevision: hashRevision }),
          "",
        ]),
    });
    return round.end();
  },
};

/** Questions to single servers. */
export const endpoint: Group = {
  name: "endpoint",
  summary: "show the health or status of each server",
  commands: [health, status, hashkv],
};

/** A hidden command of etcdctl that fails with status 4. `instead` names the command of the program `synod` that does the job. */
export function missing(name: string, instead?: string): Command {
  const hint = `etcdctl, if the servers are etcd${instead === undefined ? "" : `\nfor Synod, run the program 'synod' with: ${instead}`}`;
  const run = () => Promise.reject(new CliError(`etcdctl's command '${name}' is not supported`, { exitCode: EXIT.serverError, hint }));
  return { name, summary: "", isRaw: true, run };
}

/** The servers of a command that asks each one. */
export async function endpointsOf({ flags, caller, connection }: StoreJob): Promise<readonly string[]> {
  if (isSet(flags, "cluster")) {
    return (await caller.read(Cluster.memberList, {})).members.flatMap(({ clientUrls }) => clientUrls);
  }
  // Scripts look for an endpoint as they wrote it. One without a port cannot be dialled in that form.
  const { endpoints, typedEndpoints } = connection;
  return typedEndpoints?.every((typed) => /:\d+\/?$/.test(typed)) ? typedEndpoints : endpoints;
}

/** Only the commands of `endpoint` read ETCDCTL_CLUSTER. */
function askedEndpoints(job: StoreJob): Promise<readonly string[]> {
  const cluster = parseSwitch(variable(process.env, "ETCDCTL_CLUSTER") ?? "false", "ETCDCTL_CLUSTER");
  return endpointsOf({ ...job, flags: { cluster, ...job.flags } });
}

/** Calls one server, and waits for it to start even if others run. */
export function askAt<I, O>({ caller, connection }: StoreJob, endpoint: string, method: Method<I, O>, request: I): Promise<O> {
  return new StartWait(connection).run(() => caller.at(endpoint, method, request));
}

async function healthOf(job: StoreJob, endpoint: string): Promise<Health> {
  const askedAt = performance.now();
  const failure = await readFailure(job, endpoint);
  const took = `${(performance.now() - askedAt).toFixed(6)}ms`;
  const error = failure ?? (await alarmsText(job, endpoint));
  return { endpoint, health: error === undefined, took, error };
}

/** A server that denies the read has a quorum, so that is no failure. */
function readFailure(job: StoreJob, endpoint: string): Promise<string | undefined> {
  return askAt(job, endpoint, KV.range, { key: bytesOf("health") }).then(
    () => undefined,
    (thrown: unknown) =>
      hasServerCode(thrown, "permission-denied") ? undefined : messageOf(thrown).replace(PASS_LOGIN, "; log in with --user"),
  );
}

/** In etcdctl's words; undefined without an alarm. */
function alarmsText(job: StoreJob, endpoint: string): Promise<string | undefined> {
  return askAt(job, endpoint, Upkeep.alarm, {}).then(
    ({ alarms }) => (alarms.length === 0 ? undefined : `Active Alarm(s): ${alarms.map(({ alarm }) => `${ALARM_TYPES[alarm]} `).join("")}`),
    () => "Unable to fetch the alarm list",
  );
}

/** The answers of all servers that gave one, each with its endpoint. */
async function askAll<T extends object>(job: StoreJob, what: string, ask: (endpoint: string) => Promise<T>) {
  const answerOf = async (endpoint: string) => ({ ...(await ask(endpoint)), endpoint });
  const round = new Round(await askedEndpoints(job));
  const answers = await Promise.all(round.endpoints.map((one) => round.orNote(`get the ${what} of endpoint ${one}`, answerOf(one))));
  return { all: answers.filter((answer) => answer !== undefined), round };
}

/** One question to each of several servers. If one fails, the others are still asked. */
export class Round {
  readonly endpoints: readonly string[];
  private readonly failures: unknown[] = [];

  constructor(endpoints: readonly string[]) {
    this.endpoints = endpoints;
  }

  /** One server's answer, or undefined after a note that `action` failed. */
  orNote<T>(action: string, answer: Promise<T>): Promise<T | undefined> {
    return answer.catch((error: unknown) => {
      this.failures.push(error);
      note(`Failed to ${action} (${messageOf(error)})`);
      return undefined;
    });
  }

  /** The exit status. If every server has failed, it throws as a request to one would: the password may be wrong. */
  end(): number {
    if (this.failures.length > 0 && this.failures.length === this.endpoints.length) {
      throw this.failures[0];
    }
    return this.failures.length === 0 ? EXIT.ok : EXIT.error;
  }
}

/** Rows as lines with commas, or as a table. */
export function rowsResult(headings: readonly string[], rows: ReadonlyArray<readonly unknown[]>): Result {
  return { simple: () => rows.map((row) => row.join(", ")), table: () => framedTable(headings, rows) };
}

function statusRow({ endpoint, header: { memberId }, version, dbSize, leader, isLearner, errors, ...raft }: Status): readonly unknown[] {
  const progress = [raft.raftTerm, raft.raftIndex, raft.raftAppliedIndex];
  return [endpoint, memberId.toString(16), version, sizeText(dbSize), leader === memberId, isLearner, ...progress, errors.join(", ")];
}

/** Go shows `downgradeInfo` whenever the server has sent it, even if it is empty. */
function statusJson({ endpoint, downgradeInfo, ...rest }: Status): object {
  return { Endpoint: endpoint, Status: { ...goMessage(rest, {}), downgradeInfo: downgradeInfo && goMessage(downgradeInfo) } };
}

function statusFields({ endpoint, header, leader, isLearner, errors, downgradeInfo, ...rest }: Status): readonly string[] {
  return [
    ...headerLines(header, { Version: quote(rest.version), StorageVersion: quote(rest.storageVersion) }),
    ...fieldLines({ Size: rest.dbSize, SizeInUse: rest.dbSizeInUse, SizeQuota: rest.dbSizeQuota }, "DB"),
    ...fieldLines({ Leader: leader, IsLearner: isLearner }),
    ...fieldLines({ Index: rest.raftIndex, Term: rest.raftTerm, AppliedIndex: rest.raftAppliedIndex }, "Raft"),
    ...fieldLines({ Errors: `[${errors.join(" ")}]`, Endpoint: quote(endpoint) }),
    ...fieldLines({ TargetVersion: quote(downgradeInfo?.targetVersion ?? ""), Enabled: downgradeInfo?.enabled ?? false }, "Downgrade"),
    "",
  ];
}

/** In powers of 1000, with a decimal below 10: `4.1 kB`, `20 kB`. */
export function sizeText(bytes: number): string {
  const power = Math.floor((String(bytes).length - 1) / 3);
  const size = Math.round((10 * bytes) / 1000 ** power) / 10;
  // Go rounds a half to the even number.
  const whole = size % 2 === 0.5 ? Math.floor(size) : Math.round(size);
  return `${power > 0 && size < 10 ? size.toFixed(1) : whole} ${["B", "kB", "MB", "GB", "TB"][power]}`;
}
