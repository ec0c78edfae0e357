/** The whole store as text, with the methods that concern the client itself. */
import type { Client, RequestOptions, Revision, ServerStatus } from "./api.ts";
import { boundsOf, type Caller } from "./calls/caller.ts";
import { hasCode } from "./checks.ts";
import { text } from "./codecs.ts";
import { Core } from "./core.ts";
import { StoreError } from "./error.ts";
import { checked, REQUEST } from "./fields.ts";
import { runtime } from "./runtime.ts";
import { Scope } from "./scope.ts";
import { View } from "./store/view.ts";
import type { Bounds } from "./waiting.ts";
import { KV, Maintenance, type RangeRequest, type RangeResponse } from "./wire/etcd.ts";
import { FIRST_KEY } from "./wire/keys.ts";

export class StoreClient extends View<string> implements Client {
  readonly #core: Core;

  constructor(caller: Caller) {
    const core = new Core(caller);
    super(new Scope(core, new Uint8Array(0), text));
    this.#core = core;
  }

  /** For Synod's own commands, which also need raw calls. It is not part of the public API. */
  get core(): Core {
    return this.#core;
  }

  async status(options: RequestOptions = {}): Promise<readonly ServerStatus[]> {
    const { caller } = this.#core;
    const bounds = boundsOf(checked(REQUEST, options));
    return await Promise.all(caller.endpoints.map((endpoint) => statusOf(caller, endpoint, bounds)));
  }

  async revision(options: RequestOptions = {}): Promise<Revision> {
    const { caller } = this.#core;
    const bounds = boundsOf(checked(REQUEST, options));
    // An empty transaction needs no right. etcd answers it without a quorum, but has just asked one before it refused.
    const { header } = await caller.read<RangeRequest, Pick<RangeResponse, "header">>(
      KV.range,
      { key: FIRST_KEY, countOnly: true },
      {
        ...bounds,
        recover: (error, rest) => (hasCode(error, "permission-denied") ? caller.read(KV.txn, {}, rest) : Promise.reject(error)),
      },
    );
    return header.revision;
  }

  close(): Promise<void> {
    return this.#core.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

async function statusOf(caller: Caller, endpoint: string, bounds: Bounds): Promise<ServerStatus> {
  const askedAt = runtime.steadyMs();
  try {
    const { header, version, leader, dbSize } = await caller.at(endpoint, Maintenance.status, {}, bounds);
    const isLeader = leader !== 0n && leader === header.memberId;
    return {
      endpoint,
      isUp: true,
      version,
      isLeader,
      revision: header.revision,
      sizeBytes: dbSize,
      answeredInMs: runtime.steadyMs() - askedAt,
    };
  } catch (error) {
    if (bounds.signal?.aborted === true || !(error instanceof StoreError)) {
      throw error;
    }
    return { endpoint, isUp: false, error };
  }
}
