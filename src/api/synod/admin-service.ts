/** The call Status of synod.Admin, for `synod status`. It changes nothing, and answers from memory at any time, unless it is to probe. */

import { create } from "@bufbuild/protobuf";
import { canonicalOf } from "../../base/address.ts";
import { LEVEL_MAX } from "../../base/levels.ts";
import { NOBODY } from "../../core/kv/auth/model.ts";
import { checkRoot } from "../../core/kv/auth/rights.ts";
import { prefixWarning } from "../../core/server/monitors/full-prefixes.ts";
import { PROBE_MS } from "../../core/server/requests/probe.ts";
import type { Server } from "../../core/server/server.ts";
import type { ServerStatus } from "../../core/server/status.ts";
import { formatBallot } from "../../paxos/terms/ballot.ts";
import { formatClusterId } from "../../paxos/terms/ids.ts";
import { Admin, type StatusResponse, StatusResponseSchema } from "../gen/admin_pb.ts";
import { cold, type Rpc } from "../rpc/rpc.ts";
import type { Who } from "../rpc/who.ts";

/** Facts about the process around the server. `memoryBytes`: resident memory; `isBreakable`: see StatusResponse. */
export type ProcessFacts = {
  readonly memoryBytes: () => number;
  readonly isBreakable: boolean;
  readonly proofs?: Proofs | undefined;
};

/** How this server checks its callers, so that `synod status` can compare that with the others. See StatusResponse. */
export type Proofs = {
  readonly secretFingerprints: () => readonly string[];
  readonly tokenKey: string;
  readonly access: (isRoot: boolean) => Record<string, string>;
  readonly clusterSettings: readonly string[];
  readonly warnings: (isRoot: boolean) => readonly string[];
};

/** A probe takes at most this share of the time that its call has left, so that the caller hears the outcome. */
const PROBE_SHARE = 0.8;

export function statusService(server: Pick<Server, "status" | "probe" | "store">, facts: ProcessFacts): readonly Rpc[] {
  return [
    cold(Admin.method.status, { access: "reader", needs: "own-log" }, ({ probe }, { responder, stream, who }) => {
      const isRoot = countsAsRoot(who);
      const status = server.status();
      const prefixes = { prefixWarning: prefixWarning(server.store.quotas.all, who.readable) };
      if (!probe || !isWorthProbing(status)) {
        return { ...responseOf(status, facts, isRoot), ...prefixes };
      }
      const withinMs = Math.min(PROBE_MS, PROBE_SHARE * (responder.deadlineMs(stream) ?? Number.POSITIVE_INFINITY));
      return server.probe(withinMs).then((stuck) => ({ ...responseOf(server.status(), facts, isRoot), ...prefixes, stuck: stuck ?? "" }));
    }),
  ];
}

/**
 * The status for a scrape of the metrics, which must not wait, least of all at a server that is stuck. Each call starts a probe unless one
 * runs, and tells the outcome of the last that has ended.
 */
export function scrapedStatus(server: Pick<Server, "status" | "probe">, facts: ProcessFacts): () => StatusResponse {
  let stuck = "";
  let isProbing = false;
  return () => {
    const status = server.status();
    if (!isWorthProbing(status)) {
      stuck = "";
      return responseOf(status, facts, false);
    }
    if (!isProbing) {
      isProbing = true;
      void server.probe(PROBE_MS).then((reason) => {
        stuck = reason ?? "";
        isProbing = false;
      });
    }
    return { ...responseOf(status, facts, false), stuck };
  };
}

/** Only a voter tries whether it takes writes, and only if it knows no reason why not. */
function isWorthProbing({ blocked, replica }: ServerStatus): boolean {
  return blocked === null && replica.role !== "observer";
}

/** While users are off, only the secret counts. */
function countsAsRoot(who: Who): boolean {
  return who.identity.proof === "secret" || (who.id !== NOBODY && who.lack(checkRoot) === undefined);
}

function responseOf(status: ServerStatus, { memoryBytes, isBreakable, proofs }: ProcessFacts, isRoot: boolean): StatusResponse {
  const { replica, store } = status;
  const founded = replica.role !== "founding";
  return create(StatusResponseSchema, {
    version: status.version,
    clientAddress: status.clientAddress,
    paxosAddress: status.paxosAddress,
    replicaId: BigInt(replica.replica),
    clusterId: founded ? formatClusterId(replica.clusterId) : "",
    role: replica.role,
    ballot: formatBallot(replica.promised),
    coordinator: replica.coordinator ?? "",
    decidedSlot: BigInt(replica.decided),
    appliedSlot: BigInt(status.applied),
    lag: BigInt(Math.max(0, replica.highestKnownDecided - status.applied)),
    live: [...replica.live],
    voters: replica.voters.map((voter) => ({ replicaId: BigInt(voter.replica), paxosAddress: voter.address, live: voter.live })),
    revision: BigInt(store.revision),
    compactedRevision: BigInt(store.compactedRevision),
    keys: BigInt(store.keys),
    dataBytes: BigInt(store.liveBytes),
    full: store.isFull || status.isMemoryFull,
    fenced: store.isFenced,
    quotaBytes: BigInt(store.quotaBytes),
    diskBytes: BigInt(status.diskBytes),
    memoryBytes: BigInt(memoryBytes()),
    uptimeMs: BigInt(status.uptimeMs),
    dataDir: status.dataDir,
    blocked: status.blocked ?? "",
    warnings: [...status.warnings, ...(proofs?.warnings(isRoot) ?? [])],
    secretFingerprints: [...(proofs?.secretFingerprints() ?? [])],
    access: proofs?.access(isRoot) ?? {},
    clusterSettings: [...(proofs?.clusterSettings ?? [])],
    tokenKey: (isRoot && proofs?.tokenKey) || "",
    snapshotSlot: BigInt(replica.snapshotSlot),
    stateHash: status.stateHash ?? "",
    members: replica.members.map((member) => ({
      replicaId: BigInt(member.replica),
      paxosAddress: member.address,
      clientAddress: canonicalOf(member.clientAddress),
      name: member.name,
      ...member.build,
      kind: member.kind,
      electable: member.electable,
      coordinatorPriority: member.priority,
      live: member.live,
      absence: member.absence ?? "",
      answeredLately: member.answeredLately ?? false,
      disk: member.disk === "ok" ? "" : member.disk,
      ...(member.lag === null ? {} : { lag: BigInt(member.lag), behind: member.lag > status.windowSlots }),
    })),
    boot: BigInt(replica.boot),
    failRate: status.failRate,
    removeAfterMs: BigInt(status.removeAfterMs),
    breakable: isBreakable,
    level: replica.level,
    levelMax: LEVEL_MAX,
    quorum: replica.quorum,
    minVoters: replica.minVoters,
    divergence: replica.divergence?.text ?? "",
    ...(replica.configuration === null ? {} : { configuration: configurationFields(replica.configuration) }),
  });
}

function configurationFields(configuration: NonNullable<ServerStatus["replica"]["configuration"]>) {
  const { epoch, slot, tieBreak, settled, unsettled } = configuration;
  return {
    epoch: BigInt(epoch),
    slot: BigInt(slot),
    tieBreak: BigInt(tieBreak),
    unsettled: unsettled.map((replica) => BigInt(replica)),
    ...(settled === null ? {} : { settled }),
  };
}
