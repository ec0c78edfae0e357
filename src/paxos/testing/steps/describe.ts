/** Events, effects and records of a replica, one readable line each: for transcripts and the simulator. */
import { unreachable } from "../../../base/assert.ts";
import { formatBallot } from "../../terms/ballot.ts";
import type { Effect, Event, PledgeSend } from "../../terms/effect.ts";
import type { WalRecord } from "../../terms/record.ts";
import {
  describeAddresses,
  describeBatch,
  describeChange,
  describeConfiguration,
  describeMessage,
  describeMeta,
  HASH_DIGITS,
  type Naming,
} from "../../views/describe.ts";

/** One event, without its receiver: `receives prepare 2.2 from=1 from n2`. */
export function describeEvent(event: Event, naming: Naming): string {
  switch (event.kind) {
    case "start":
      return `starts, boot ${event.durable.boot}, promised ${formatBallot(event.durable.promised)}, decided hint ${event.durable.hint}`;
    case "receive":
      return `receives ${describeMessage(event.message, naming)} from ${naming.address(event.address)}`;
    case "tick":
      return `ticks at ${describeMicros(event.now)}`;
    case "persisted":
      return `has synced up to lsn ${event.lsn}`;
    case "propose":
      return `is asked to propose ${describeBatch(event.batch, naming)}`;
    case "read":
      return `is asked for read ${event.id}`;
    case "readCancel":
      return `is told that nobody waits for read ${event.id}`;
    case "connected":
      return `is connected to ${naming.address(event.address)}`;
    case "peerGone":
      return `finds ${naming.address(event.address)} gone`;
    case "peerRefused":
      return `has no stream with ${event.address === null ? "a caller" : naming.address(event.address)}: ${event.reason}`;
    case "transfer":
      return `sees data move on its link with ${naming.address(event.address)}`;
    case "space":
      return event.low ? "runs out of disk space" : "has disk space again";
    case "eager":
      return event.isEager ? "is watched by clients" : "is not watched any more";
    case "memory":
      return `has ${event.bytes} bytes of memory now`;
    case "memoryFull":
      return event.isFull ? "runs out of memory" : "has memory again";
    case "keepDecided":
      return "wants its decided slot on disk";
    case "inform":
      return "has nothing more to propose for now";
    case "informOne":
      return `has replies for ${naming.address(event.address)}`;
    case "clockGap":
      return "finds a gap between its clocks";
    case "handover":
      return event.successor === null ? "is asked to hand over" : `is asked to hand over to ${naming.address(event.successor)}`;
    case "withdraw":
      return event.forMs === undefined ? "is stopping" : "withdraws its priority";
    case "stop":
      return "announces its stop";
    case "nominate":
      return "is asked to nominate itself";
    case "change":
      return `is asked to ${describeChange(event.change, naming)}`;
    case "snapshotTaken":
      return `has taken ${describeMeta(event.meta)}`;
    case "logDamaged":
      return "finds its log damaged";
    case "chunkStored":
      return `has stored chunk ${event.chunk} of snapshot ${event.index}`;
    case "snapshotLoaded":
      return event.ok ? `has loaded ${describeMeta(event.meta)}` : `finds snapshot ${event.meta.index} damaged`;
    case "checkpoint":
      return `has state ${event.stateHash.slice(0, HASH_DIGITS)} at checkpoint ${event.slot}`;
    default:
      return unreachable(event);
  }
}

