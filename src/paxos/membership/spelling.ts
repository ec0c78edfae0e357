/** Servers know each other by the text of an address. A Hello can show that the others have another text for ours (PROTOCOL §4.7). */
import { isSameAddress } from "../../base/address.ts";
import { scheduleFirstNomination } from "../liveness/election.ts";
import { currentConfiguration } from "../safety/log.ts";
import { allPeers, awaitedJoiners, hasIdentity, sameCluster } from "../safety/peers.ts";
import { rosterEntry } from "../terms/configuration.ts";
import { type Address, UNASSIGNED } from "../terms/ids.ts";
import type { Header, Hello } from "../terms/message.ts";
import { notice, type Outbox } from "../terms/outbox.ts";
import { NOT_DUE, type ReplicaState } from "../terms/state.ts";
import { sorted } from "../views/explain.ts";
import { sayHello } from "./founding.ts";
import { fingerprintOf } from "./restored.ts";
import { addPeer } from "./strangers.ts";

export function takeSpelling(state: ReplicaState, out: Outbox, header: Header, hello: Hello): void {
  if (hasIdentity(state)) {
    takeListedAddress(state, out, header, hello);
  } else if (state.options.join.length > 0) {
    takeReservedAddress(state, out, hello);
  } else if (state.founding.joining === null && fingerprintOf(state.durable) === undefined) {
    takeFoundersList(state, out, header, hello);
  }
}

/**
 * If a member dials our address in the roster and reaches this server, that address is a spelling of the one that we were started with.
 * We go by it from now on, and so are counted.
 */
function takeListedAddress(state: ReplicaState, out: Outbox, header: Header, { to }: Hello): void {
  const { options, durable } = state;
  const listed = rosterEntry(currentConfiguration(state), durable.replica)?.address;
  if (listed === undefined || listed !== to || listed === options.address || !sameCluster(state, header)) {
    return;
  }
  // With etcd's flags, a server that did not find itself in its list has dropped that list.
  const given =
    options.list.length === 1 && options.join.length === 0
      ? currentConfiguration(state).roster.map(({ address }) => address)
      : options.list;
  goBy(
    state,
    out,
    listed,
    [...new Set([listed, ...given])].filter((other) => other !== options.address),
  );
  if (state.election.waitUntil === NOT_DUE) {
    scheduleFirstNomination(state);
  }
}

/** The same for a joining server, but only for an address that `member add` has reserved: stale DNS may lead a member's name here. */
function takeReservedAddress(state: ReplicaState, out: Outbox, { to }: Hello): void {
  const reserved = state.founding.reserved.find((address) => address === to);
  if (reserved !== undefined) {
    state.founding.reserved = [];
    goBy(state, out, reserved, [reserved]);
  }
}

/** Founders whose lists differ only in the forms of IPv6 addresses take the list of a member, or else the one that sorts last. */
function takeFoundersList(state: ReplicaState, out: Outbox, { from }: Header, hello: Hello): void {
  const { list, address } = state.options;
  const theirs = list.flatMap((ours) => hello.list.find((other) => isSameAddress(ours, other)) ?? []);
  const own = theirs[list.indexOf(address)];
  const isAlike = hello.list.length === list.length && new Set(theirs).size === list.length;
  const [ourText, theirText] = [sorted(list).join(), sorted(theirs).join()];
  if (own === undefined || !isAlike || theirText === ourText || (from === UNASSIGNED && theirText < ourText)) {
    return;
  }
  for (const former of list.filter((one) => !theirs.includes(one))) {
    forget(state, out, former);
  }
  for (const other of theirs.filter((one) => one !== own && !state.peers.has(one))) {
    addPeer(state, out, other);
  }
  goBy(state, out, own, theirs);
}

/** Forgets the unlisted addresses by which the sender of this Hello went before it took its listed one. They would pass for strangers. */
export function forgetFormerSpellings(state: ReplicaState, out: Outbox, sender: Address, { diskId, beginning }: Hello): void {
  const listed = hasIdentity(state) ? currentConfiguration(state).roster.map(({ address }) => address) : [];
  if (!listed.includes(sender)) {
    return;
  }
  for (const { address, hello } of state.peers.values()) {
    const isSameProcess = hello?.diskId === diskId && hello.beginning.start === beginning.start;
    if (isSameProcess && !listed.includes(address) && !awaitedJoiners(state).includes(address)) {
      forget(state, out, address);
    }
  }
}

function goBy(state: ReplicaState, out: Outbox, address: Address, list: readonly Address[]): void {
  const former = state.options.address;
  state.options = { ...state.options, address, list };
  forget(state, out, address);
  if (address !== former) {
    notice(state, out, "info", "moved", `Calls to ${address} reach this server, so it goes by that address instead of ${former}.`);
  }
  sayHello(state, out, allPeers(state));
}

function forget(state: ReplicaState, out: Outbox, address: Address): void {
  if (state.peers.delete(address)) {
    out.push({ kind: "forget", address });
  }
}
