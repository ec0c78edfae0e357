/**
 * Turns what a request shows into its caller: a token, else the secret, else a certificate. A bad token never falls back to the others.
 * A token that this server has seen before costs three lookups, and no promise.
 */

import { toBase64Url } from "../../../base/base64.ts";
import { MICROS_A_MILLI } from "../../../base/time.ts";
import { NOBODY, STRANGER } from "../../../core/kv/auth/model.ts";
import type { Crypto, TokenSigner } from "../../../core/ports/crypto.ts";
import type { Random } from "../../../core/ports/random.ts";
import type { Server } from "../../../core/server/server.ts";
import type { ServerConfig } from "../../../core/server/terms/config.ts";
import { tableBytesWithin } from "../../../core/server/terms/memory.ts";
import { StoreError } from "../../../core/server/terms/store-error.ts";
import type { Caller, Secret } from "../../../grpc/terms/caller.ts";
import { type Metadata, metadataGet } from "../../../grpc/terms/metadata.ts";
import { ofStoreError, refusal } from "../terms/etcd-errors.ts";
import type { Failure } from "../terms/failure.ts";
import { ANONYMOUS, hasExpired, type Identity, SECRET_HOLDER } from "../terms/identity.ts";
import { Remembered } from "./remember.ts";
import { TokenClock } from "./token-clock.ts";

const INVALID = refusal("invalid-auth-token").failure;
const OLD = refusal("auth-revision-old").failure;
const TOO_MANY = ofStoreError(new StoreError("overloaded", "not-applied", "Too many new tokens wait for their check. Try again."));

/** New tokens that may wait for their check. Anybody can send them. */
export const PENDING_MAX = 4096;
/** The share of the room of tokens that their cache takes on top. That is a JWT for each connection of a small server. */
const KNOWN_SHARE = 1 / 4;
const RANDOM_BYTES = 24;
/** The random part, and the slot of the login. */
const SIMPLE_TOKEN = /^([\w-]{32})\.s?([1-9]\d{0,14})$/;
/** Room for a JWT with a key of 16,384 bits and many claims. Bounds what is verified and remembered. */
export const TOKEN_LENGTH_MAX = 8192;
const BEARER = /^Bearer +/i;

export type LoginsOptions = {
  readonly server: Pick<
    Server,
    "store" | "submit" | "read" | "nowMicros" | "address" | "coordinator" | "identity" | "clock" | "replicaStatus"
  >;
  readonly config: Pick<ServerConfig, "certUsers" | "tokenTtlMs" | "requestTimeoutMs" | "maxMemoryBytes">;
  readonly jwt: Pick<TokenSigner, "verify"> | null;
  readonly random: Random;
  readonly crypto: Crypto;
  readonly secrets: () => readonly Secret[];
};

export function isFailure(verdict: Identity | Failure): verdict is Failure {
  return "status" in verdict;
}

export class Logins {
  readonly clock: TokenClock;
  private readonly options: LoginsOptions;
  /** By the value of the header. */
  private readonly known: Remembered<Identity>;
  /** The tokens that are being verified, so that the calls of one client share the work and keep their order. */
  private readonly pending = new Map<string, Promise<Identity | Failure>>();

  constructor(options: LoginsOptions) {
    const { server, config } = options;
    this.options = options;
    this.known = new Remembered(tableBytesWithin(config.maxMemoryBytes) * KNOWN_SHARE);
    this.clock = new TokenClock({ server, ttlMs: config.tokenTtlMs });
  }

  /** The promise never rejects. It is needed only for a JWT that is new here, and for a token that is newer than this server's state. */
  identify(metadata: Metadata, caller: Caller): Identity | Failure | Promise<Identity | Failure> {
    const header = metadataGet(metadata, "token") || metadataGet(metadata, "authorization");
    if (typeof header !== "string" || header === "" || caller.token !== undefined) {
      return this.withoutToken(caller);
    }
    const found = this.known.get(header) ?? this.pending.get(header) ?? this.learn(header);
    return found instanceof Promise ? found.then((later) => this.admit(header, later, caller)) : this.admit(header, found, caller);
  }

  /**
   * Why the proof behind `identity` holds no more, or undefined. For calls that have waited, and for open streams.
   * A JWT that has merely expired still holds here: it is checked when a call or a request begins.
   */
  lapseOf({ id, name, digest, revision, fingerprint }: Identity): Failure | undefined {
    const { auth } = this.options.server.store;
    if (!auth.isEnabled) {
      return undefined;
    }
    if (fingerprint !== undefined && !this.options.secrets().some((secret) => secret.fingerprint === fingerprint)) {
      return INVALID;
    }
    if (revision !== undefined) {
      const user = auth.users.get(name);
      return (user?.id ?? STRANGER) === id && revision >= (user?.passwordRevision ?? auth.revision) ? undefined : OLD;
    }
    return digest === undefined || auth.tokens.has(digest) ? undefined : INVALID;
  }

