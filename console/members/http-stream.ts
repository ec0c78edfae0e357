/**
 * One streaming call to one server: one request or several, and answers as lines of JSON.
 * It must never fail over by itself: only its caller knows where to resume.
 */
import { type DescMessage, type DescMethod, fromJson, type MessageInitShape, type MessageShape } from "@bufbuild/protobuf";
import { CallError, CODE } from "./call-error.ts";
import { contentOf, type Destination } from "./http-call.ts";
import { pathOf } from "./paths.ts";

/** A method with a stream of answers. */
export type StreamMethod<I extends DescMessage, O extends DescMessage> = DescMethod & { readonly input: I; readonly output: O };

/** Yields the answers until the server ends the stream, or `signal` does. Throws a CallError where it breaks. */
export async function* streamAt<I extends DescMessage, O extends DescMessage>(
  { origin, token, send }: Destination,
  method: StreamMethod<I, O>,
  request: MessageInitShape<I> | Array<MessageInitShape<I>>,
  signal: AbortSignal,
): AsyncGenerator<MessageShape<O>, undefined> {
  const contents = (Array.isArray(request) ? request : [request]).map((one) => contentOf(method.input, one, token));
  const init = { method: "POST", ...contents[0], body: contents.map(({ body }) => body).join("\n"), signal };
  try {
    const { body } = await send(`${origin}${pathOf(method)}`, init);
    for await (const line of body === null ? [] : linesOf(body)) {
      const { result, error } = JSON.parse(line);
      if (error !== undefined) {
        throw new CallError(String(error.message), { code: Number(error.code), isAnswered: true });
      }
      yield fromJson(method.output, result, { ignoreUnknownFields: true });
    }
  } catch (cause) {
    if (signal.aborted) {
      return;
    }
    throw cause instanceof CallError
      ? cause
      : new CallError(`no connection to ${new URL(origin).host}`, { code: CODE.unavailable, isAnswered: false, cause });
  }
}

async function* linesOf(body: ReadableStream<Uint8Array>): AsyncGenerator<string, undefined> {
  const reader = body.getReader();
  const decoder = new TextDecoder();
  /** The pieces of the current line. A value of a megabyte comes in many. */
  const parts: string[] = [];
  try {
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
      const [first = "", ...others] = decoder.decode(piece.value, { stream: true }).split("\n");
      parts.push(first);
      for (const next of others) {
        yield parts.splice(0).join("");
        parts.push(next);
      }
    }
  } finally {
    await reader.cancel();
  }
}
