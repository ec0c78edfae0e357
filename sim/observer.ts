/**
 * The interface of checkers and narrators, which hear of a run's events in order. An observer must change nothing that it is given. It
 * stops the run by throwing a Violation.
 */

import type { Operation as KvOperation, OperationResult } from "../src/core/kv/model.ts";
import type { Operation } from "../src/linearizability/operation.ts";
import type { Effect, Event } from "../src/paxos/terms/effect.ts";
import type { Address } from "../src/paxos/terms/ids.ts";
import type { Header, Message } from "../src/paxos/terms/message.ts";
import type { WalRecord } from "../src/paxos/terms/record.ts";
import type { Fault } from "./scenario/faults.ts";

/** A broken invariant. A shrunk run must fail with the same `invariant`. */
export class Violation extends Error {
  override readonly name = "Violation";
  readonly invariant: string;

  constructor(invariant: string, message: string, options?: ErrorOptions) {
    super(`${invariant}: ${message}`, options);
    this.invariant = invariant;
  }
}

/** A request to etcd's KV service, and its whole answer. `isStale`: the request is serializable. */
export type Exchange = Pick<Operation, "client" | "server" | "start"> & {
  readonly operation: KvOperation;
  readonly isStale?: boolean;
  readonly result: OperationResult | "compacted";
};

/** Times are microseconds of true time; servers are numbered from 0. Every method may be left out. */
export interface Observer {
  /** A process of `server` starts; life counts from 1. */
  started?(at: number, server: number, life: number): void;
  /** It ended: killed, or by itself with an exit status. */
  ended?(at: number, server: number, how: string): void;
  /** The replica took a step; its effects are about to be run. */
  stepped?(at: number, server: number, event: Event, effects: readonly Effect[]): void;
  /** A message was handed to the network. */
  sent?(at: number, server: number, to: readonly Address[], header: Header, message: Message): void;
  /** A message reaches the process. The server may handle it without its replica, or drop it. */
  delivered?(at: number, server: number, from: Address, message: Message): void;
  /** The network lost a message. */
  lost?(at: number, from: number, to: number, message: Message): void;
  /** Records are on disk, before the server is told. */
  synced?(at: number, server: number, records: readonly WalRecord[]): void;
  /** A fault begins or ends; a fault of an instant only begins. */
  fault?(at: number, fault: Fault, phase: "begins" | "ends"): void;
  /** An operator acts, or a tool answers. */
  operated?(at: number, text: string): void;
  /** The faults are over and the core is being healed. */
  healing?(at: number, core: readonly number[]): void;
  /** A client sent a request; told again with each try. */
  asked?(at: number, client: number, server: number, key: string, input: Operation["input"]): void;
  /** An operation is over, or was given up. */
  answered?(at: number, operation: Operation): void;
  /** A request was answered; told after the operations that it consists of. */
  replied?(at: number, exchange: Exchange): void;
  /** A server appended lines to its audit log. */
  audited?(at: number, server: number, lines: string): void;
  /** Something a person would read in the server's log. */
  logged?(at: number, server: number, level: string, text: string): void;
}
