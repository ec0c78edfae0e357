/** Makes users through the Auth service. Each has a role of its own name, and its name as its password. */
import { Permission_Type as Type } from "../../../src/api/gen/etcd/auth_pb.ts";
import { Auth } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { prefixEnd } from "../../../src/core/kv/model.ts";
import type { Visitor } from "./visitor.ts";

export const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));
export const under = (prefix: string) => ({ key: bytes(prefix), rangeEnd: prefixEnd(bytes(prefix)) });

export type Grants = Readonly<Record<string, keyof typeof Type>>;

export async function addUser(root: Visitor, name: string, grants: Grants = {}): Promise<void> {
  await root.call(Auth.method.userAdd, { name, password: name });
  await root.call(Auth.method.roleAdd, { name });
  await root.call(Auth.method.userGrantRole, { user: name, role: name });
  await grant(root, name, grants);
}

/** `grants`: by prefix. */
export async function grant(root: Visitor, name: string, grants: Grants): Promise<void> {
  for (const [prefix, type] of Object.entries(grants)) {
    await root.call(Auth.method.roleGrantPermission, { name, perm: { permType: Type[type], ...under(prefix) } });
  }
}

export async function tokenOf(anybody: Visitor, name: string): Promise<string> {
  return (await anybody.call(Auth.method.authenticate, { name, password: name })).token;
}
