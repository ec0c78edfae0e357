/** The call FindLeases. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import { leaseId, NO_LEASE } from "../../../core/kv/model.js";
import { GRPC_STATUS } from "../../../grpc/terms/status.js";
import { Clients, type FindLeasesResponseSchema } from "../../gen/clients_pb.js";
import type { Clocked } from "../../rpc/per-server.js";
import { checkName } from "../../rpc/request-bounds.js";
import { cold, type Rpc } from "../../rpc/rpc.js";
import { Refusal } from "../../rpc/terms/etcd-errors.js";
import { turnsOf } from "../../rpc/turns.js";
import { LeaseSearch, type SearchedStore } from "./lease-search.js";

const ENDED = { status: GRPC_STATUS.ABORTED, text: "The lease at which the search was to go on has ended." };

export function findCall(server: Clocked & { readonly store: SearchedStore }): Rpc {
  return cold(Clients.method.findLeases, { access: "inspector", needs: "data" }, ({ text, from }, { responder, stream, who }) => {
    checkName("text", text.length);
    const first = server.store.leases.get(leaseId(from));
    if (first === undefined && from !== NO_LEASE) {
      throw new Refusal(ENDED);
    }
    const search = new LeaseSearch(server.store, text, first);
    return new Promise<MessageInitShape<typeof FindLeasesResponseSchema>>((resolve, reject) =>
      turnsOf(server).start(() => {
        if (responder.isOpen(stream) && !search.step()) {
          return false;
        }
        search.close();
        const refusal = who.check();
        const { found, next, hasUnreadKeys } = search;
        refusal === undefined ? resolve({ leases: found, next, hasUnreadKeys }) : reject(new Refusal(refusal));
        return true;
      }),
    );
  });
}
