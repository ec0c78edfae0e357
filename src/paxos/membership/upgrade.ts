/**
 * Raises the cluster's level in two steps (PROTOCOL §4.10). First every member pins its disk: it marks it so that older builds refuse it.
 * Only then the coordinator proposes the configuration with the new level, so no member can ever meet bytes that it cannot read.
 * A message of the new level must never go to a server whose Hello did not announce that level.
 */
import { type Build, releaseOf, UNANNOUNCED_BUILD } from "../../base/levels.ts";
import { currentConfiguration } from "../safety/log.ts";
import { currentLevel, isCounted, levelServingOf, peerOf } from "../safety/peers.ts";
import { answers } from "../safety/suspicion.ts";
import type { RosterEntry } from "../terms/configuration.ts";
import type { Address } from "../terms/ids.ts";
import type { Hello, Pin, PinAck } from "../terms/message.ts";
import { type Outbox, persist } from "../terms/outbox.ts";
import { micros, NEVER, type Peer, type ReplicaState } from "../terms/state.ts";
import { diskOf } from "../views/disks.ts";

/** The build that a Hello came from. */
export function buildOf({ build = UNANNOUNCED_BUILD, peerVersion }: Hello): Build {
  return peerVersion > build.levelMax ? { version: build.version, levelMax: peerVersion } : build;
}

/** The level of our messages: the cluster's, or the one that it is about to rise to. */
export function spokenLevel(state: ReplicaState): number {
  return Math.max(currentLevel(state), levelServingOf(state));
}

/** Whether the peer's build does not know the level of our messages. It can neither join nor be counted. */
export function isTooOld(state: ReplicaState, { hello }: Peer): boolean {
  return hello !== null && buildOf(hello).levelMax < spokenLevel(state);
}

/** Says that the peer is too old, with the remedy; null if it is not. */
export function tooOldSentence(state: ReplicaState, peer: Peer): string | null {
  return peer.hello !== null && isTooOld(state, peer)
    ? `${peer.address} is turned away. It ${tooOldText(buildOf(peer.hello), spokenLevel(state))}.`
    : null;
}

/** The peers that count, and can read the messages of the cluster's level. */
export function peersAtLevel(state: ReplicaState): Address[] {
  return [...state.peers.values()].filter((peer) => isCounted(state, peer) && !isTooOld(state, peer)).map(({ address }) => address);
}

/** The build that this member announced last; null if it has not been heard in this life. */
export function buildOfMember({ durable, options, peers }: ReplicaState, { address, diskId }: RosterEntry): Build | null {
  const hello = peers.get(address)?.hello;
  return diskId === durable.diskId ? options.build : hello != null && hello.diskId === diskId ? buildOf(hello) : null;
}

/** Names the members that stand in the way of `level`, each with the remedy; null if none does. */
export function objectionToLevel(state: ReplicaState, level: number): string | null {
  const obstacles = currentConfiguration(state).roster.flatMap((entry) => {
    const obstacle = obstacleAt(state, entry, level);
    return obstacle === null ? [] : [`Replica ${entry.replica} (${entry.address}) ${obstacle}.`];
  });
  return obstacles.length === 0 ? null : `The upgrade needs every member. ${obstacles.join(" ")}`;
}

function obstacleAt(state: ReplicaState, entry: RosterEntry, level: number): string | null {
  const build = buildOfMember(state, entry);
  if (build === null || !answers(state, entry.replica)) {
    return "does not answer: bring it back, or remove it";
  }
  if (build.levelMax < level) {
    return tooOldText(build, level);
  }
  return diskOf(state, entry.replica) === "full" ? "has a full disk: free space there" : null;
}

/** The end of a sentence about a server whose build does not know `level`. */
function tooOldText({ version, levelMax }: Build, level: number): string {
  return `runs Synod ${version}, which knows levels up to ${levelMax}: start it with ${releaseOf(level)} or later`;
}

/** At the coordinator: whether every member's disk is pinned at `level`. Asks those that have not said so, once in a Ping interval. */
export function gatherPins(state: ReplicaState, out: Outbox, level: number): boolean {
  const { membership, durable, options } = state;
  if (membership.pinning?.level !== level) {
    membership.pinning = { level, lsn: persist(state, out, [{ kind: "pin", level }], []), askedAt: NEVER, acks: new Set() };
  }
  const { pinning } = membership;
  const awaited = currentConfiguration(state).roster.filter(({ replica }) => replica !== durable.replica && !pinning.acks.has(replica));
  if (state.now - pinning.askedAt >= micros(options.pingMs)) {
    pinning.askedAt = state.now;
    const to = awaited.flatMap(({ replica }) => peerOf(state, replica)?.address ?? []);
    // Behind our own pin: without it we could be rolled back to a build that cannot read the answer.
    persist(state, out, [], to.length === 0 ? [] : [{ to, message: { kind: "pin", level } }]);
  }
  return awaited.length === 0 && pinning.lsn <= state.persistedLsn;
}

/** Pins our disk. A late Pin may reach a server that was rolled back since, which ignores it. */
export function onPin(state: ReplicaState, out: Outbox, peer: Peer, { level }: Pin): void {
  if (level <= state.options.build.levelMax && !state.spaceLow) {
    persist(state, out, [{ kind: "pin", level }], [{ to: [peer.address], message: { kind: "pinAck", level } }]);
  }
}

/** A ReplicaId names one disk, and a pin is never undone. So an acknowledgement holds however late it comes. */
export function onPinAck({ membership: { pinning } }: ReplicaState, peer: Peer, { level }: PinAck): void {
  if (pinning !== null && level >= pinning.level) {
    pinning.acks.add(peer.replica);
  }
}
