/** n1 of a cluster of two, for tests of what it does with single messages of n2, its only peer. It is in its first life; n2 is in its second. */
import { type ReplicaState, step } from "../replica.ts";
import type { Ballot } from "../terms/ballot.ts";
import { genesisConfiguration } from "../terms/configuration.ts";
import type { Effect } from "../terms/effect.ts";
import { address, clusterId, diskId, type Lineage, replicaId, SLOT_ZERO, type Slot } from "../terms/ids.ts";
import { EMPTY_BEGINNING, type Header, type Message, PEER_VERSION } from "../terms/message.ts";
import { applyRecord, type Durable, emptyDurable } from "../terms/record.ts";
import { loneReplica } from "./lone-replica.ts";

export const LIST = ["n1:1", "n2:1"].map(address);
export const [N1 = address("?"), N2 = address("?")] = LIST;
export const DISKS = ["a", "b"].map((digit) => diskId(digit.repeat(32)));
export const [DISK1 = diskId("0".repeat(32)), DISK2 = diskId("0".repeat(32))] = DISKS;
export const CLUSTER = clusterId(1n);
export const LINEAGE: Lineage = { number: 2, random: 5n };
export function headerOf(lineage: Lineage, cluster = CLUSTER): Header {
  return { clusterId: cluster, lineage, from: replicaId(2), epoch: 1 };
}

export const IDENTITY = {
  clusterId: CLUSTER,
  lineage: LINEAGE,
  replica: replicaId(1),
  configuration: genesisConfiguration(LIST.map((listed, i) => ({ address: listed, diskId: DISKS[i] ?? DISK1 }))),
} as const;

/** n1 of two, on a disk that holds nothing yet. */
export function newServer(): { readonly state: ReplicaState; readonly durable: Durable } {
  const durable = emptyDurable(DISK1);
  durable.boot = 1;
  return { state: loneReplica(N1, LIST), durable };
}

export const HELLO = {
  kind: "hello",
  peerVersion: PEER_VERSION,
  diskId: DISK2,
  beginning: { ...EMPTY_BEGINNING, start: 2 },
  address: N2,
  label: { name: "", clientAddress: "" },
  list: [],
  highestRound: 0,
} as const;

/** n2 says Hello under this lineage, in its second life unless `boot` says otherwise. */
export function hearHello(state: ReplicaState, lineage: Lineage, decided: Slot, boot = 2): void {
  const hello = { ...HELLO, boot, beginning: { ...EMPTY_BEGINNING, start: boot }, decided };
  step(state, { kind: "receive", address: N2, header: headerOf(lineage), message: hello, now: 1 });
}

/** n2 says that it is alive and, if it has a ballot, that it coordinates. */
export function hearPing(state: ReplicaState, coordinates: Ballot | null, now: number): void {
  const inform = coordinates === null ? null : { ballot: coordinates, decided: SLOT_ZERO, chain: state.chain };
  const coordinator = inform === null ? null : { inform, wantGrant: true, settling: null };
  hear(
    state,
    { kind: "ping", seq: 1, coordinator, preVote: false, decided: SLOT_ZERO, checkpoint: null, compare: SLOT_ZERO, hears: [] },
    now,
  );
}

/** n1 of two, which has heard n2's Hello under this lineage. */
export function acquainted(lineage: Lineage): ReplicaState {
  const { state, durable } = newServer();
  applyRecord(durable, { kind: "identity", ...IDENTITY });
  step(state, { kind: "start", durable, now: 0 });
  hearHello(state, lineage, SLOT_ZERO);
  return state;
}

/** n2 says this, as a member of the cluster. */
export function hear(state: ReplicaState, message: Message, now = state.now): readonly Effect[] {
  return step(state, { kind: "receive", address: N2, header: headerOf(LINEAGE), message, now });
}
