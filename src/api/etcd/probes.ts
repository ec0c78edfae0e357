/**
 * `/livez` says whether this process works, `/readyz` whether clients should come here and the next member may be stopped: for
 * supervisors, in etcd's words. Only a process that a restart would help may fail the first, so it asks for neither quorum nor data.
 * `/health` says whether requests are answered, and no alarm stands in the way.
 */
import { MICROS_A_MILLI } from "../../base/time.ts";
import { AWAITS_VOTE } from "../../core/server/knowledge.ts";
import { endsWithin } from "../../core/server/lifecycle/waiting.ts";
import { PROBE_MS } from "../../core/server/requests/probe.ts";
import type { Server } from "../../core/server/server.ts";
import type { StoreError } from "../../core/server/terms/store-error.ts";
import { AlarmType } from "../gen/etcd/rpc_pb.ts";
import { ofStoreError } from "../rpc/terms/etcd-errors.ts";
import { alarmName, alarmsOf } from "./maintenance/maintenance-service.ts";

export type Probed = Pick<
  Server,
  "knowledge" | "status" | "isAlive" | "coordinator" | "read" | "readStale" | "nowMicros" | "clock" | "largeCommand"
>;

/** By then a command that held up a probe is known to be large. Kubernetes waits 1 s by default. */
const EXCUSED_AFTER_MS = 900;

type HealthQuery = { readonly serializable?: boolean; readonly exclude?: readonly string[] };

/** `run` gives the problem, or null if the check passes. */
export type Check<T = Probed> = { readonly name: string; readonly run: (server: T) => string | null | Promise<string | null> };

export const PROBES: ReadonlyArray<readonly [path: string, checks: readonly Check[]]> = [
  ["/livez", [{ name: "serializable_read", run: (server) => (server.isAlive ? null : tryRead(server, true)) }]],
  [
    "/readyz",
    [
      { name: "data_corruption", run: findCorruption },
      { name: "serializable_read", run: (server) => tryRead(server, true) },
      { name: "linearizable_read", run: findUnread },
      { name: "non_learner", run: findLearner },
      { name: "voters_connected", run: findUnconnected },
    ],
  ],
];

/** Why the server is not healthy; empty where it is. `exclude` names alarms that do not count, `serializable` asks this server alone. */
export async function flawOf(server: Probed, { serializable = false, exclude = [] }: HealthQuery = {}): Promise<string> {
  const alarms = alarmsOf(server.status()).map(({ alarm }) => alarmName(alarm));
  const alarm = alarms.find((name) => !exclude.includes(name));
  if (alarm !== undefined) {
    return `ALARM ${alarm}`;
  }
  if (server.coordinator === null && !serializable) {
    return "RAFT NO LEADER";
  }
  const flaw = await tryRead(server, serializable);
  if (flaw !== null) {
    return `RANGE ERROR:${flaw}`;
  }
  return server.knowledge.awaitsVote && !serializable ? AWAITS_VOTE : "";
}

/** Why a client's read would not be answered now; null if it would. It does not wait for what the server does not know yet. */
export async function tryRead(server: Probed, serializable: boolean): Promise<string | null> {
  return (
    server.knowledge.lackOf(serializable ? "data" : "caught-up") ??
    (await new Promise<string | null>((resolve) => {
      const answer = (): number => {
        resolve(null);
        return 0;
      };
      const fail = (error: StoreError): void => resolve(ofStoreError(error).text);
      const deadline = server.nowMicros() + PROBE_MS * MICROS_A_MILLI;
      server[serializable ? "readStale" : "read"]({ deadline, policy: "fail-fast", answer, fail });
    }))
  );
}

/** Every server applies a large command at about the same time. If it made them unready, new clients would be refused rather than wait. */
async function findUnread(server: Probed): Promise<string | null> {
  const isExcused = (): boolean =>
    server.largeCommand.progress !== null && server.coordinator !== null && server.knowledge.has("caught-up");
  if (isExcused()) {
    return null;
  }
  const flaw = tryRead(server, false);
  await endsWithin(server.clock, flaw, EXCUSED_AFTER_MS);
  const found = isExcused() ? null : await flaw;
  return isExcused() ? null : found;
}

function findCorruption(server: Probed): string | null {
  return alarmsOf(server.status()).some(({ alarm }) => alarm === AlarmType.CORRUPT) ? "alarm activated: CORRUPT" : null;
}

function findLearner(server: Probed): string | null {
  const { role } = server.status().replica;
  if (role === "observer") {
    return server.knowledge.awaitsVote ? AWAITS_VOTE : "not supported for learner";
  }
  return server.knowledge.lackOf(role === "founding" ? "data" : "own-log");
}

function findUnconnected({ knowledge: { unconnectedVoters } }: Probed): string | null {
  return unconnectedVoters.length === 0 ? null : `This server waits to hear from ${unconnectedVoters.join(", ")}. DNS may be out of date.`;
}
