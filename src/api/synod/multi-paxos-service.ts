/** The calls of the service MultiPaxos that an operator may make by hand. The stream of the protocol itself is the network adapter's. */

import { EMPTY_BYTES } from "../../base/bytes.ts";
import type { Caller } from "../../grpc/terms/caller.ts";
import { type Metadata, metadataGet } from "../../grpc/terms/metadata.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { address as addressOf } from "../../paxos/terms/ids.ts";
import { MultiPaxos } from "../gen/keyvaluestore_pb.ts";
import { cold, type Rpc, raw } from "../rpc/rpc.ts";
import { Refusal, refuseIf } from "../rpc/terms/etcd-errors.ts";
import { ASKED_BY_SERVER, ELECT_WAIT_MS, type ElectOptions, electCoordinator, successorProblem } from "./elect.ts";

export type MultiPaxosOptions = ElectOptions & {
  /** Why a caller whose certificate may be a user's is not taken for a server; null if it is. */
  readonly doubt: (call: { readonly caller: Caller; readonly metadata: Metadata }) => string | null;
};

export function multiPaxosService(options: MultiPaxosOptions): readonly Rpc[] {
  const { server } = options;
  const { method } = MultiPaxos;
  return [
    raw(method.ping, { access: "everybody", needs: "nothing" }, (_message, { responder, stream }) => responder.reply(stream, EMPTY_BYTES)),
    cold(method.getCoordinator, { access: "everybody", needs: "nothing" }, () => {
      const { coordinator } = server;
      if (coordinator === null) {
        throw new Refusal({ status: GRPC_STATUS.UNAVAILABLE, text: server.replicaStatus().blocked ?? "No server coordinates yet." });
      }
      return { coordinator };
    }),
    cold(method.electCoordinator, { access: "peer", needs: "nothing" }, async ({ coordinator }, { responder, stream }) => {
      const metadata = responder.metadata(stream);
      const doubt = options.doubt({ caller: responder.caller, metadata });
      refuseIf(doubt === null ? null : { status: GRPC_STATUS.PERMISSION_DENIED, text: `This call is for servers: ${doubt}.` });
      const successor = coordinator === "" ? options.server.address : addressOf(coordinator);
      refuseIf(successorProblem(server.replicaStatus(), successor));
      const waitMs = Math.min(ELECT_WAIT_MS, responder.deadlineMs(stream) ?? ELECT_WAIT_MS);
      const isAskedByServer = metadataGet(metadata, ASKED_BY_SERVER) !== undefined;
      refuseIf(await electCoordinator(options, successor, { waitMs, isAskedByServer }));
      return {};
    }),
  ];
}
