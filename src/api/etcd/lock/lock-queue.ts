/**
 * The queue behind a lock or an election: a key `name/LEASE` for each contender, and the oldest key holds the lock. etcd's clients keep the
 * same keys when they lock by themselves, so both kinds exclude each other. It must never delete a key that another call was told it holds.
 */

import { assert } from "../../../base/assert.ts";
import { concatBytes } from "../../../base/bytes.ts";
import { utf8Encode } from "../../../base/utf8.ts";
import { checkRange } from "../../../core/kv/auth/rights.ts";
import { type LeaseId, type Operation, type Pair, prefixEnd, type Revision } from "../../../core/kv/model.ts";
import type { Command } from "../../../core/kv/operations/command.ts";
import type { Reply } from "../../../core/kv/operations/reply.ts";
import { StoreError } from "../../../core/server/terms/store-error.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import type { LocalClient } from "../../rpc/local-client.ts";
import { checkName } from "../../rpc/request-bounds.ts";
import type { RpcOptions } from "../../rpc/rpc.ts";
import { ofKvError, ofStoreError, Refusal } from "../../rpc/terms/etcd-errors.ts";

/** A contender's key, as one call wrote it. */
export type Place = Pick<Pair, "key" | "lease" | "createRevision" | "modRevision">;
/** The holder's pair as of `revision`; undefined if the queue is empty. */
export type Holder = { readonly pair: Pair | undefined; readonly revision: Revision };
/** A Holder without its value, which is too large to keep during a wait. */
export type Seen = { readonly key: Uint8Array | undefined; readonly revision: Revision };

const STILL_QUEUED = new StoreError("unavailable", "unknown", "The call failed, but its key may stay in the queue until its lease ends.");
/** What a contender's key adds to the name: a slash, and a lease in hexadecimal with its sign. */
export const KEY_SUFFIX_BYTES_MAX = 18;
const CHANGES = { puts: true, deletes: true, withPrevious: false };
const DELETES = { ...CHANGES, puts: false };

/** etcd gives every refusal of Lock and Election the status UNKNOWN. */
export function lockRefusal(text: string): Refusal {
  return new Refusal({ status: GRPC_STATUS.UNKNOWN, text });
}

/** The door of a call of Lock or Election, at `/v3/PATH` in the gateway. */
export function lockDoor(path: string): RpcOptions {
  return { access: "writer", needs: "caught-up", http: `/v3/${path}`, refusalStatus: GRPC_STATUS.UNKNOWN };
}

/** Writes, and rejects if the state machine refuses. */
export async function applied(client: LocalClient, command: Command): Promise<Reply> {
  const reply = await client.write(command);
  if (reply.kind === "error") {
    throw new Refusal({ ...ofKvError(reply.error), status: GRPC_STATUS.UNKNOWN });
  }
  return reply;
}

/** One call's view of one queue. */
export class LockQueue {
  readonly name: Uint8Array;
  private readonly client: LocalClient;
  private readonly keys: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };

  /** Copies `name`. */
  constructor(client: LocalClient, name: Uint8Array) {
    checkName("name", name.length);
    const prefix = concatBytes([name, utf8Encode("/")]);
    this.name = prefix.subarray(0, -1);
    this.client = client;
    this.keys = { key: prefix, rangeEnd: prefixEnd(prefix) };
  }

  /** The first step of each call. An observer must be able to read the whole queue, and a contender also to write it. */
  admit(role: "observer" | "contender"): Promise<void> {
    const { client, keys } = this;
    return client.require(
      (auth, id) => checkRange(auth, id, "read", keys) ?? (role === "contender" ? checkRange(auth, id, "write", keys) : undefined),
      keys,
    );
  }

  /** A lease that is in the queue already keeps its place. Its key is written all the same, so that `leave` can tell. */
  async enter(lease: LeaseId, value: Uint8Array): Promise<Place> {
    const key = concatBytes([this.keys.key, utf8Encode(lease.toString(16))]);
    const reply = await applied(this.client, { kind: "put", key, value, lease, prevKv: true });
    assert(reply.kind === "put", "a put gets the reply of a put");
    return { key, lease, createRevision: reply.previous?.createRevision ?? reply.revision, modRevision: reply.revision };
  }

  /** Resolves to a revision at which `place` holds the lock. If the wait fails or the call ends, it leaves the queue. */
  async awaitTurn(place: Place): Promise<Revision> {
    const { client, keys } = this;
    const ownAndAhead = { maxCreateRevision: place.createRevision, sortTarget: "create", sortOrder: "descend", limit: 2 } as const;
    try {
      for (;;) {
        const { pairs, revision } = await client.range({ ...keys, ...ownAndAhead, keysOnly: true });
        if (pairs[0]?.createRevision !== place.createRevision) {
          throw lockRefusal("mutex: session is expired");
        }
        if (pairs.length === 1) {
          return revision;
        }
        await client.nextEvent(
          pairs.map(({ key }) => ({ key, ...DELETES })),
          revision,
        );
      }
    } catch (error) {
      await this.leave(place).catch(() => {
        throw new Refusal(ofStoreError(STILL_QUEUED)); // the failure itself may say that nothing was written
      });
      throw error;
    }
  }

  /**
   * A client that gave up on this call may have repeated it at another server, and may hold the lock through the same key.
   * So the key stays if a later call wrote it, or if an earlier call created it and it is the oldest.
   */
  private async leave({ key, createRevision, modRevision }: Place): Promise<void> {
    const remove: Operation = { kind: "deleteRange", key };
    const isOldest = { ...this.keys, target: "create", result: "greater", operand: BigInt(createRevision - 1) } as const;
    await this.client.cleanUp({
      kind: "txn",
      compares: [{ key, target: "mod", result: "equal", operand: BigInt(modRevision) }],
      success: [createRevision === modRevision ? remove : { kind: "txn", compares: [isOldest], success: [], failure: [remove] }],
      failure: [],
    });
  }

  /** A linearizable read. */
  async holder({ keysOnly = false } = {}): Promise<Holder> {
    const { pairs, revision } = await this.client.range({ ...this.keys, sortTarget: "create", sortOrder: "ascend", limit: 1, keysOnly });
    return { pair: pairs[0], revision };
  }

  /** Waits until the holder writes its key or loses it, or until an empty queue gets a holder. Undefined: ask `holder`. */
  async holderAfter({ key, revision }: Seen): Promise<Holder | undefined> {
    const event = await this.client.nextEvent([{ ...(key === undefined ? this.keys : { key }), ...CHANGES }], revision);
    return event?.kind === "put" ? { pair: event.pair, revision: event.pair.modRevision } : undefined;
  }
}
