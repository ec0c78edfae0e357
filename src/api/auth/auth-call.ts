/** The steps that the calls of the Auth service are made of. Each rejects with a Refusal. */

import { assert } from "../../base/assert.js";
import { originOf } from "../../grpc/caller.js";
import { type AuthChange, NOBODY, type Caller as UserId } from "../../kv/auth/model.js";
import type { Reply } from "../../kv/operations/reply.js";
import type { ServerConfig } from "../../server/config.js";
import type { StoreError } from "../../server/requests/store-error.js";
import type { Server } from "../../server/server.js";
import { deadlines, REQUEST_MS_MAX } from "../calls.js";
import { ofKvError, ofStoreError, Refusal } from "../etcd/errors.js";
import type { Call } from "../rpc.js";
import type { Sender } from "./passwords.js";
import type { Users } from "./users.js";

export type AuthOptions = { readonly server: Server; readonly config: ServerConfig; readonly users: Users };

export class AuthCall {
  readonly options: AuthOptions;
  readonly sender: Sender;
  private readonly patience: { readonly deadline: number; readonly needsCoordinator: true; readonly isGone: () => boolean };

  constructor(options: AuthOptions, { responder, stream }: Call) {
    const isGone = (): boolean => !responder.isOpen(stream);
    this.options = options;
    this.sender = { origin: originOf({ remoteAddress: responder.caller.address.replace(/:\d+$/, "") }), isGone };
    this.patience = { deadline: deadlines(options.server, REQUEST_MS_MAX)(responder, stream), needsCoordinator: true, isGone };
  }

  /** Waits until this server has applied everything that was decided before. */
  catchUp(): Promise<void> {
    return new Promise((resolve, reject) => {
      const answer = (): number => {
        resolve();
        return 0;
      };
      this.options.server.read({ ...this.patience, answer, fail: (error) => reject(new Refusal(ofStoreError(error))) });
    });
  }

  async submit(change: AuthChange, caller: UserId = NOBODY): Promise<Extract<Reply, { readonly kind: "auth" }>> {
    const reply = await new Promise<Reply>((done, reject) => {
      const fail = (error: StoreError): void => reject(new Refusal(ofStoreError(error)));
      this.options.server.submit({ kind: "auth", change }, { ...this.patience, done, fail }, undefined, caller);
    });
    if (reply.kind === "error") {
      throw new Refusal(ofKvError(reply.error));
    }
    assert(reply.kind === "auth", "a change of users has its own reply");
    return reply;
  }
}
