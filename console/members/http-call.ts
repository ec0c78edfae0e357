/** One call to one server, as JSON over POST. It must never ask a second server: members.ts decides that. */
import {
  create,
  type DescMessage,
  type DescMethodUnary,
  fromJson,
  type MessageInitShape,
  type MessageShape,
  toJson,
} from "@bufbuild/protobuf";
import { CallError, CODE } from "./call-error.ts";
import { pathOf } from "./paths.ts";
import { afterRunning } from "./patience.ts";
import type { Send } from "./relay.ts";

/** Where a call goes (`http://127.0.0.1:8000`), as whom, and by which way. */
export type Destination = { readonly origin: string; readonly token: string; readonly send: Send };

export type CallOptions = {
  /** How long the answer may take at least; `Members` adds to it for a slow server. Milliseconds. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
};

/** Calls `method` at `origin`. Rejects with a CallError. */
export async function callAt<I extends DescMessage, O extends DescMessage>(
  { origin, token, send }: Destination,
  method: DescMethodUnary<I, O>,
  request: MessageInitShape<I>,
  { timeoutMs, signal }: CallOptions & { readonly timeoutMs: number },
): Promise<MessageShape<O>> {
  const late = new AbortController();
  const cancel = afterRunning(timeoutMs, () => late.abort(new DOMException("no answer in time", "TimeoutError")));
  const response = await post(send, `${origin}${pathOf(method)}`, {
    ...contentOf(method.input, request, token),
    signal: signal === undefined ? late.signal : AbortSignal.any([late.signal, signal]),
  }).finally(cancel);
  if (!response.ok) {
    throw refusal(response);
  }
  return fromJson(method.output, response.body, { ignoreUnknownFields: true });
}

/** What `fetch` needs for a call. `token`: "" without one. */
export function contentOf<I extends DescMessage>(
  input: I,
  request: MessageInitShape<I>,
  token: string,
): Pick<RequestInit, "credentials" | "headers" | "body"> {
  return {
    credentials: "include", // by default a browser shows its client certificate only to the page's own server
    headers: { "content-type": "application/json", ...(token !== "" && { authorization: `Bearer ${token}` }) },
    body: JSON.stringify(toJson(input, create(input, request))),
  };
}

type Answer = Pick<Response, "ok" | "status" | "headers"> & { readonly body: Parameters<typeof fromJson>[1] };

async function post(send: Send, url: string, init: RequestInit): Promise<Answer> {
  try {
    const response = await send(url, { method: "POST", ...init });
    const text = await response.text();
    return { ok: response.ok, status: response.status, headers: response.headers, body: jsonOf(text) };
  } catch (cause) {
    if (cause instanceof CallError) {
      throw cause;
    }
    const { host } = new URL(url);
    const isLate = cause instanceof Error && cause.name === "TimeoutError";
    throw new CallError(isLate ? `${host} does not answer` : `no connection to ${host}`, {
      code: CODE.unavailable,
      isAnswered: false,
      isLate,
      cause,
    });
  }
}

/**
 * Whether a server runs at `origin`. If it does not know the page's address, a call fails just as if nobody listened. This request asks
 * for nothing that the page could read, so the browser lets it succeed.
 */
export function isListening({ origin, send }: Destination, timeoutMs: number): Promise<boolean> {
  return send(`${origin}/livez`, { mode: "no-cors", credentials: "include", signal: AbortSignal.timeout(timeoutMs) }).then(
    () => true,
    () => false,
  );
}

/** A refusing server does not always answer with JSON. */
function jsonOf(text: string): Answer["body"] {
  try {
    return JSON.parse(text);
  } catch {
    return { message: text };
  }
}

function refusal({ status, headers, body }: Answer): CallError {
  const { message, code } = {
    message: `HTTP status ${status}`,
    code: 2,
    ...(typeof body === "object" && !Array.isArray(body) ? body : {}),
  };
  // Some of etcd's texts mislead: a full prefix has that of a full store.
  const text = headers.get("synod-detail") ?? String(message);
  return new CallError(text, { code: Number(code), isAnswered: true, serverCode: headers.get("synod-code") });
}