  /** A new simple token: its digest for the log, and its text once the slot of the login is known. */
  drawToken(): { readonly digest: string; readonly textAt: (slot: number) => string } {
    const random = toBase64Url(this.options.random.bytes(RANDOM_BYTES));
    // etcd takes a bare number for an index of its log, and waits for that index: after a move to etcd, the client would hang.
    return { digest: this.digestOf(random), textAt: (slot) => `${random}.s${slot}` };
  }

  /** For an open stream: its token counts as used until the result is called. */
  hold({ digest }: Identity): () => void {
    return digest === undefined ? () => {} : this.clock.hold(digest);
  }

  /** What binds a JWT to this life of this cluster, so that a restore or a recovery ends it. */
  get issuer(): string {
    const { identity } = this.options.server;
    return `${identity?.clusterId}.${identity?.lineage.number}.${identity?.lineage.random}`;
  }

  private withoutToken({ proof, token, isPage }: Caller): Identity {
    const { auth } = this.options.server.store;
    if (proof?.kind === "secret" || token !== undefined) {
      return SECRET_HOLDER;
    }
    // A browser shows its certificate for every site that makes it call.
    if (proof === null || proof.commonName === "" || isPage === true || this.options.config.certUsers === "false") {
      return ANONYMOUS;
    }
    const name = proof.commonName;
    return { id: auth.users.get(name)?.id ?? (auth.isEnabled ? STRANGER : NOBODY), name, proof: "certificate" };
  }

  private admit(header: string, found: Identity | Failure, caller: Caller): Identity | Failure {
    if (!this.options.server.store.auth.isEnabled) {
      return { ...this.withoutToken(caller), id: NOBODY }; // its other proof is only for the audit log
    }
    if (isFailure(found)) {
      return found;
    }
    const lapse = hasExpired(found, this.options.server.clock) ? INVALID : this.lapseOf(found);
    if (lapse !== undefined) {
      this.known.delete(header);
    } else if (found.digest !== undefined) {
      this.clock.use(found.digest);
    }
    return lapse ?? found;
  }

  private learn(header: string): Identity | Failure | Promise<Identity | Failure> {
    const { server, jwt } = this.options;
    const token = header.length > TOKEN_LENGTH_MAX ? "" : header.replace(BEARER, "");
    const [, random, slot] = SIMPLE_TOKEN.exec(token) ?? [];
    if (random !== undefined) {
      const lookUp = (): Identity | Failure => this.lookUp(header, this.digestOf(random));
      const found = lookUp();
      const isBehind = isFailure(found) && Number(slot) > server.store.appliedSlot;
      return isBehind ? this.share(header, async () => (await this.catchUp()) ?? lookUp()) : found;
    }
    return jwt === null || token === "" ? INVALID : this.share(header, () => this.verify(header, jwt.verify(token)));
  }

  private digestOf(random: string): string {
    return toBase64Url(this.options.crypto.sha256(random));
  }

  private lookUp(header: string, digest: string): Identity | Failure {
    const { auth } = this.options.server.store;
    const user = auth.userOf(auth.tokens.get(digest)?.user ?? STRANGER);
    return user === undefined ? INVALID : this.keep(header, { id: user.id, name: user.name, proof: "token", digest });
  }

  private async verify(header: string, verifying: ReturnType<TokenSigner["verify"]>): Promise<Identity | Failure> {
    const { server } = this.options;
    const claims = await verifying;
    if (claims === undefined) {
      return INVALID;
    }
    const { name, revision, endsAtMs, issuer, fingerprint } = claims;
    const failure = revision > server.store.auth.revision || !server.store.auth.isEnabled ? await this.catchUp() : undefined;
    const isForeign = issuer !== undefined && issuer !== this.issuer;
    // It would outlast new passwords. Those who sign JWTs themselves may choose such a revision, as with etcd.
    const isAhead = fingerprint !== undefined && revision > server.store.auth.revision;
    if (failure !== undefined || isForeign || isAhead) {
      return failure ?? INVALID;
    }
    const id = server.store.auth.users.get(name)?.id ?? STRANGER;
    return this.keep(header, { id, name, proof: "jwt", revision, endsAtMs, ...(fingerprint !== undefined && { fingerprint }) });
  }

  private keep(header: string, known: Identity): Identity {
    this.known.set(header, known);
    return known;
  }

  private share(header: string, find: () => Promise<Identity | Failure>): Promise<Identity | Failure> | Failure {
    if (this.pending.size >= PENDING_MAX) {
      return TOO_MANY;
    }
    const shared = find().finally(() => this.pending.delete(header));
    this.pending.set(header, shared);
    return shared;
  }

  private catchUp(): Promise<Failure | undefined> {
    const { server, config } = this.options;
    const deadline = server.nowMicros() + config.requestTimeoutMs * MICROS_A_MILLI;
    return new Promise((resolve) =>
      server.read({ deadline, answer: () => resolve(undefined), fail: (error) => resolve(ofStoreError(error)) }),
    );
  }
}
