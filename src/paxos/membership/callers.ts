/**
 * Keeps founders from being a second store (PROTOCOL §4.8). They may be the first members of a cluster that has grown since, started on
 * empty disks with their old settings. Their only sign of that is a call from the other members.
 *
 * A call alone proves nothing, because servers also dial addresses that only their settings name. So the founder asks each caller, with
 * the Hello of a new server, and the JoinReply says whether the caller's roster lists this address.
 */
import { hasIdentity, isFounder, isLoneFounder } from "../safety/peers.ts";
import { stepDown } from "../safety/proposer.ts";
import { enterQuarantine } from "../safety/quarantine.ts";
import { type Address, NO_CLUSTER, NO_LINEAGE, SLOT_ZERO, slot, UNASSIGNED } from "../terms/ids.ts";
import type { Header, Hello, JoinReply } from "../terms/message.ts";
import { notice, type Outbox } from "../terms/outbox.ts";
import { type Caller, micros, type ReplicaState } from "../terms/state.ts";
import { claimedText } from "../views/founding.ts";
import { onHello, plainHello } from "./founding.ts";
import { SILENT_MS } from "./hello-timing.ts";
import { onJoinReply } from "./joining.ts";
import { fingerprintOf } from "./restored.ts";
import { addPeer, PEERS_MAX } from "./strangers.ts";
import { awaitsToken, hasOtherToken, noteToken } from "./token.ts";

const NAMELESS: Header = { clusterId: NO_CLUSTER, lineage: NO_LINEAGE, from: UNASSIGNED, epoch: 0 };

/**
 * Whether a message from an unknown address is a call from a member of another cluster, and this server is about to found an empty
 * cluster or has done so. A restored one is meant to replace the old cluster.
 */
export function isCall(state: ReplicaState, address: Address, { from, clusterId }: Header): boolean {
  const { options, durable } = state;
  const founds = hasIdentity(state) ? isFounder(state) : options.join.length === 0 && fingerprintOf(durable) === undefined;
  return from !== UNASSIGNED && clusterId !== durable.clusterId && address !== options.address && founds;
}

/** Asks the caller at each of its Hellos until it has answered, and again when its configuration has changed. */
export function onCallerHello(state: ReplicaState, out: Outbox, address: Address, { header, hello }: Pick<Caller, "header" | "hello">) {
  const { callers } = state.founding;
  const before = callers.get(address);
  if (before === undefined && callers.size >= PEERS_MAX) {
    return;
  }
  const isCleared = before?.isCleared === true && before.header.clusterId === header.clusterId && before.header.epoch === header.epoch;
  callers.set(address, { header, hello, isCleared, lastHeard: state.now });
  if (!isCleared && before?.isCleared !== false) {
    out.push({ kind: "dial", address });
  } else {
    askCaller(state, out, address);
  }
}

/**
 * The question has no identity, because another cluster answers only new servers. No Join follows it, so it changes nothing there.
 * After the founding it has no list either: a mere reservation of this address must not stop a cluster that serves (welcome.ts).
 */
export function askCaller(state: ReplicaState, out: Outbox, address: Address): void {
  if (state.founding.callers.get(address)?.isCleared === false) {
    const list = hasIdentity(state) ? [] : state.options.list;
    const message: Hello = { ...plainHello(state), list, decided: SLOT_ZERO, highestRound: 0 };
    out.push({ kind: "send", to: [address], header: NAMELESS, message });
  }
}

/**
 * A server that the caller lists joins its cluster. If it has founded one already, its disk can take no other identity. A lone founder
 * then stops for good. One of several stops only while it is called, so that a forgotten server of a former cluster ruins no living one.
 */
export function onCallerReply(state: ReplicaState, out: Outbox, address: Address, reply: JoinReply): void {
  const { founding } = state;
  const caller = founding.callers.get(address);
  if (caller === undefined || caller.isCleared || (reply.listed && awaitsToken(state, caller.hello))) {
    return;
  }
  if (!reply.listed || hasOtherToken(state, { clusterId: reply.clusterId, hello: caller.hello })) {
    caller.isCleared = true;
    founding.claimants.delete(address);
    out.push({ kind: "forget", address }); // it stops calling once we are silent
    const which = reply.listed ? "with another token" : "of which this server is no member";
    notice(state, out, reply.listed ? "warn" : "info", "caller", `${address} calls from another cluster, ${which}: it is ignored.`);
  } else if (isLoneFounder(state)) {
    founding.joining = { via: address, listed: true };
    notice(state, out, "error", "second-store", `${address} belongs to another cluster, which has a member at ${state.options.address}.`);
    enterQuarantine(state, out, { slot: slot(Math.max(1, state.decided)), cause: "log" });
  } else if (hasIdentity(state)) {
    yieldTo(state, out, address);
  } else {
    founding.callers.delete(address);
    const peer = addPeer(state, out, address);
    onHello(state, out, peer, caller.header, caller.hello);
    onJoinReply(state, out, peer, reply);
  }
}

/**
 * A caller that may be a user cannot be asked. A lone founder is a second store after the loss of just one disk, so it believes the call,
 * but stops only while it lasts. Returns whether the Hello has changed anything.
 */
export function onUnprovedHello(state: ReplicaState, out: Outbox, { header, hello }: Pick<Caller, "header" | "hello">): boolean {
  const { callers } = state.founding;
  const { address } = hello;
  const hasRoom = callers.has(address) || callers.size < PEERS_MAX;
  if (!hasRoom || !isCall(state, address, header) || !isLoneFounder(state)) {
    return false;
  }
  noteToken(state, header, hello);
  if (!hasOtherToken(state, { clusterId: header.clusterId, hello })) {
    callers.set(address, { header, hello, isCleared: false, lastHeard: state.now });
    yieldTo(state, out, address);
  }
  return true;
}

function yieldTo(state: ReplicaState, out: Outbox, claimant: Address): void {
  state.founding.claimants.add(claimant);
  stepDown(state, out, "another cluster has a member at this address");
  notice(state, out, "error", "second-store", claimedText(state) ?? "");
}

/** Forgets callers that have gone silent, or have become peers. */
export function forgetCallers(state: ReplicaState, out: Outbox): void {
  const { callers, claimants } = state.founding;
  for (const [address, { lastHeard, isCleared }] of callers) {
    if (state.peers.has(address)) {
      callers.delete(address);
    } else if (state.now - lastHeard > micros(SILENT_MS)) {
      callers.delete(address);
      if (!isCleared) {
        out.push({ kind: "forget", address });
      }
    }
  }
  for (const claimant of claimants) {
    if (!callers.has(claimant)) {
      claimants.delete(claimant);
    }
  }
}
