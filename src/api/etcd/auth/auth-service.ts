/** etcd's Auth service. The server that takes a password hashes it, so no password ever enters the log. */
import { fromBase64 } from "../../../base/base64.ts";
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { utf8Decode, utf8Encode } from "../../../base/utf8.ts";
import { PERMISSION_TYPES } from "../../../core/kv/auth/codec.ts";
import { compareNames } from "../../../core/kv/auth/listing.ts";
import { type Permission, ROOT, type User } from "../../../core/kv/auth/model.ts";
import { checkRoot } from "../../../core/kv/auth/rights.ts";
import type { KvErrorKind } from "../../../core/kv/error.ts";
import type { StoreError } from "../../../core/server/terms/store-error.ts";
import { metadataGet } from "../../../grpc/terms/metadata.ts";
import { pathOf } from "../../../grpc/terms/path.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import type { Permission_Type } from "../../gen/etcd/auth_pb.ts";
import { Auth } from "../../gen/etcd/rpc_pb.ts";
import { FIELD_LENGTH_MAX } from "../../rpc/audit/audit.ts";
import { entryOf, type Management } from "../../rpc/audit/changes.ts";
import { isBcryptHash, PASSWORD_BYTES_MAX } from "../../rpc/auth/passwords.ts";
import type { Call } from "../../rpc/calls.ts";
import { GO_HEADER } from "../../rpc/client-policy.ts";
import { cold, type Rpc, type RpcOptions } from "../../rpc/rpc.ts";
import { ofStoreError, Refusal, refusal, TRY_AGAIN } from "../../rpc/terms/etcd-errors.ts";
import type { Failure } from "../../rpc/terms/failure.ts";
import { trailersOf } from "../../rpc/terms/synod-errors.ts";
import { headerOf } from "../header.ts";
import { AuthCall, type AuthOptions } from "./auth-call.ts";
import { authenticate } from "./authenticate.ts";

const { method } = Auth;
/** How etcd shows the role root. */
const EVERYTHING: Permission = { type: "readwrite", key: EMPTY_BYTES, rangeEnd: Uint8Array.of(0) };

const door = (path: string, access: RpcOptions["access"] = "root"): RpcOptions => ({
  access,
  needs: access === "everybody" ? "data" : "caught-up",
  http: `/v3/auth/${path}`,
});

export function authService(options: AuthOptions): readonly Rpc[] {
  return [...loginCalls(options), ...readCalls(options), ...changeCalls(options)];
}

function loginCalls(options: AuthOptions): readonly Rpc[] {
  const { server, users } = options;
  const header = () => headerOf(server, server.store.revision);
  /** Clients ask these calls first, and must get on to those that a server answers without a quorum. */
  const isCutOff = (): boolean => server.withoutCoordinatorMs > 0;
  const needsQuorum = (): boolean => !isCutOff() || server.store.auth.hasHadUsers;
  const status = async (call: Call) => {
    if (!isCutOff()) {
      await new AuthCall(options, call).catchUp();
    }
    return { header: header(), enabled: server.store.auth.isEnabled, authRevision: BigInt(server.store.auth.revision) };
  };
  const login = async (call: Call, name: string, password: string) => {
    const isGo = metadataGet(call.responder.metadata(call.stream), GO_HEADER) !== undefined;
    const steps = new AuthCall(options, call, isGo ? ofGoLogin : ofStoreError);
    if (needsQuorum()) {
      await steps.catchUp();
    }
    if (!server.store.auth.isEnabled) {
      throw refusal("auth-not-enabled");
    }
    const entry = { who: { name, proof: "password" }, caller: call.responder.caller, call: pathOf(method.authenticate) };
    try {
      const token = await authenticate(steps, name, password);
      users.audit.record({ ...entry, result: "ok" });
      return { header: header(), token };
    } catch (error) {
      users.audit.record({ ...entry, result: textOf(error) });
      throw error;
    }
  };
  // Anybody can make these calls wait, so they keep only as much of their requests as can matter.
  return [
    cold(method.authStatus, door("status", "everybody"), (_, call) => status(call)),
    cold(method.authenticate, { ...door("authenticate", "everybody"), needsQuorum }, ({ name, password }, call) =>
      login(call, server.store.auth.users.get(name)?.name ?? cut(name, FIELD_LENGTH_MAX), cut(password, PASSWORD_BYTES_MAX)),
    ),
  ];
}

/** Go's client logs in before each stream, and etcd's "request timed out" would then end its watchers. */
function ofGoLogin(error: StoreError): Failure {
  return { ...ofStoreError(error), ...(error.code === "unavailable" && TRY_AGAIN) };
}

/** Keeps one character more than `length`. It is a copy, because a slice would hold all of `text`. */
function cut(text: string, length: number): string {
  return utf8Decode(utf8Encode(text.slice(0, length + 1))) ?? "";
}

