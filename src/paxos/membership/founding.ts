/**
 * Hello, and the founding of a cluster (PROTOCOL §4.8). The server with the lowest listed address founds it, once every listed server has
 * sent a Hello as a new server with the same list and the same data. A new server takes an identity once, and only from a Genesis that
 * lists its disk. An empty disk at a known address must never vote under the identity that was lost.
 */
import { assert } from "../../base/assert.ts";
import { nextU32 } from "../../base/prng.ts";
import { scheduleFirstNomination } from "../liveness/election.ts";
import { voidGrantOfGone } from "../liveness/grant.ts";
import { askEverythingAgain, hastenResend } from "../liveness/resend.ts";
import { hasForgotten, isContinued, isFormerLife, noteDisk, remind } from "../safety/disk-memory.ts";
import { currentConfiguration, recoverLog } from "../safety/log.ts";
import { allPeers, hasIdentity, isCounted, levelServingOf, sameCluster } from "../safety/peers.ts";
import { atLevel, type Configuration, FOUNDING_EPOCH, genesisConfiguration, levelOf, rosterEntry } from "../terms/configuration.ts";
import { type Address, clusterId, type DiskId, type ReplicaId, SLOT_ZERO, slot, UNASSIGNED } from "../terms/ids.ts";
import { kinshipOf } from "../terms/kinship.ts";
import type { DiskMemory, Genesis, Header, Hello } from "../terms/message.ts";
import { isNamed, notice, type Outbox, persist, send } from "../terms/outbox.ts";
import { micros, type Peer, type ReplicaState } from "../terms/state.ts";
import { listDifference, onlyJoins, peerWarnings, sorted } from "../views/explain.ts";
import { HELLO_MS, isCalledWithOtherSecret, SILENT_MS } from "./hello-timing.ts";
import { withLabels } from "./labels.ts";
import { noteConfiguration } from "./reconfiguration.ts";
import { AFTER_SNAPSHOT, announcedFingerprint, fingerprintOf, genesisRecords } from "./restored.ts";
import { buildOf, isTooOld, spokenLevel, tooOldSentence } from "./upgrade.ts";
import { answerNewServer } from "./welcome.ts";

function ownHello(state: ReplicaState): Hello {
  return { ...plainHello(state), ...originPart(state) };
}

/** Our Hello, without the state that we would found a cluster with. */
export function plainHello(state: ReplicaState): Hello {
  const { options, durable, beginning } = state;
  return {
    kind: "hello",
    peerVersion: spokenLevel(state),
    build: options.build,
    ...(options.token !== undefined && { token: options.token }),
    diskId: durable.diskId,
    boot: durable.boot,
    beginning,
    address: options.address,
    label: options.label,
    list: options.join.length > 0 ? [] : sorted(options.list),
    decided: state.decided,
    highestRound: options.onlyJoins === true && !hasIdentity(state) ? 1 : state.highestRound,
  };
}

/** The state that we would found a cluster with: a restored snapshot, or an origin. */
function originPart(state: ReplicaState): Pick<Hello, "origin" | "restored"> {
  const restored = announcedFingerprint(state);
  if (restored !== undefined) {
    return { restored };
  }
  const { origin, join } = state.options;
  return origin !== undefined && !hasIdentity(state) && join.length === 0 ? { origin } : {};
}

/** Hello names an identity, so it is a pledge: it is sent only after all pending records are synced. */
export function sayHello(state: ReplicaState, out: Outbox, to: readonly Address[]): void {
  persist(state, out, [], [{ to, message: ownHello(state) }]);
}

export function announceMemory(state: ReplicaState, out: Outbox, memoryBytes: number): void {
  state.options = { ...state.options, build: { ...state.options.build, memoryBytes } };
  sayHello(state, out, allPeers(state));
}

/**
 * Opens a new stream, on which nothing else may be sent before. An identity that is already on disk need not wait for other syncs:
 * on a slow disk they would keep the stream silent for so long that it is replaced again.
 */