/** One effect, without its replica: `persists promise 2.2, then sends prepare 2.2 from=1 to n1 n3`. */
export function describeEffect(effect: Effect, naming: Naming): string {
  switch (effect.kind) {
    case "send":
      return `sends ${describeMessage(effect.message, naming)} to ${describeAddresses(effect.to, naming)}`;
    case "persist":
      return describePersist(effect, naming);
    case "apply":
      return `decides slot ${effect.slot}: ${describeBatch(effect.batch, naming)}`;
    case "readReady":
      return `answers read ${effect.ids.join(" ")} at slot ${effect.index}`;
    case "refused":
      return `refuses ${describeBatch(effect.batch, naming)}`;
    case "coordination":
      return describeCoordination(effect, naming);
    case "handoverDone":
      return effect.successor === null ? "has no successor to hand over to" : `has handed over to ${naming.address(effect.successor)}`;
    case "changeDone":
      return effect.refusal === null
        ? `has changed the members, at slot ${effect.slot}`
        : `${effect.isOpen ? "does not know the outcome" : "changes nothing"}: ${effect.refusal}`;
    case "dial":
      return `dials ${naming.address(effect.address)}`;
    case "forget":
      return `forgets ${naming.address(effect.address)}`;
    case "sendEvicted":
      return `sends slots ${effect.reply.from} to ${effect.reply.from + effect.digests.length - 1} from its disk to ${naming.address(effect.to)}`;
    case "takeSnapshot":
      return "needs a snapshot";
    case "sendChunk":
      return `sends chunk ${effect.chunk} of snapshot ${effect.index} to ${naming.address(effect.to)}`;
    case "receiveSnapshot":
      return `begins to receive ${describeMeta(effect.meta)}`;
    case "storeChunk":
      return `stores chunk ${effect.chunk} of snapshot ${effect.index}`;
    case "loadSnapshot":
      return `loads ${describeMeta(effect.meta)}`;
    case "trim":
      return `trims its log up to ${effect.slot}`;
    case "wake":
      return effect.at === Number.POSITIVE_INFINITY ? "wants no tick" : `wants a tick at ${describeMicros(effect.at)}`;
    case "notice":
      return `notices (${effect.level} ${effect.code}) ${effect.text}`;
    case "leaving":
      return "sends its clients to others, as it was removed";
    case "quarantined":
      return `is in quarantine: ${effect.text}`;
    case "halt":
      return `halts: ${effect.text}`;
    default:
      return unreachable(effect);
  }
}

/** One log record: `accept 2.2 slot=1 "x=1"`. */
export function describeRecord(record: WalRecord, naming: Naming): string {
  switch (record.kind) {
    case "boot":
      return `boot ${record.boot}`;
    case "identity":
      return `identity ${naming.replica(record.replica)} of ${describeConfiguration(record.configuration, naming)}`;
    case "promise":
      return `promise ${formatBallot(record.ballot)}`;
    case "accept":
      return `accept ${formatBallot(record.ballot)} slot=${record.slot} ${describeBatch(record.batch, naming)}`;
    case "learn":
      return `learn slot=${record.slot} ${describeBatch(record.batch, naming)}`;
    case "decided":
      return `decided ${record.slot}`;
    case "snapshot":
      return describeMeta(record.meta);
    case "snapshotInstalled":
      return `installed ${describeMeta(record.meta)}`;
    case "trim":
      return `trim ${record.slot}`;
    case "pin":
      return `pin level=${record.level}`;
    case "quarantine":
      return `quarantine after slot ${record.slot} (${record.cause})`;
    default:
      return unreachable(record);
  }
}

function describePersist(effect: Extract<Effect, { kind: "persist" }>, naming: Naming): string {
  const records = effect.records.map((record) => describeRecord(record, naming)).join(" and ");
  const sends = effect.thenSend.map((send) => describePledge(send, naming)).join("; ");
  if (effect.records.length === 0) {
    return `sends behind its log ${sends}`;
  }
  return effect.thenSend.length === 0 ? `persists ${records}` : `persists ${records}, then sends ${sends}`;
}

/** A pledge on its way: `accepted 2.2 slot=1 to n2`. */
export function describePledge(send: PledgeSend, naming: Naming): string {
  return `${describeMessage(send.message, naming)} to ${describeAddresses(send.to, naming)}`;
}

function describeCoordination(effect: Extract<Effect, { kind: "coordination" }>, naming: Naming): string {
  if (effect.active) {
    return `coordinates ${formatBallot(effect.ballot)}`;
  }
  return effect.coordinator === null
    ? "knows no coordinator"
    : `follows ${naming.address(effect.coordinator)} in ${formatBallot(effect.ballot)}`;
}

function describeMicros(now: number): string {
  return `${Math.round(now / 1000)}ms`;
}