function readCalls(options: AuthOptions): readonly Rpc[] {
  const { server } = options;
  /** The users as of now, for root and for a user for whom `isOwn` holds. */
  const read = async (call: Call, isOwn: (user: User) => boolean = () => false) => {
    await new AuthCall(options, call).catchUp();
    const { auth, revision } = server.store;
    const denial = call.who.check((_, id) => {
      const user = auth.userOf(id);
      return user !== undefined && isOwn(user) ? undefined : checkRoot(auth, id);
    });
    if (denial !== undefined) {
      throw new Refusal(denial);
    }
    return { auth, header: headerOf(server, revision) };
  };
  return [
    cold(method.userGet, door("user/get", "writer"), async ({ name }, call) => {
      const { auth, header } = await read(call, (user) => user.name === name);
      return { header, roles: [...found(auth.users.get(name), "user-not-found").roles] };
    }),
    cold(method.userList, door("user/list"), async (_, call) => {
      const { auth, header } = await read(call);
      return { header, users: [...auth.users.keys()].sort(compareNames) };
    }),
    cold(method.roleGet, door("role/get", "writer"), async ({ role }, call) => {
      const { auth, header } = await read(call, (user) => user.roles.includes(role));
      const { permissions } = found(auth.roles.get(role), "role-not-found");
      const shown = role === ROOT ? [EVERYTHING] : permissions;
      const perm = shown.map(({ type, key, rangeEnd }) => ({ permType: PERMISSION_TYPES.indexOf(type) as Permission_Type, key, rangeEnd }));
      return { header, perm };
    }),
    cold(method.roleList, door("role/list"), async (_, call) => {
      const { auth, header } = await read(call);
      return { header, roles: [...auth.roles.keys()].sort(compareNames) };
    }),
  ];
}

function changeCalls(options: AuthOptions): readonly Rpc[] {
  const change = (call: Call, wanted: Management, password?: NewPassword) => manage(options, call, wanted, password);
  const passwordHash = EMPTY_BYTES; // until `manage` has made it
  return [
    cold(method.authEnable, door("enable"), (_, call) => change(call, { kind: "enable" })),
    cold(method.authDisable, door("disable"), (_, call) => change(call, { kind: "disable" })),
    cold(method.userAdd, door("user/add"), ({ name, password, hashedPassword, options: given }, call) => {
      const noPassword = given?.noPassword === true;
      return change(call, { kind: "addUser", name, passwordHash, noPassword }, noPassword ? undefined : { password, hashedPassword });
    }),
    cold(method.userDelete, door("user/delete"), ({ name }, call) => change(call, { kind: "deleteUser", name })),
    cold(method.userChangePassword, door("user/changepw"), ({ name, password, hashedPassword }, call) =>
      // Without either, etcd leaves the user no password that works.
      change(
        call,
        { kind: "changePassword", name, passwordHash },
        { password: password || (hashedPassword ? "" : options.random.bytes(16).toHex()), hashedPassword },
      ),
    ),
    cold(method.userGrantRole, door("user/grant"), ({ user, role }, call) => change(call, { kind: "grantRole", name: user, role })),
    cold(method.userRevokeRole, door("user/revoke"), ({ name, role }, call) => change(call, { kind: "revokeRole", name, role })),
    cold(method.roleAdd, door("role/add"), ({ name }, call) => change(call, { kind: "addRole", role: name })),
    cold(method.roleDelete, door("role/delete"), ({ role }, call) => change(call, { kind: "deleteRole", role })),
    cold(method.roleGrantPermission, door("role/grant"), ({ name, perm }, call) => {
      const { permType, key, rangeEnd } = found(perm, "permission-not-given");
      const type = found(PERMISSION_TYPES[permType], "invalid-auth-management");
      return change(call, { kind: "grantPermission", role: name, permission: { type, key, rangeEnd } });
    }),
    cold(method.roleRevokePermission, door("role/revoke"), ({ role, key, rangeEnd }, call) =>
      change(call, { kind: "revokePermission", role, key, rangeEnd }),
    ),
  ];
}

type NewPassword = { readonly password: string; readonly hashedPassword: string };

/** Makes one change, and records its outcome. The state machine checks the caller's right. */
async function manage(options: AuthOptions, call: Call, wanted: Management, password?: NewPassword) {
  const { server, users } = options;
  const steps = new AuthCall(options, call);
  const { who } = call;
  const entry = { who: who.identity, caller: call.responder.caller, ...entryOf(wanted) };
  try {
    const change = password === undefined ? wanted : { ...wanted, passwordHash: utf8Encode(await hashOf(steps, password, entry.target)) };
    if (change.kind === "disable") {
      await steps.catchUp();
    }
    const lack = who.lack(); // the caller's token may have ended while the call waited
    if (lack !== undefined) {
      throw new Refusal(lack);
    }
    // Scripts disable what may be off already, and that needs no slot.
    const isNeedless = change.kind === "disable" && !server.store.auth.isEnabled;
    const reply = isNeedless ? undefined : await steps.submit(change, who.signer);
    users.audit.record({ ...entry, slot: reply?.slot, result: "ok" });
    return { header: headerOf(server, reply?.revision ?? server.store.revision) };
  } catch (error) {
    users.audit.record({ ...entry, result: textOf(error) });
    throw error;
  }
}

async function hashOf({ options, sender }: AuthCall, { password, hashedPassword }: NewPassword, name = ""): Promise<string> {
  if (utf8Encode(password).length > PASSWORD_BYTES_MAX) {
    throw badPassword(`bcrypt: password length exceeds ${PASSWORD_BYTES_MAX} bytes`, "password-too-long");
  }
  if (password !== "" || hashedPassword === "") {
    return await options.users.passwords.hash(password, sender, name.length + hashedPassword.length);
  }
  const hash = utf8Decode(fromBase64(hashedPassword)) ?? "";
  if (!isBcryptHash(hash)) {
    throw badPassword("hashedPassword must be the base64 of a bcrypt hash, which has 60 characters and begins with $2a$, $2b$ or $2y$");
  }
  return hash;
}

/** etcd has no code for these. */
function badPassword(text: string, code?: "password-too-long"): Refusal {
  return new Refusal({ status: GRPC_STATUS.UNKNOWN, text, trailers: trailersOf("not-applied", code) });
}

function found<T>(value: T | undefined, otherwise: KvErrorKind): T {
  if (value === undefined) {
    throw refusal(otherwise);
  }
  return value;
}

function textOf(error: unknown): string {
  return error instanceof Refusal ? error.message : "internal error";
}
