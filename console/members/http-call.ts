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
import { CallError, CODE } from "./call-error.js";
import { pathOf } from "./paths.js";

export type CallOptions = {
  /** How long the answer may take. Milliseconds. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
};

const TIMEOUT_MS = 5000;

/** Calls `method` at `origin` (`http://127.0.0.1:8000`). Rejects with a CallError. */
export async function callAt<I extends DescMessage, O extends DescMessage>(
  { origin, token }: { readonly origin: string; readonly token: string },
  method: DescMethodUnary<I, O>,
  request: MessageInitShape<I>,
  options: CallOptions = {},
): Promise<MessageShape<O>> {
  const response = await post(`${origin}${pathOf(method)}`, {
    ...contentOf(method.input, request, token),
    signal: AbortSignal.any([
      AbortSignal.timeout(options.timeoutMs ?? TIMEOUT_MS),
      ...(options.signal === undefined ? [] : [options.signal]),
    ]),
  });
  if (!response.ok) {
    throw refusal(response);
  }
  return fromJson(method.output, response.body, { ignoreUnknownFields: true });
}

/** Headers and body of a call. `token`: "" without one. */
export function contentOf<I extends DescMessage>(
  input: I,
  request: MessageInitShape<I>,
  token: string,
): Pick<RequestInit, "headers" | "body"> {
  return {
    headers: { "content-type": "application/json", ...(token !== "" && { authorization: `Bearer ${token}` }) },
    body: JSON.stringify(toJson(input, create(input, request))),
  };
}

type Answer = { readonly ok: boolean; readonly status: number; readonly body: Parameters<typeof fromJson>[1] };

async function post(url: string, init: RequestInit): Promise<Answer> {
  try {
    const response = await fetch(url, { method: "POST", ...init });
    const text = await response.text();
    return { ok: response.ok, status: response.status, body: jsonOf(text) };
  } catch (cause) {
    const { host } = new URL(url);
    const isLate = cause instanceof Error && cause.name === "TimeoutError";
    throw new CallError(isLate ? `${host} does not answer` : `no connection to ${host}`, {
      code: CODE.unavailable,
      isAnswered: false,
      cause,
    });
  }
}

/** A refusing server does not always answer with JSON. */
function jsonOf(text: string): Answer["body"] {
  try {
    return JSON.parse(text);
  } catch {
    return { message: text };
  }
}

function refusal({ status, body }: Answer): CallError {
  const { message, code } = {
    message: `HTTP status ${status}`,
    code: 2,
    ...(typeof body === "object" && !Array.isArray(body) ? body : {}),
  };
  return new CallError(String(message), { code: Number(code), isAnswered: true });
}
