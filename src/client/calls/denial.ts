/**
 * Completes a refusal for lack of a right. Servers say only "permission denied", because etcd's clients compare that text, so the client
 * adds who asked for what. It must never name a value.
 */
import { commonNameOf } from "../../grpc/tls/certificate.ts";
import { StoreError } from "../error.ts";
import { type DeleteRangeRequest, KV, Lease, type PutRequest, type TxnRequest, Watch } from "../wire/etcd.ts";
import { asBuffer, FIRST_KEY, prefixSpan, type Span } from "../wire/keys.ts";
import { hasServerCode } from "./call-error.ts";
import type { SecuritySource } from "./security.ts";

/** A right that a request needs. */
export type Need = Required<Span> & { readonly right: "read" | "write" };
/** What a client proves to the servers. */
export type Proofs = { readonly user: string | undefined; readonly security: SecuritySource };

/** Ends the message of a call without a login. Commands have a remedy of their own. */
export const PASS_LOGIN = "; authentication is enabled: pass the option `login`";
const ROOT_ONLY = /\.(Auth\/(?!Authenticate)|Maintenance\/(?!Status)|Cluster\/(?!MemberList)|KV\/Compact|Admin\/(?!Status))/;
const NEEDS_SHOWN = 4;
const KEY_BYTES_SHOWN = 200;

/** A `StoreError` with the code `permission-denied`. The user lacks at least one of `needs`, or a right that no key stands for. */
export class Denial extends StoreError {
  readonly user: string | undefined;
  readonly needs: readonly Need[];

  constructor(refusal: StoreError, user: string | undefined, path: string, request: unknown) {
    const needs = [...new Map(needsOf(path, request).map((need) => [describe(need), need])).values()];
    const who = user === undefined ? "this user" : `user ${JSON.stringify(user)}`;
    super(`${refusal.message}: ${who} ${lackOf(path, needs, request)}`, refusal, refusal.cause);
    this.user = user;
    this.needs = needs;
  }
}

/** `error` with the user and the right that it is about, if it is such a refusal of `request`. */
export function withDenial(error: unknown, { user, security }: Proofs, path: string, request: unknown): unknown {
  if (!(error instanceof StoreError) || error instanceof Denial) {
    return error;
  }
  if (hasServerCode(error, "user-empty") && user === undefined) {
    return new StoreError(error.message + PASS_LOGIN, error, error.cause);
  }
  return hasServerCode(error, "permission-denied") ? new Denial(error, user ?? commonName(security), path, request) : error;
}

/** How a span is given: as one key, a prefix, all keys from one on, or two ends. */
export function formOf({ key, rangeEnd }: Required<Span>): "key" | "prefix" | "from" | "range" {
  if (rangeEnd.length === 0) {
    return "key";
  }
  if (asBuffer(rangeEnd).equals(FIRST_KEY)) {
    return "from";
  }
  return asBuffer(rangeEnd).equals(prefixSpan(key).rangeEnd) ? "prefix" : "range";
}

function lackOf(path: string, needs: readonly Need[], request: unknown): string {
  if (needs.length === 0) {
    const isOfLease = path === Lease.revoke.path || path === Lease.keepAlive.path;
    return ROOT_ONLY.test(path) ? "needs the role root" : isOfLease ? "needs to write all keys of the lease" : "may not make this call";
  }
  const listed = needs.slice(0, NEEDS_SHOWN).map(describe);
  const more = needs.length > NEEDS_SHOWN ? [`${needs.length - NEEDS_SHOWN} more`] : [];
  const ofLease = path === KV.put.path && (request as PutRequest).lease ? ["write all keys of the lease"] : [];
  const all = [...listed, ...ofLease, ...more];
  return `needs ${all.length === 1 ? "the right" : "each of the rights"} to ${all.join(", ")}`;
}

function needsOf(path: string, request: unknown): readonly Need[] {
  switch (path) {
    case KV.range.path:
    case Watch.watch.path:
      return [needOf("read", request as Span)];
    case KV.put.path:
    case KV.deleteRange.path:
      return needsOfWrite(request as DeleteRangeRequest);
    case KV.txn.path: {
      const { compare = [], success = [], failure = [] } = request as TxnRequest;
      const operations = [...success, ...failure].flatMap((one) => one.requestTxn?.success ?? one);
      const steps = operations.flatMap(({ requestRange, requestPut, requestDeleteRange }) =>
        requestRange === undefined ? needsOfWrite(requestPut ?? requestDeleteRange ?? {}) : needOf("read", requestRange),
      );
      return [...steps, ...compare.map((one) => needOf("read", one))];
    }
    default:
      return [];
  }
}

function needsOfWrite(request: DeleteRangeRequest): readonly Need[] {
  return [needOf("write", request), ...(request.prevKv === true ? [needOf("read", request)] : [])];
}

function needOf(right: Need["right"], { key = FIRST_KEY, rangeEnd = new Uint8Array() }: DeleteRangeRequest): Need {
  return { right, key, rangeEnd };
}

function describe(need: Need): string {
  const [key, end] = [need.key, need.rangeEnd].map((bytes) =>
    JSON.stringify(asBuffer(bytes).toString("utf8", 0, KEY_BYTES_SHOWN) + (bytes.length > KEY_BYTES_SHOWN ? "..." : "")),
  );
  const from = asBuffer(need.key).equals(FIRST_KEY) ? "all keys" : `all keys from ${key} on`;
  return `${need.right} ${{ key, prefix: `all keys that begin with ${key}`, from, range: `all keys from ${key} up to ${end}` }[formOf(need)]}`;
}

/** Without a login, the user is the one that the certificate names. */
export function commonName(source: SecuritySource): string | undefined {
  const security = typeof source === "function" ? source.last : source;
  const cert = security?.kind === "certificate" ? security.own?.cert : undefined;
  return cert && commonNameOf(new (process.getBuiltinModule("node:crypto").X509Certificate)(cert));
}
