/** The login: a name and a password become a token. */
import { utf8Decode } from "../../../base/utf8.ts";
import type { User } from "../../../core/kv/auth/model.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { isBcryptHash } from "../../rpc/auth/passwords.ts";
import { Refusal, refusal } from "../../rpc/terms/etcd-errors.ts";
import type { AuthCall } from "./auth-call.ts";

/** etcd words these two without its prefix, and has no code for them. */
const NO_PASSWORD = "auth: authentication failed, password was given for no password user";
const ONLY_VERIFIES = "auth: token signing attempted with verify-only key";

/** Rejects with a Refusal. */
export async function authenticate(call: AuthCall, name: string, password: string): Promise<string> {
  const { server, users } = call.options;
  const { auth } = server.store;
  const user = auth.users.get(name);
  if (user?.noPassword === true || users.jwt?.canSign === false) {
    throw new Refusal({ status: GRPC_STATUS.UNKNOWN, text: user?.noPassword === true ? NO_PASSWORD : ONLY_VERIFIES });
  }
  const hash = (user && utf8Decode(user.passwordHash)) ?? "";
  const isRight = await users.passwords.check({ name, password, hash: isBcryptHash(hash) ? hash : undefined }, call.sender);
  if (!isRight || user === undefined) {
    throw refusal("auth-failed");
  }
  return tokenFor(call, user);
}

/** A token of any kind fails if `user` has got another password while this one was checked. */
async function tokenFor(call: AuthCall, user: User): Promise<string> {
  return (call.options.users.jwt === null ? await storedToken(call, user) : undefined) ?? signedToken(call, user);
}

/** Undefined if the log has no room. Reads and backups go on then, and need a login. */
async function storedToken(call: AuthCall, { id, passwordRevision }: User): Promise<string | undefined> {
  const { digest, textAt } = call.options.users.logins.drawToken();
  try {
    return textAt((await call.submit({ kind: "login", user: id, passwordRevision, digest })).slot);
  } catch (error) {
    if (error instanceof Refusal && error.failure.status === GRPC_STATUS.RESOURCE_EXHAUSTED) {
      return undefined;
    }
    throw error;
  }
}

function signedToken(call: AuthCall, { id, name, passwordRevision }: User): Promise<string> {
  const { server, config, users } = call.options;
  const { auth } = server.store;
  if (auth.userOf(id)?.passwordRevision !== passwordRevision) {
    throw refusal("auth-failed");
  }
  const endsAtMs = server.clock.wallMillis() + config.tokenTtlMs;
  return users.signer.sign({ name, revision: auth.revision, endsAtMs, issuer: users.logins.issuer });
}
