/** The steps that the calls of the Auth service are made of. Each rejects with a Refusal. */

import { assert } from "../../../base/assert.ts";
import { type AuthChange, NOBODY, type Caller as UserId } from "../../../core/kv/auth/model.ts";
import type { Reply } from "../../../core/kv/operations/reply.ts";
import type { Random } from "../../../core/ports/random.ts";
import type { ReadWaiter } from "../../../core/server/requests/reads.ts";
import type { Server } from "../../../core/server/server.ts";
import type { ServerConfig } from "../../../core/server/terms/config.ts";
import type { StoreError } from "../../../core/server/terms/store-error.ts";
import { originOf } from "../../../grpc/terms/caller.ts";
import type { Sender } from "../../rpc/auth/passwords.ts";
import type { Users } from "../../rpc/auth/users.ts";
import type { Call } from "../../rpc/calls.ts";
import { ofKvError, ofStoreError, Refusal } from "../../rpc/terms/etcd-errors.ts";
import type { Failure } from "../../rpc/terms/failure.ts";

export type AuthOptions = { readonly server: Server; readonly config: ServerConfig; readonly users: Users; readonly random: Random };

export class AuthCall {
  readonly options: AuthOptions;
  readonly sender: Sender;
  private readonly wait: Omit<ReadWaiter, "answer" | "fail">;
  private readonly wordingOf: (error: StoreError) => Failure;

  constructor(options: AuthOptions, { responder, stream, deadline, policy }: Call, wordingOf = ofStoreError) {
    const isGone = (): boolean => !responder.isOpen(stream);
    this.options = options;
    this.wordingOf = wordingOf;
    const connection = responder.caller.address;
    this.sender = { origin: originOf({ remoteAddress: connection.replace(/:\d+$/, "") }), connection, isGone };
    this.wait = { deadline, policy, isGone };
  }

  /** Waits until this server has applied everything that was decided before. */
  catchUp(): Promise<void> {
    return new Promise((answer, reject) =>
      this.options.server.read({ ...this.wait, answer, fail: (error) => reject(new Refusal(this.wordingOf(error))) }),
    );
  }

  async submit(change: AuthChange, caller: UserId = NOBODY): Promise<Extract<Reply, { readonly kind: "auth" }>> {
    const reply = await new Promise<Reply>((done, reject) => {
      const fail = (error: StoreError): void => reject(new Refusal(this.wordingOf(error)));
      this.options.server.submit({ kind: "auth", change }, { ...this.wait, done, fail }, undefined, caller);
    });
    if (reply.kind === "error") {
      throw new Refusal(ofKvError(reply.error));
    }
    assert(reply.kind === "auth", "a change of users has its own reply");
    return reply;
  }
}
