/**
 * The service Clients: lists this server's watches, and the leases and locks. It only reads, from memory, and in slices between other
 * requests: there may be a million of each.
 */

import { concatBytes } from "../../../base/bytes.js";
import { GRPC_STATUS } from "../../../grpc/terms/status.js";
import { Clients } from "../../gen/clients_pb.js";
import type { RawHandler } from "../../rpc/calls.js";
import { leaseUsers } from "../../rpc/lease-users.js";
import { decodeOr, encode } from "../../rpc/messages.js";
import type { Clocked } from "../../rpc/per-server.js";
import { NAME_BYTES_MAX } from "../../rpc/request-bounds.js";
import { type Rpc, raw } from "../../rpc/rpc.js";
import { turnsOf } from "../../rpc/turns.js";
import { Pattern } from "../keyspace/contains.js";
import { findCall } from "./find-call.js";
import { type LeaseBackend, LeaseList } from "./lease-list.js";
import { trafficCall } from "./traffic-call.js";
import { type WatchBackend, watchList } from "./watch-list.js";

export function clientsService(server: LeaseBackend & WatchBackend & Clocked): readonly Rpc[] {
  const { list } = Clients.method;
  const handler: RawHandler = (message, { responder, stream, who }) => {
    const request = decodeOr(list.input, message, undefined);
    if (request === undefined || request.text.length > NAME_BYTES_MAX) {
      responder.fail(stream, GRPC_STATUS.INVALID_ARGUMENT, `The request is not a valid ${list.input.name}.`);
      return;
    }
    const pattern = request.text.length === 0 ? undefined : new Pattern(request.text);
    const leases = request.watchesOnly ? undefined : new LeaseList(server, pattern && { pattern, ids: request.leases });
    turnsOf(server).start(() => {
      if (!responder.isOpen(stream)) {
        leases?.close();
        return true;
      }
      const isDone = leases?.step() ?? true;
      const refusal = isDone ? who.check() : undefined;
      if (refusal !== undefined) {
        responder.fail(stream, refusal.status, refusal.text, refusal.trailers);
      } else if (isDone) {
        responder.reply(
          stream,
          concatBytes([encode(list.output, { ...watchList(server, pattern), leaseUsers: leaseUsers(server) }), ...(leases?.parts ?? [])]),
        );
      }
      return isDone;
    });
  };
  return [raw(list, { access: "inspector", needs: "data" }, handler), findCall(server), trafficCall(server)];
}
