/**
 * Detects a peer that was restarted on an older copy of its disk (PROTOCOL §6). Such an acceptor has forgotten promises, and could help to
 * decide a second value. We therefore remember how much each peer's disk has held. Only messages sent after a sync (type Pledge) may be
 * used for this, because other messages can report state that is not on disk yet.
 *
 * A "life" is one run of a server process. Its Hello names it by two numbers: `boot` counts the starts on this disk, and the
 * "start number" is random. Two copies of a disk can reach the same boot count, but their start numbers differ.
 */
import { BALLOT_ZERO, type Ballot, compareBallots } from "../terms/ballot.ts";
import { SLOT_ZERO, type Slot, slotAfter } from "../terms/ids.ts";
import type { Beginning, DiskMemory, Hello, Reminder } from "../terms/message.ts";
import { type Outbox, send } from "../terms/outbox.ts";
import type { Peer, ReplicaState } from "../terms/state.ts";
import { hasIdentity, sameCluster } from "./peers.ts";
import { enterQuarantine } from "./quarantine.ts";

/** How many disks are remembered per address. An operator may replace a disk and later put the old one back. */
const DISKS_MAX = 8;
/** How many start numbers are remembered per address. */
const STARTS_MAX = 16;

/**
 * Whether the Hello comes from an earlier life that we already know. This happens in two cases:
 * - The Hello was delayed.
 * - The earlier process still runs, and the newest life is a duplicate, started by mistake on a copy of its disk.
 *
 * A server restarted on an old copy does not match, because its start number is new to us.
 */
export function isFormerLife({ hello, starts }: Peer, { diskId, boot, beginning }: Hello): boolean {
  return hello?.diskId === diskId && boot <= hello.boot && beginning.start !== hello.beginning.start && starts.has(beginning.start);
}

/**
 * Whether the original server has restarted after a duplicate ran (see `isFormerLife`). Its boot count then equals the duplicate's.
 * A repeated boot count usually means an old disk. Here it is safe if the original holds all that the duplicate promised and accepted.
 */
export function isContinued({ goesOn }: Peer, { boot, beginning }: Hello, before: DiskMemory): boolean {
  return goesOn !== 0 && beginning.startBefore === goesOn && boot === before.boot && !lacks(beginning, before);
}

/** Records that `peer` now runs on the disk that this Hello names. */
export function noteDisk(peer: Peer, { diskId, boot, beginning, decided }: Hello): void {
  noteLives(peer, beginning);
  const known = peer.disks.get(diskId) ?? { diskId, boot, start: 0, held: SLOT_ZERO, promised: BALLOT_ZERO };
  peer.goesOn = known.start === beginning.start ? peer.goesOn : 0;
  known.boot = boot;
  known.start = beginning.start;
  peer.disks.delete(diskId);
  peer.disks.set(diskId, known);
  const [oldest] = peer.disks.keys();
  if (peer.disks.size > DISKS_MAX && oldest !== undefined) {
    peer.disks.delete(oldest);
  }
  peer.said = known;
  remember(peer, boot, decided, beginning.promised);
}

function noteLives({ starts }: Peer, { start, startBefore }: Beginning): void {
  for (const life of [startBefore, start].filter((number) => number !== 0)) {
    starts.delete(life);
    starts.add(life);
  }
  for (const oldest of [...starts].slice(0, -STARTS_MAX)) {
    starts.delete(oldest);
  }
}

/**
 * Records that the peer's disk holds `slot` and has promised `ballot`, as reported in life `boot`.
 * The report is ignored until that life's Hello has arrived. A Hello describes the disk at startup, so it lacks newer slots.
 * If we recorded those first, we would conclude from the Hello that the disk had lost them.
 */
export function remember({ said }: Peer, boot: number, slot: Slot, ballot: Ballot): void {
  if (said === null || boot > said.boot) {
    return;
  }
  said.held = slot > said.held ? slot : said.held;
  said.promised = compareBallots(ballot, said.promised) > 0 ? ballot : said.promised;
}

/**
 * Whether the disk, at the beginning of this life, lacked something that it had reported in an earlier life.
 * There are two more signs of an old copy: the boot count went back, or the previous life in the Hello differs from the one we saw.
 * The second check is skipped if we missed a restart, or if the Hello names no previous life.
 */
export function hasForgotten(boot: number, beginning: Beginning, before: DiskMemory): boolean {
  const { start, startBefore } = beginning;
  if (boot <= before.boot) {
    return boot < before.boot || start !== before.start;
  }
  const isNext = boot === before.boot + 1 && startBefore !== 0;
  return (isNext && startBefore !== before.start) || lacks(beginning, before);
}

function lacks({ held, promised }: Beginning, before: DiskMemory): boolean {
  return held < before.held || compareBallots(promised, before.promised) < 0;
}

/** Sends a Reminder, our record of what its disk once held, to each peer on an old copy. It is repeated until the peer has noticed. */
export function remindPeers(state: ReplicaState, out: Outbox): void {
  for (const peer of state.peers.values()) {
    remind(state, out, peer);
  }
}

export function remind(state: ReplicaState, out: Outbox, { address, wentBack }: Peer): void {
  if (wentBack !== null) {
    send(state, out, [address], { kind: "reminder", ...wentBack.memory });
  }
}

/**
 * Compares a Reminder with our own disk, and leaves the protocol (quarantine.ts) if the disk has forgotten something.
 * A delayed Reminder, or one meant for an earlier life, finds nothing missing.
 *
 * We listen even to a sender that `isCounted` rejects. If its log contradicts ours, the cause may be that our own disk is an old copy.
 */
export function onReminder(state: ReplicaState, out: Outbox, peer: Peer, reminder: Reminder): void {
  const { durable, beginning } = state;
  const isHeard = !hasIdentity(state) || sameCluster(state, peer);
  if (isHeard && reminder.diskId === durable.diskId && hasForgotten(durable.boot, beginning, reminder)) {
    enterQuarantine(state, out, { slot: slotAfter(beginning.held), cause: "past" });
  }
}
