/**
 * The senders whose messages are handled (PROTOCOL §1.3; invariant 28): nothing but what founds, joins and introduces crosses a cluster or
 * a lineage, of which both parts count. Two operators who recover a lost cluster apart make lineages of the same number.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isKnownPeer, maySay } from "./admission.ts";
import { nominationDue } from "./liveness/election.ts";
import { renewGrant } from "./liveness/grant.ts";
import { takeIdentity } from "./membership/founding.ts";
import { nextTieBreak, type ReplicaState, step } from "./replica.ts";
import { isCounted, isKin } from "./safety/peers.ts";
import { ballot } from "./terms/ballot.ts";
import { NOOP_BATCH } from "./terms/batch.ts";
import { clusterId, type Lineage, NO_LINEAGE, replicaId, SLOT_ZERO, slot } from "./terms/ids.ts";
import type { Message } from "./terms/message.ts";
import { tickUntil } from "./testing/lone-replica.ts";
import { acquainted, headerOf, hearHello, hearPing, IDENTITY, LINEAGE, N2, newServer } from "./testing/two-members.ts";

const OTHER_LINEAGES: ReadonlyArray<readonly [string, Lineage]> = [
  ["the one before", { number: 1, random: 5n }],
  ["another recovery of the same number", { number: 2, random: 6n }],
  ["none", NO_LINEAGE],
];

/** Every kind of message, and whether it may come from outside. */
const KINDS: Readonly<Record<Message["kind"], boolean>> = {
  hello: true,
  genesis: true,
  genesisAck: true,
  join: true,
  joinReply: true,
  ping: false,
  pong: false,
  prepare: false,
  promise: false,
  propose: false,
  accepted: false,
  inform: false,
  nack: false,
  handover: false,
  settleAck: false,
  change: false,
  changeReply: false,
  reminder: true,
  readIndex: false,
  supportedRead: false,
  readIndexReply: false,
  forward: false,
  forwardReply: false,
  leaseAsk: false,
  leaseAnswer: false,
  linkReport: false,
  padding: false,
  catchUp: false,
  catchUpReply: false,
  snapshotOffer: false,
  snapshotRequest: false,
  snapshotChunk: false,
  snapshotAck: false,
  pin: false,
  pinAck: false,
  priority: false,
};

/** How much longer n1 waits until it stands: it heard, while its disk was empty, how far n2 of `lineage` knows its log, and was given its identity then. */
function waitsFor(lineage: Lineage): number {
  const { state, durable } = newServer();
  step(state, { kind: "start", durable, now: 0 });
  hearHello(state, lineage, slot(1_000_000));
  takeIdentity(state, [], IDENTITY);
  return nominationDue(state) - state.election.waitUntil;
}

test("a server that lags behind a member of its lineage gives others the first try", () => {
  assert.ok(waitsFor(LINEAGE) > 0);
});

const kinds = Object.entries(KINDS) as ReadonlyArray<[Message["kind"], boolean]>;

test("a member of the same lineage is counted, and all that it says is handled", () => {
  const state = acquainted(LINEAGE);
  const peer = state.peers.get(N2);
  assert.ok(peer !== undefined && isCounted(state, peer) && isKin(state, peer));
  for (const [kind] of kinds) {
    assert.ok(maySay(state, headerOf(LINEAGE), peer, kind), kind);
  }
});

/** A grant to replica 2 is held; then the process at its address, of `lineage`, is gone. Whether the coordinator is taken for gone. */
function isTakenForGone(lineage: Lineage, meanwhile: (state: ReplicaState) => void = () => {}): boolean {
  const state = acquainted(lineage);
  const peer = state.peers.get(N2);
  assert.ok(peer !== undefined);
  renewGrant(state, ballot(7, peer.replica));
  meanwhile(state);
  step(state, { kind: "peerGone", address: N2, now: 2 });
  return state.election.coordinatorGone;
}

test("a coordinator whose process is gone is taken for gone", () => {
  assert.equal(isTakenForGone(LINEAGE), true);
});

test("a coordinator whose process is gone is taken for gone although a Hello of its life before came late", () => {
  assert.equal(
    isTakenForGone(LINEAGE, (state) => hearHello(state, LINEAGE, SLOT_ZERO, 1)),
    true,
  );
});

for (const [name, lineage] of OTHER_LINEAGES) {
  if (lineage !== NO_LINEAGE) {
    test(`nobody lags behind a log of another lineage: ${name}`, () => {
      assert.equal(waitsFor(lineage), 0);
    });
  }

  test(`the end of a server of another lineage that bears the coordinator's id says nothing of the coordinator: ${name}`, () => {
    assert.equal(isTakenForGone(lineage), false);
  });

  test(`a member that belongs to another lineage is not counted: ${name}`, () => {
    const state = acquainted(lineage);
    const peer = state.peers.get(N2);
    assert.ok(peer?.foreign === true && !isCounted(state, peer) && !isKin(state, peer));
    assert.equal(isKnownPeer(state, headerOf(lineage), N2), false);
  });

  test(`a member's message under another lineage is not handled: ${name}`, () => {
    const state = acquainted(LINEAGE);
    const peer = state.peers.get(N2);
    assert.ok(peer !== undefined);
    for (const [kind, isOutside] of kinds) {
      assert.equal(maySay(state, headerOf(lineage), peer, kind), isOutside, kind);
    }
  });
}

test("nobody owes an answer to a coordinator that stepped down: it can leave the tie-break to the voter that gave none", () => {
  const state = acquainted(LINEAGE);
  state.highestRound = 1; // the cluster is founded
  step(state, { kind: "nominate", now: 1 });
  step(state, { kind: "persisted", lsn: state.lsn, now: 1 });
  step(state, { kind: "propose", batch: NOOP_BATCH, now: 1 });
  const second = 1_000_000;
  tickUntil(state, second);
  hearPing(state, null, second);
  assert.equal(nextTieBreak(state), null, "n2 answers Pings, and accepts nothing");
  hearPing(state, ballot(9, replicaId(2)), second);
  assert.equal(nextTieBreak(state), replicaId(2));
});

test("a member's message under another cluster is not handled", () => {
  const state = acquainted(LINEAGE);
  const peer = state.peers.get(N2);
  assert.ok(peer !== undefined);
  for (const [kind, isOutside] of kinds) {
    assert.equal(maySay(state, headerOf(LINEAGE, clusterId(2n)), peer, kind), isOutside, kind);
  }
});
