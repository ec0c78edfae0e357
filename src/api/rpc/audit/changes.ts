/** Changes of users and roles as the audit log shows them. Password hashes stay out. */

import { type AuthChange, OPERATOR } from "../../../core/kv/auth/model.ts";
import type { Server } from "../../../core/server/server.ts";
import { pathOf } from "../../../grpc/terms/path.ts";
import { Auth } from "../../gen/etcd/rpc_pb.ts";
import { SECRET_HOLDER } from "../terms/identity.ts";
import type { Audit, AuditEntry } from "./audit.ts";
import { auditExpiries } from "./writes.ts";

const { method } = Auth;
const METHODS = {
  enable: method.authEnable,
  disable: method.authDisable,
  addUser: method.userAdd,
  deleteUser: method.userDelete,
  changePassword: method.userChangePassword,
  grantRole: method.userGrantRole,
  revokeRole: method.userRevokeRole,
  addRole: method.roleAdd,
  deleteRole: method.roleDelete,
  grantPermission: method.roleGrantPermission,
  revokePermission: method.roleRevokePermission,
};

/** A change that root asks for. */
export type Management = Extract<AuthChange, { readonly kind: keyof typeof METHODS }>;

export function entryOf(change: Management): Omit<AuditEntry, "result"> {
  const permission = "permission" in change ? change.permission : undefined;
  const range = "key" in change ? change : permission;
  return {
    call: pathOf(METHODS[change.kind]),
    target: "name" in change ? change.name : undefined,
    role: "role" in change ? change.role : undefined,
    permission: permission?.type,
    key: range?.key,
    rangeEnd: range?.rangeEnd,
  };
}

/** Records each change that this server applies after `appliedBefore`, whichever server took the call. */
export function auditChanges(server: Pick<Server, "rights" | "leases">, audit: Audit, appliedBefore: number): void {
  if (audit.wantsWrites) {
    auditExpiries(server, audit, appliedBefore);
  }
  server.rights.onChange(({ change, caller, callerName, slot }) => {
    if (isManagement(change) && slot > appliedBefore) {
      audit.record({ who: caller === OPERATOR ? SECRET_HOLDER : { name: callerName }, ...entryOf(change), slot, result: "applied" });
    }
  });
}

function isManagement(change: AuthChange): change is Management {
  return change.kind in METHODS;
}
