/** The calls by which the web page ends a token, and learns that its own has ended. */

import { MILLIS_A_SECOND } from "../../base/time.ts";
import { SERVER } from "../../core/kv/auth/model.ts";
import { type EndedLink, logoutLeaseOf } from "../../core/kv/leases/logout-leases.ts";
import { LEASE_TTL_SECONDS_MAX } from "../../core/kv/limits.ts";
import type { Reply } from "../../core/kv/operations/reply.ts";
import type { Server } from "../../core/server/server.ts";
import type { StoreError } from "../../core/server/terms/store-error.ts";
import { metadataFromFields } from "../../grpc/terms/metadata.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { Admin } from "../gen/admin_pb.ts";
import { isFailure, type Logins, TOKEN_LENGTH_MAX } from "../rpc/auth/logins.ts";
import type { Call } from "../rpc/calls.ts";
import { cold, type Rpc } from "../rpc/rpc.ts";
import { ofStoreError, Refusal } from "../rpc/terms/etcd-errors.ts";

/** How much longer than its link a logout is kept, for servers whose clocks are behind. */
const CLOCK_SLACK_SECONDS = 3600;

export type LogoutOptions = {
  readonly server: Pick<Server, "read" | "submit" | "store">;
  readonly logins: Pick<Logins, "identify">;
  /** Ends a token of `synod console` at this server. Returns undefined for a text of another form. */
  readonly endConsoleToken?: ((token: string) => EndedLink | "invalid" | undefined) | undefined;
};

export function logoutService(options: LogoutOptions): readonly Rpc[] {
  return [
    // To know a token is the right to end it.
    cold(Admin.method.logout, { access: "everybody", needs: "nothing" }, ({ token }, call) => {
      const link = token === "" || token.length > TOKEN_LENGTH_MAX ? "invalid" : options.endConsoleToken?.(token);
      if (link === "invalid") {
        return {};
      }
      return link === undefined ? endLogin(options, token, call) : recordLogout(options, link, call);
    }),
    cold(Admin.method.checkToken, { access: "owner", needs: "nothing" }, () => ({})),
  ];
}

/** That takes a quorum, room and no fence. Without them, the logout holds only at this server, and until its restart. */
async function recordLogout({ server }: LogoutOptions, link: EndedLink, { deadline }: Call): Promise<{ readonly isRecorded: boolean }> {
  const lease = logoutLeaseOf(link.endsAtMs);
  if (server.store.leases.get(lease) !== undefined) {
    return { isRecorded: true };
  }
  const ttlSeconds = Math.min(Math.ceil(link.leftMs / MILLIS_A_SECOND) + CLOCK_SLACK_SECONDS, LEASE_TTL_SECONDS_MAX);
  const reply = await new Promise<Reply | undefined>((done) =>
    server.submit(
      { kind: "grantLease", lease, ttlSeconds },
      { deadline, policy: "fail-fast", done, fail: () => done(undefined) },
      undefined,
      SERVER,
    ),
  );
  return { isRecorded: reply?.kind === "leaseGranted" || (reply?.kind === "error" && reply.error.kind === "lease-exists") };
}

/** A simple token ends by the command that ends idle ones, and so at every server and for good. */
async function endLogin({ server, logins }: LogoutOptions, token: string, call: Call): Promise<{ readonly staysValid: boolean }> {
  const { responder, stream, deadline } = call;
  const wait = { deadline, policy: "fail-fast", isGone: () => !responder.isOpen(stream) } as const;
  // A server that is behind may not even know that users are on.
  await new Promise<void>((answer, reject) => server.read({ ...wait, answer, fail: (error) => reject(refusalOf(error)) }));
  const { token: _, ...caller } = responder.caller;
  const found = await logins.identify(metadataFromFields(["token", token]), caller);
  if (isFailure(found)) {
    if (found.status === GRPC_STATUS.UNAVAILABLE || found.status === GRPC_STATUS.RESOURCE_EXHAUSTED) {
      throw new Refusal(found); // it could not be checked
    }
    return { staysValid: false };
  }
  if (found.digest !== undefined) {
    const command = { kind: "auth", change: { kind: "endTokens", digests: [found.digest] } } as const;
    await new Promise((done, reject) =>
      server.submit(command, { ...wait, done, fail: (error) => reject(refusalOf(error)) }, undefined, SERVER),
    );
  }
  return { staysValid: found.proof === "jwt" };
}

function refusalOf(error: StoreError): Refusal {
  return new Refusal({ ...ofStoreError(error), text: error.message });
}
