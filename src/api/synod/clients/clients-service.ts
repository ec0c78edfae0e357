/**
 * The service Clients: lists this server's watches, and the leases and locks. It only reads, from memory, and in slices between other
 * requests: there may be a million of each.
 */

import { concatBytes } from "../../../base/bytes.ts";
import { Pattern } from "../../../base/pattern.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { Clients } from "../../gen/clients_pb.ts";
import type { Uses } from "../../operator/certificates.ts";
import type { RawHandler } from "../../rpc/calls.ts";
import { leaseUsers } from "../../rpc/lease-users.ts";
import { decodeOr, encode } from "../../rpc/messages.ts";
import type { Clocked } from "../../rpc/per-server.ts";
import { NAME_BYTES_MAX } from "../../rpc/request-bounds.ts";
import { type Rpc, raw } from "../../rpc/rpc.ts";
import { turnsOf } from "../../rpc/turns.ts";
import { findCall } from "./find-call.ts";
import { type LeaseBackend, LeaseList } from "./lease-list.ts";
import { trafficCall } from "./traffic-call.ts";
import { type WatchBackend, watchList } from "./watch-list.ts";

export function clientsService(server: LeaseBackend & WatchBackend & Clocked, certificates?: () => Uses): readonly Rpc[] {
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
  return [raw(list, { access: "inspector", needs: "data" }, handler), findCall(server), trafficCall(server, certificates)];
}