export function greet(state: ReplicaState, out: Outbox, to: Address): void {
  if (isNamed(state) && state.unsynced.length > 0) {
    // Peers remember the slot of a Hello as held by our disk, so this one names none that may be unsynced.
    send(state, out, [to], { ...ownHello(state), decided: slot(Math.min(state.decided, state.beginning.held)) });
  } else {
    sayHello(state, out, [to]);
  }
}

export function onHello(state: ReplicaState, out: Outbox, peer: Peer, header: Header, hello: Hello): void {
  const before = peer.hello;
  const isSameDisk = before !== null && before.diskId === hello.diskId;
  const restarted = isSameDisk && hello.boot > before.boot;
  const memory = peer.disks.get(hello.diskId);
  if (isFormerLife(peer, hello)) {
    peer.goesOn = hello.beginning.start;
    return;
  }
  const wentBack = memory !== undefined && hasForgotten(hello.boot, hello.beginning, memory) && !isContinued(peer, hello, memory);
  const hadIdentity = peer.replica !== UNASSIGNED && peer.wentBack === null; // otherwise the id may be that of a former disk
  if (isSameDisk && !wentBack && hello.boot === before.boot && header.from === UNASSIGNED && hadIdentity) {
    return; // stale Hello, sent before the server had its identity
  }
  const isNews = !isSameDisk || hello.boot !== before.boot || peer.replica !== header.from;
  peer.heardSince = isNews ? state.now : peer.heardSince;
  peer.stoppingSince = isNews ? null : peer.stoppingSince;
  if (!wentBack) {
    peer.hello = hello;
    peer.contradicts &&= isSameDisk;
    noteDisk(peer, hello);
  }
  peer.replica = header.from;
  peer.clusterId = header.clusterId;
  peer.lineage = header.lineage;
  peer.foreign = wentBack || (hasIdentity(state) && header.from !== UNASSIGNED && !sameCluster(state, header));
  if (!peer.foreign && (restarted || hello.decided > peer.decided)) {
    peer.decided = hello.decided; // a peer may know less after a restart
  }
  noteAge(state, peer, { hello, forgotten: wentBack ? memory : null });
  explainPeer(state, out, peer);
  remind(state, out, peer);
  if (restarted) {
    voidGrantOfGone(state, peer);
  }
  if (!hasIdentity(state)) {
    if (header.from === UNASSIGNED && state.founding.joining?.via === peer.address) {
      state.founding.joining = null; // the server that told us of a cluster now has an empty disk
    }
    if (isNews && !wentBack && header.from !== UNASSIGNED && hello.decided > 0 && state.founding.joining === null) {
      sayHello(state, out, [peer.address]); // the member may have had no stream to us when it answered our first Hello
    }
    tryFound(state, out);
    return;
  }
  noteReplacement(state, peer, hello);
  if (isTooOld(state, peer)) {
    return;
  }
  if (header.from === UNASSIGNED) {
    answerNewServer(state, out, peer, hello);
  } else if (!peer.foreign) {
    state.highestRound = Math.max(state.highestRound, hello.highestRound);
    state.founding.holders.add(header.from);
    if (isNews) {
      askEverythingAgain(state, out, peer);
    } else {
      hastenResend(state, peer); // the stream may be new, so resend unanswered requests soon
    }
  }
}

/** Notes whether a new server has taken the place of a founder, whose GenesisAck will then never come (`isFounded`). */
function noteReplacement(state: ReplicaState, peer: Peer, hello: Hello): void {
  const founder = state.highestRound > 0 ? undefined : currentConfiguration(state).roster.find(({ address }) => address === peer.address);
  if (founder !== undefined && founder.diskId !== hello.diskId && peer.replica === UNASSIGNED) {
    state.founding.replaced.add(founder.replica);
  } else if (founder !== undefined) {
    state.founding.replaced.delete(founder.replica);
  }
}

/** Drops the Hellos of new servers that are gone or silent. They may come back on other disks, which Genesis would not list. */
export function forgetDeadFounders(state: ReplicaState): void {
  for (const peer of hasIdentity(state) ? [] : state.peers.values()) {
    if (peer.replica === UNASSIGNED && (peer.gone || state.now - peer.lastHeard > micros(SILENT_MS))) {
      peer.hello = null;
    }
  }
}

