/** The calls of a lease's holder, through etcd's Lease and Lock services. Each result is undefined if no answer of use came in time. */

import { Lock } from "../../src/api/gen/etcd/lock_pb.ts";
import { Lease, type LeaseKeepAliveResponse } from "../../src/api/gen/etcd/rpc_pb.ts";
import { utf8Encode } from "../../src/base/utf8.ts";
import { errorText } from "../../src/core/kv/error.ts";
import { type LeaseId, prefixEnd } from "../../src/core/kv/model.ts";
import { type ApiClient, revisionOf, type Stream } from "../api/client.ts";
import { isEqual, show } from "../checkers/store/answers.ts";
import type { Replay } from "../checkers/store/replay.ts";
import { Violation } from "../observer.ts";
import { callKv } from "./kv-messages.ts";
import { labelOf } from "./texts.ts";

/** The server to ask, and how long to wait for it. */
export type Visit = { readonly server: number; readonly waitMs: number };

export interface LeaseCalls {
  /** The seconds that were granted; 0 if the lease existed already. */
  grant(visit: Visit, lease: LeaseId, ttlSeconds: number): Promise<number | undefined>;
  /** The seconds that the answer names; 0 if the lease is gone. */
  renew(visit: Visit, lease: LeaseId): Promise<number | undefined>;
  revoke(visit: Visit, lease: LeaseId): Promise<true | undefined>;
  /** Whether the holder has created the key `name`. */
  create(visit: Visit, lease: LeaseId, name: string): Promise<boolean | undefined>;
}

/** A transaction that creates the key of a lock. */
export function creation(lease: LeaseId, name: string) {
  const key = utf8Encode(name);
  const put = { kind: "put", key, value: utf8Encode(`held by ${lease}`), lease } as const;
  return { kind: "txn", compares: [{ result: "equal", key, target: "create", operand: 0n }], success: [put], failure: [] } as const;
}

export class EtcdLeases implements LeaseCalls {
  private readonly api: ApiClient;
  private readonly replay: Pick<Replay, "model">;
  /** The holder's one keep-alive stream. It has one renewal under way at most. */
  private keepAlive: { readonly server: number; readonly stream: Stream<{ ID: bigint }> } | null = null;
  private onRenewed: (response: LeaseKeepAliveResponse | undefined) => void = () => {};

  constructor(api: ApiClient, replay: Pick<Replay, "model">) {
    this.api = api;
    this.replay = replay;
  }

  async grant({ server, waitMs }: Visit, ID: LeaseId, ttlSeconds: number): Promise<number | undefined> {
    const result = await this.api.call(server, Lease.method.leaseGrant, { ID, TTL: BigInt(ttlSeconds) }, { deadlineMs: waitMs });
    return result.ok ? Number(result.response.TTL) : result.text === errorText("lease-exists") ? 0 : undefined;
  }

  async renew({ server, waitMs }: Visit, ID: LeaseId): Promise<number | undefined> {
    if (this.keepAlive?.server !== server || !this.keepAlive.stream.isOpen) {
      this.keepAlive?.stream.cancel();
      const options = { onMessage: (response: LeaseKeepAliveResponse) => this.onRenewed(response), onEnd: () => this.onRenewed(undefined) };
      this.keepAlive = { server, stream: this.api.open(server, Lease.method.leaseKeepAlive, options) };
    }
    const { stream } = this.keepAlive;
    const response = await new Promise<LeaseKeepAliveResponse | undefined>((resolve) => {
      this.onRenewed = resolve;
      stream.send({ ID });
      void this.api.sleep(waitMs).then(() => resolve(undefined));
    });
    if (response === undefined) {
      stream.cancel();
    } else if (response.ID !== ID) {
      throw new Violation("27", `n${server + 1} answers the renewal of lease ${ID} for lease ${response.ID}`);
    }
    return response && Number(response.TTL);
  }

  async revoke({ server, waitMs }: Visit, ID: LeaseId): Promise<true | undefined> {
    return (await this.api.call(server, Lease.method.leaseRevoke, { ID }, { deadlineMs: waitMs })).ok || undefined;
  }

  async create({ server, waitMs }: Visit, lease: LeaseId, name: string): Promise<boolean | undefined> {
    const result = await callKv(this.api, server, { operation: creation(lease, name) }, { deadlineMs: waitMs });
    return result.ok ? result.response.kind === "txn" && result.response.succeeded : undefined;
  }

  /** Waits for the lock `name`, and returns its key. That must be the oldest of the queue at the revision of the answer. */
  async lock({ server, waitMs }: Visit, lease: LeaseId, name: string): Promise<Uint8Array | undefined> {
    const result = await this.api.call(server, Lock.method.lock, { name: utf8Encode(name), lease }, { deadlineMs: waitMs });
    if (!result.ok) {
      return undefined;
    }
    const { key } = result.response;
    const revision = revisionOf(result.response);
    const prefix = utf8Encode(`${name}/`);
    const queue = this.replay.model.versions.at(revision, { key: prefix, rangeEnd: prefixEnd(prefix) });
    const [oldest] = queue.sort((a, b) => a.createRevision - b.createRevision);
    if (oldest?.lease !== lease || !isEqual(oldest.key, key)) {
      throw new Violation("27", `n${server + 1} gives ${labelOf(key)} the lock at revision ${revision}; the log says ${show(oldest?.key)}`);
    }
    return key;
  }

  async unlock({ server, waitMs }: Visit, key: Uint8Array): Promise<true | undefined> {
    return (await this.api.call(server, Lock.method.unlock, { key }, { deadlineMs: waitMs })).ok || undefined;
  }

  /** Whether the lease exists. Its keys must be those of the log at the revision of the answer. */
  async isAlive({ server, waitMs }: Visit, ID: LeaseId): Promise<boolean | undefined> {
    const result = await this.api.call(server, Lease.method.leaseTimeToLive, { ID, keys: true }, { deadlineMs: waitMs });
    if (!result.ok || result.response.TTL < 0n) {
      return result.ok ? false : undefined;
    }
    const { TTL, grantedTTL, keys } = result.response;
    const pairs = this.replay.model.versions.at(revisionOf(result.response));
    const due = pairs.filter(({ lease }) => lease === ID).map(({ key }) => labelOf(key));
    const told = keys.map((key) => labelOf(key)).sort();
    if (TTL > grantedTTL || !isEqual(told, due)) {
      throw new Violation(
        "27",
        `n${server + 1} says of lease ${ID}: ${TTL} of ${grantedTTL} s, keys ${show(told)}; the log says ${show(due)}`,
      );
    }
    return true;
  }
}
