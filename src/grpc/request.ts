/**
 * A request's decoded header block, checked against RFC 9113 §8 and the gRPC specification, and matched with a handler.
 * One such value serves every call with the same block, so it must never hold anything of a single call.
 */
import type { HeaderFields } from "./http2/hpack-decoder.ts";
import { MethodCounts } from "./terms/call-counts.ts";
import type { Caller } from "./terms/caller.ts";
import { EMPTY_METADATA, fieldOf, type Metadata, metadataFromFields } from "./terms/metadata.ts";
import type { Barring, GrpcServices, StreamHandler, UnaryHandler } from "./terms/service.ts";
import { GRPC_STATUS } from "./terms/status.ts";
import { parseTimeout } from "./timeout.ts";

export interface Origins {
  /** Whether the operator lets pages of `origin` call as programs do. */
  trusts(origin: string): boolean;
}

/** Without `http`, a port serves only gRPC. */
type Routes = GrpcServices & { readonly http?: Origins };

/** An answer that needs no handler. */
export interface Refusal extends Barring {
  readonly httpStatus: string;
}

/** A request's header block, understood. Exactly one of `unary`, `streaming`, `isHttp`, `refusal`, `malformed` is set. */
export interface RequestHead {
  readonly unary: UnaryHandler | undefined;
  readonly streaming: StreamHandler | undefined;
  /** It is not gRPC, and goes to the HTTP handler. */
  readonly isHttp: boolean;
  readonly refusal: Refusal | undefined;
  /** A violation of HTTP/2 (the stream ends with PROTOCOL_ERROR), for people. */
  readonly malformed: string | undefined;
  /** The deadline in milliseconds from arrival. */
  readonly timeoutMs: number | undefined;
  /** The required total length of the DATA frames. */
  readonly contentLength: number | undefined;
  /** Whether its messages may be compressed. */
  readonly isGzip: boolean;
  /** See `GrpcServices.urgent`. */
  readonly isUrgent: boolean;
  readonly fields: HeaderFields;
  readonly counts: MethodCounts;
  /** The metadata among the fields, once somebody has asked for it. */
  metadata?: Metadata | undefined;
}

/** The request's metadata. */
export function requestMetadata(head: RequestHead): Metadata {
  head.metadata ??= head.fields.length === 0 ? EMPTY_METADATA : metadataFromFields(head.fields);
  return head.metadata;
}

const CONNECTION_SPECIFIC: ReadonlySet<string> = new Set(["connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade"]);
const GRPC_CONTENT_TYPE = /^application\/grpc($|[+;])/i;
/** What browsers send. A program may have other metadata named `origin`. */
const WEB_ORIGIN = /^null$|:\/\//;
const HTTP_OK = "200";
/** Counts that nobody reads, for calls without a handler and for unmonitored ports. */
const UNCOUNTED = new MethodCounts();

/** The single-valued headers that matter to us. */
interface Seen {
  method?: string;
  scheme?: string;
  path?: string;
  authority?: string;
  contentType?: string;
  timeout?: string;
  contentLength?: string;
  encoding?: string;
}

const SEEN_AS: ReadonlyMap<string, keyof Seen> = new Map<string, keyof Seen>([
  [":method", "method"],
  [":scheme", "scheme"],
  [":path", "path"],
  [":authority", "authority"],
  ["content-type", "contentType"],
  ["grpc-timeout", "timeout"],
  ["content-length", "contentLength"],
  ["grpc-encoding", "encoding"],
]);

/** The head of `fields` for `caller`; `undefined` fields stand for a list above the limit `listBytesMax`. */
export function readRequest(
  fields: HeaderFields | undefined,
  { services, caller, listBytesMax }: { readonly services: Routes; readonly caller: Caller; readonly listBytesMax: number },
): RequestHead {
  if (fields === undefined) {
    const message = `request headers are above the limit of ${listBytesMax} bytes`;
    return refused([], { httpStatus: "431", status: GRPC_STATUS.RESOURCE_EXHAUSTED, message });
  }
  const seen: Seen = {};
  const malformed = scan(fields, seen) ?? missing(seen);
  if (malformed !== undefined) {
    return { ...refused(fields, undefined), malformed };
  }
  const contentLength = seen.contentLength === undefined ? undefined : Number(seen.contentLength);
  if (services.http !== undefined && !GRPC_CONTENT_TYPE.test(seen.contentType ?? "")) {
    return { ...refused(fields, undefined), isHttp: true, contentLength };
  }
  if (caller.only === "http") {
    return refused(fields, { httpStatus: HTTP_OK, status: GRPC_STATUS.UNIMPLEMENTED, message: "this address serves HTTP and no gRPC" });
  }
  const refusal = refusalOf(seen) ?? refusalOfPage(fieldOf(fields, "origin") ?? "", caller, services.http);
  if (refusal !== undefined) {
    return refused(fields, refusal);
  }
  const path = seen.path ?? "";
  const unary = services.unary.get(path);
  const streaming = unary === undefined ? services.streaming.get(path) : undefined;
  if (unary === undefined && streaming === undefined) {
    const message = services.noMethod?.(path) ?? `no method ${path}`;
    return refused(fields, { httpStatus: HTTP_OK, ...(services.starting ?? { status: GRPC_STATUS.UNIMPLEMENTED, message }) });
  }
  const barred = services.bar?.(path, caller);
  if (barred !== undefined) {
    return refused(fields, { httpStatus: HTTP_OK, ...barred });
  }
  const timeoutMs = seen.timeout === undefined ? undefined : parseTimeout(seen.timeout);
  const isGzip = seen.encoding === "gzip";
  const counts = services.counts?.of(path) ?? UNCOUNTED;
  const isUrgent = services.urgent?.has(path) === true;
  return served({ unary, streaming, contentLength, isGzip, isUrgent, counts }, fields, timeoutMs, undefined);
}

