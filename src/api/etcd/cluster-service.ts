/** etcd's Cluster service: the members, with the addresses at which clients reach them. */
import { MemberListRequestSchema, MemberListResponseSchema } from "../../gen/etcd/rpc_pb.js";
import type { Handlers } from "../../grpc/service.js";
import type { Server } from "../../server/server.js";
import type { CallOf } from "../calls.js";
import { type CallOptions, ReadCall, unaryHandlers } from "./calls.js";
import { headerOf } from "./header.js";
import { decode, encode } from "./messages.js";

export type ClusterBackend = Pick<Server, "read" | "replicaStatus" | "identity" | "nowMicros">;

export function clusterService(options: CallOptions & { readonly server: ClusterBackend }): Handlers {
  const { server } = options;
  const answer = ({ responder, stream }: CallOf): number => {
    // Every address accepts TLS, with or without plain text, so the caller can keep its scheme.
    const scheme = responder.caller.isEncrypted ? "https" : "http";
    const members = server
      .replicaStatus()
      .members.filter(({ kind }) => kind !== "other")
      .map(({ replica, address, clientAddress, kind }) => ({
        ID: BigInt(replica),
        name: address,
        peerURLs: [`https://${address}`],
        clientURLs: clientAddress === "" ? [] : [`${scheme}://${clientAddress}`],
        isLearner: kind === "observer",
      }));
    responder.reply(stream, encode(MemberListResponseSchema, { header: headerOf(server, 0), members }));
    return 0;
  };
  const memberList = unaryHandlers(options)((message, call) => {
    if (decode(MemberListRequestSchema, message).linearizable) {
      server.read(new ReadCall(call, () => answer(call)));
    } else {
      answer(call);
    }
  });
  return { unary: new Map([["/etcdserverpb.Cluster/MemberList", memberList]]), streaming: new Map() };
}