/** Whether a new server must still wait for the members of an existing cluster: for their call, their answer, or to join them. */
function awaitsCallers(state: ReplicaState): boolean {
  const { options, founding, peers } = state;
  const wasCaller = ({ address }: Peer): boolean => !options.list.includes(address) && !options.join.includes(address);
  return (
    fingerprintOf(state.durable) === undefined &&
    (options.onlyJoins === true ||
      state.now - founding.startedAt < micros(options.foundingWaitMs ?? 0) ||
      isCalledWithOtherSecret(state) ||
      [...founding.callers.values()].some(({ isCleared }) => !isCleared) ||
      [...peers.values()].some((peer) => peer.replica !== UNASSIGNED && wasCaller(peer)))
  );
}

/**
 * Notes whether the peer's disk was rolled back. A Hello of an earlier life may just be late, so we are sure only if no newer one follows
 * within HELLO_MS. A false warning could make an operator discard a good disk.
 */
function noteAge(state: ReplicaState, peer: Peer, { hello, forgotten }: { hello: Hello; forgotten: DiskMemory | null }): void {
  const since = peer.wentBack?.since ?? state.now;
  const mayBeLate = forgotten !== null && hello.boot < forgotten.boot && state.now - since <= micros(HELLO_MS);
  peer.wentBack = forgotten === null ? null : { since, isSure: !mayBeLate, memory: { ...forgotten } };
}

/** Logs, once each, what a person should know about this peer. */
function explainPeer(state: ReplicaState, out: Outbox, peer: Peer): void {
  if (peer.wentBack?.isSure === true) {
    notice(
      state,
      out,
      "error",
      "old-disk",
      `${peer.address} came back with an older copy of its disk: it is not counted. Set its data directory aside.`,
    );
  }
  const tooOld = tooOldSentence(state, peer);
  if (tooOld !== null) {
    notice(state, out, "warn", "too-old", tooOld);
  }
  for (const text of peerWarnings(state, peer)) {
    notice(state, out, hasIdentity(state) ? "warn" : "error", "peer", text);
  }
}

/**
 * Founds the cluster if this is the lowest address, and all listed servers run and have said hello: as new servers with the same list
 * and token, each on a disk of its own, all empty or all restored to the same state.
 */
export function tryFound(state: ReplicaState, out: Outbox): void {
  const list = sorted(state.options.list);
  if (hasIdentity(state) || list[0] !== state.options.address || state.options.join.length > 0 || state.founding.joining !== null) {
    return;
  }
  if (awaitsCallers(state)) {
    return;
  }
  const members: { address: Address; diskId: DiskId }[] = [];
  const restored = announcedFingerprint(state);
  let level = state.options.build.levelMax;
  let origin: Uint8Array | undefined;
  const tokens = new Set<string>();
  for (const listed of list) {
    const hello = listed === state.options.address ? ownHello(state) : state.peers.get(listed)?.hello;
    const isNew = listed === state.options.address || state.peers.get(listed)?.replica === UNASSIGNED;
    if (hello == null || !isNew || listDifference(state, hello) !== null) {
      return;
    }
    if (onlyJoins({ replica: UNASSIGNED, hello }) || hello.restored !== restored || members.some(({ diskId }) => diskId === hello.diskId)) {
      return; // `peerWarnings` names the difference
    }
    members.push({ address: listed, diskId: hello.diskId });
    level = Math.min(level, buildOf(hello).levelMax);
    origin ??= hello.origin;
    if (hello.token !== undefined && restored === undefined) {
      tokens.add(hello.token);
    }
  }
  if (level < levelServingOf(state) || tokens.size > 1) {
    return; // `explainPeer` names the server
  }
  const drawn = (BigInt(nextU32(state.prng)) << 32n) | BigInt(nextU32(state.prng)) | 1n;
  // The new clusterId tells this history from all others, so the lineage is free to carry the step to the other founders.
  const step = state.options.jump?.stepAfter(state.now - state.founding.startedAt);
  const lineage = { number: 1, random: step ?? (BigInt(nextU32(state.prng)) << 32n) | BigInt(nextU32(state.prng)) };
  const first = atLevel(withLabels(state, genesisConfiguration(members)), level);
  const configuration = { ...first, ...(origin && { origin }), ...(restored && AFTER_SNAPSHOT) };
  giveGenesis(state, out, { clusterId: clusterId(drawn), lineage, configuration });
  notice(state, out, "info", "founded", `Bootstrapping a cluster of ${members.length}: ${list.join(", ")}.`);
}

