/** Logs in to a store with users, and again when the token has expired. It must never put the password into an error. */
import { EMPTY_METADATA, type Metadata } from "../../grpc/terms/metadata.ts";
import type { ConnectOptions } from "../api.ts";
import { invalid, messageOf } from "../checks.ts";
import { StoreError } from "../error.ts";
import { runtime } from "../runtime.ts";
import { type Bounds, backOff, within } from "../waiting.ts";
import { Auth } from "../wire/etcd.ts";
import { hasServerCode } from "./call-error.ts";
import type { RequestKind, Servers } from "./servers.ts";
import { type CallerOptions, isToken } from "./settings.ts";
import { Shared } from "./shared.ts";

type Credentials = NonNullable<ConnectOptions["login"]>;

export class Login {
  /** The metadata that calls carry; empty while the store has authentication turned off. */
  readonly token: Shared<Metadata>;
  /** False if the user gave a token, which cannot be renewed. */
  readonly hasPassword: boolean;
  private readonly accepted = new WeakSet<Metadata>();

  constructor(servers: Servers, login: NonNullable<CallerOptions["login"]>) {
    this.hasPassword = !isToken(login);
    this.token = new Shared<Metadata>("the login", (bounds) =>
      isToken(login) ? Promise.resolve([["token", login.token]]) : authenticate(servers, login, bounds),
    );
  }

  /** Runs one attempt with a token, and again with a new one if that was refused. If the new one has never worked, a third would not help. */
  async run<T>(send: (token: Metadata, isFirst: boolean) => Promise<T>, bounds: Bounds, kind: RequestKind): Promise<T> {
    for (let round = 0; ; round++) {
      const isFirst = round === 0;
      const token = await this.token.get(bounds);
      try {
        const result = await send(token, isFirst);
        this.accepted.add(token);
        return result;
      } catch (error) {
        const isRefused =
          error instanceof StoreError && error.code === "unauthenticated" && (kind === "read" || error.outcome === "not-applied");
        const hasExpired = this.accepted.has(token) && hasServerCode(error, "invalid-auth-token");
        // etcd refuses a request if any user or role changes while it is under way.
        const isOvertaken = this.hasPassword && hasServerCode(error, "auth-revision-old");
        if (!isRefused || !(isFirst || hasExpired || isOvertaken)) {
          throw error;
        }
        this.token.forget(token);
        if (isOvertaken && !isFirst) {
          await backOff(round - 1, bounds);
          if (runtime.steadyMs() >= bounds.endsAt) {
            throw error;
          }
        }
      }
    }
  }
}

async function authenticate(servers: Servers, credentials: Credentials, bounds: Bounds): Promise<Metadata> {
  const request = Auth.authenticate.encode({
    name: credentials.user,
    password: await within(passwordOf(credentials), bounds, "the password"),
  });
  try {
    const { token } = await servers.ask("read", (connection, share) => connection.unary(Auth.authenticate, request, share), bounds);
    if (!/^[\x20-\x7e]*$/.test(token)) {
      throw new StoreError("the server sent a token that is not plain text", { code: "internal" });
    }
    return [["token", token]];
  } catch (error) {
    if (hasServerCode(error, "auth-not-enabled")) {
      return EMPTY_METADATA;
    }
    throw error;
  }
}

async function passwordOf({ password }: Credentials): Promise<string> {
  let text: unknown;
  try {
    text = typeof password === "function" ? await password() : password;
  } catch (error) {
    throw new StoreError(`the password function failed: ${messageOf(error)}`, { code: "unauthenticated" }, error);
  }
  if (typeof text !== "string") {
    throw invalid("the type of login.password", typeof text, "a string, or a function that returns one");
  }
  return text;
}
