/** The login: a name and a password become a token. */
import { utf8Decode } from "../../base/utf8.js";
import { GRPC_STATUS } from "../../grpc/status.js";
import type { User } from "../../kv/auth/model.js";
import { Refusal, refusal } from "../etcd/errors.js";
import type { AuthCall } from "./auth-call.js";
import { drawToken } from "./logins.js";
import { isBcryptHash } from "./passwords.js";

/** etcd words these two without its prefix, and has no code for them. */
const NO_PASSWORD = "auth: authentication failed, password was given for no password user";
const ONLY_VERIFIES = "auth: token signing attempted with verify-only key";

/** Rejects with a Refusal. */
export async function authenticate(call: AuthCall, name: string, password: string): Promise<string> {
  const { server, users } = call.options;
  const { auth } = server.store;
  const user = auth.users.get(name);
  if (user?.noPassword === true || users.jwt?.canSign === false) {
    throw new Refusal({ status: GRPC_STATUS.UNKNOWN, text: user?.noPassword === true ? NO_PASSWORD : ONLY_VERIFIES, trailers: [] });
  }
  const hash = (user && utf8Decode(user.passwordHash)) ?? "";
  const isRight = await users.passwords.check({ name, password, hash: isBcryptHash(hash) ? hash : undefined }, call.sender);
  if (!isRight || user === undefined) {
    throw refusal("auth-failed");
  }
  return tokenFor(call, user);
}

/** Either kind fails if `user` has got another password while this one was checked. */
async function tokenFor(call: AuthCall, { id, name, passwordRevision }: User): Promise<string> {
  const { server, config, users } = call.options;
  if (users.jwt === null) {
    const { digest, textAt } = drawToken();
    return textAt((await call.submit({ kind: "login", user: id, passwordRevision, digest })).slot);
  }
  const { auth } = server.store;
  if (auth.userOf(id)?.passwordRevision !== passwordRevision) {
    throw refusal("auth-failed");
  }
  return users.jwt.sign({ name, revision: auth.revision, endsAtMs: Date.now() + config.tokenTtlMs, issuer: users.logins.issuer });
}