/** Writes the identity to our disk, which happens only once. After the sync a new Hello is sent, and a founder also sends GenesisAck. */
export function takeIdentity(
  state: ReplicaState,
  out: Outbox,
  given: Pick<Genesis, "clusterId" | "lineage" | "configuration"> & { readonly replica: ReplicaId },
): void {
  const { clusterId: cluster, lineage, configuration, replica } = given;
  assert(!hasIdentity(state), "a new server takes an identity only once");
  assertListed(state, configuration, replica);
  const to = allPeers(state);
  const entries = genesisRecords(state, given);
  const isFounder = configuration.epoch === FOUNDING_EPOCH || entries.length > 0;
  const before = ownHello(state);
  const hello = { ...before, peerVersion: Math.max(before.peerVersion, levelOf(configuration)), highestRound: state.highestRound };
  state.founding.identityLsn = persist(
    state,
    out,
    [{ kind: "identity", clusterId: cluster, lineage, replica, configuration }, ...entries],
    [{ to, message: hello }, ...(isFounder ? [{ to, message: { kind: "genesisAck", clusterId: cluster } as const }] : [])],
  );
  recoverLog(state, out);
  noteConfiguration(state, out);
  for (const peer of state.peers.values()) {
    // Hellos that arrived before we had an identity can only now be checked against it.
    if (peer.replica !== UNASSIGNED && kinshipOf({ clusterId: cluster, lineage }, peer) !== "same") {
      peer.foreign = true;
      peer.decided = SLOT_ZERO; // its slots belong to another history, so we do not lag behind it
    }
    if (isCounted(state, peer)) {
      state.founding.holders.add(peer.replica);
      state.highestRound = Math.max(state.highestRound, peer.hello?.highestRound ?? 0);
    }
  }
  state.founding.joining = null;
  scheduleFirstNomination(state);
}

export function onGenesis(state: ReplicaState, out: Outbox, peer: Peer, genesis: Genesis): void {
  const { durable } = state;
  if (hasIdentity(state)) {
    if (durable.clusterId === genesis.clusterId) {
      persist(state, out, [], [{ to: [peer.address], message: { kind: "genesisAck", clusterId: genesis.clusterId } }]);
    }
  } else if (!awaitsCallers(state)) {
    giveGenesis(state, out, genesis); // no ballot is drawn without it, so each founder can hold the founding up
  }
}

/** Takes the identity that the first configuration gives to our disk, if it gives one. */
function giveGenesis(state: ReplicaState, out: Outbox, genesis: Pick<Genesis, "clusterId" | "lineage" | "configuration">): void {
  const own = genesis.configuration.roster.find((entry) => entry.address === state.options.address);
  const fitsLog = fingerprintOf(state.durable) === undefined || genesis.configuration.epoch === AFTER_SNAPSHOT.epoch;
  if (own !== undefined && own.diskId === state.durable.diskId && fitsLog) {
    takeIdentity(state, out, { ...genesis, replica: own.replica });
  }
}

export function onGenesisAck(state: ReplicaState, peer: Peer, header: Header): void {
  if (hasIdentity(state) && sameCluster(state, header) && rosterEntry(currentConfiguration(state), header.from)?.address === peer.address) {
    state.founding.holders.add(header.from);
  }
}

/** Asserts that the configuration lists `replica` with our address and our disk. */
export function assertListed(state: ReplicaState, configuration: Configuration, replica: Peer["replica"]): void {
  const entry = rosterEntry(configuration, replica);
  assert(
    entry?.diskId === state.durable.diskId && entry.address === state.options.address,
    "a new server takes only an id given to its own disk",
  );
}