/** The head of `fields`, if they are those of `earlier` but for the value of a valid deadline. */
export function withTimeout(earlier: RequestHead, fields: HeaderFields): RequestHead | undefined {
  if (fields.length !== earlier.fields.length) {
    return undefined;
  }
  let timeout = "";
  for (let i = 0; i < fields.length; i++) {
    if (i % 2 === 1 && fields[i - 1] === "grpc-timeout") {
      timeout = fields[i] as string;
    } else if (fields[i] !== earlier.fields[i]) {
      return undefined;
    }
  }
  const timeoutMs = parseTimeout(timeout);
  return timeoutMs === undefined ? undefined : served(earlier, fields, timeoutMs, requestMetadata(earlier));
}

type Route = Pick<RequestHead, "unary" | "streaming" | "contentLength" | "isGzip" | "isUrgent" | "counts">;

/** The head of a call that has a handler. One literal gives all such heads one shape, which a spread would not. */
function served(route: Route, fields: HeaderFields, timeoutMs: number | undefined, metadata: Metadata | undefined): RequestHead {
  const { unary, streaming, contentLength, isGzip, isUrgent, counts } = route;
  return {
    unary,
    streaming,
    isHttp: false,
    refusal: undefined,
    malformed: undefined,
    timeoutMs,
    contentLength,
    isGzip,
    isUrgent,
    fields,
    counts,
    metadata,
  };
}

/** Why the trailers of a request are malformed, or undefined. */
export function checkTrailers(fields: HeaderFields): string | undefined {
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i] as string;
    if (name === "" || name.startsWith(":") || CONNECTION_SPECIFIC.has(name)) {
      return "a trailer has a name that is not allowed";
    }
  }
  return undefined;
}

function refused(fields: HeaderFields, refusal: Refusal | undefined): RequestHead {
  return {
    unary: undefined,
    streaming: undefined,
    isHttp: false,
    refusal,
    malformed: undefined,
    timeoutMs: undefined,
    contentLength: undefined,
    isGzip: false,
    isUrgent: false,
    fields,
    counts: UNCOUNTED,
  };
}

/** Fills `seen`; returns a violation of RFC 9113 §8.2 and §8.3, or undefined. */
function scan(fields: HeaderFields, seen: Seen): string | undefined {
  let pseudoAllowed = true;
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i] as string;
    const value = fields[i + 1] as string;
    const key = SEEN_AS.get(name);
    const pseudo = name.startsWith(":");
    if (name === "") {
      return "a header has an invalid name or value";
    }
    if (pseudo && (!pseudoAllowed || key === undefined)) {
      return `pseudo-header ${name} is unknown or comes after other headers`;
    }
    if (CONNECTION_SPECIFIC.has(name) || (name === "te" && value !== "trailers")) {
      return `header ${name} is not allowed in HTTP/2`;
    }
    if (key !== undefined) {
      if (seen[key] !== undefined) {
        return `header ${name} occurs twice`;
      }
      seen[key] = value;
    }
    pseudoAllowed = pseudo;
  }
  return undefined;
}

function missing(seen: Seen): string | undefined {
  if (seen.method === undefined || seen.scheme === undefined || seen.path === undefined || seen.path === "") {
    return "one of :method, :scheme and :path is missing";
  }
  const length = seen.contentLength;
  return length !== undefined && !/^[0-9]{1,15}$/.test(length) ? "content-length is not a number" : undefined;
}

/**
 * By gRPC a page would pass for a program. A trusted one may come through a gRPC-Web proxy, which offers HTTP/2 alone, but not directly,
 * where it could act by its visitor's certificate.
 */
function refusalOfPage(origin: string, { offersHttp1 }: Caller, http: Origins | undefined): Refusal | undefined {
  const message = "web pages must use the JSON API, or a gRPC-Web proxy with their origin in allowed_origins";
  const isAllowed = !WEB_ORIGIN.test(origin) || (http?.trusts(origin) === true && offersHttp1 !== true);
  return isAllowed ? undefined : { httpStatus: "403", status: GRPC_STATUS.PERMISSION_DENIED, message };
}

function refusalOf(seen: Seen): Refusal | undefined {
  if (seen.method !== "POST") {
    return { httpStatus: "405", status: GRPC_STATUS.INTERNAL, message: "gRPC calls use POST" };
  }
  if (!GRPC_CONTENT_TYPE.test(seen.contentType ?? "")) {
    return { httpStatus: "415", status: GRPC_STATUS.INTERNAL, message: "content-type must be application/grpc" };
  }
  if (seen.encoding !== undefined && seen.encoding !== "identity" && seen.encoding !== "gzip") {
    return { httpStatus: HTTP_OK, status: GRPC_STATUS.UNIMPLEMENTED, message: `compression ${seen.encoding} is not supported; use gzip` };
  }
  if (seen.timeout !== undefined && parseTimeout(seen.timeout) === undefined) {
    return { httpStatus: HTTP_OK, status: GRPC_STATUS.INTERNAL, message: "grpc-timeout is malformed" };
  }
  return undefined;
}
