/** The call FindLeases. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import { leaseId, NO_LEASE } from "../../../core/kv/model.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { Clients, type FindLeasesResponseSchema } from "../../gen/clients_pb.ts";
import type { Clocked } from "../../rpc/per-server.ts";
import { checkName } from "../../rpc/request-bounds.ts";
import { cold, type Rpc } from "../../rpc/rpc.ts";
import { Refusal } from "../../rpc/terms/etcd-errors.ts";
import { turnsOf } from "../../rpc/turns.ts";
import { LeaseSearch, type SearchedStore } from "./lease-search.ts";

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
