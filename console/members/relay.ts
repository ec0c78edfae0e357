/**
 * Sends the page's requests to other members. A security policy is fixed when its document loads, and members join later. So the page may
 * connect only to its own server, and leaves the rest to workers: each has the policy that the server gave its script, which names the
 * members of that moment. A member that no worker may call gets a new worker.
 */
import { CallError, CODE } from "./call-error.ts";
import { atMost } from "./patience.ts";

/** As `fetch`. */
export type Send = (url: string, init: RequestInit) => Promise<Response>;

export type RelayedRequest = { readonly url: string; readonly init: Omit<RequestInit, "signal"> };
/** What a worker tells of a response, on the request's own port. Any message the other way cancels the request. */
export type RelayedPart =
  | { readonly kind: "head"; readonly status: number; readonly headers: [string, string][] }
  | { readonly kind: "bytes"; readonly bytes: Uint8Array }
  | { readonly kind: "end" }
  | { readonly kind: "failure"; readonly text: string };

/** How long requests wait for a new worker. Its script comes from the page's own server, which may hang. */
const START_MS_MAX = 2000;

export class Relay {
  /** By the origin that it may call. */
  private readonly workers = new Map<string, Worker>();
  private starting: Promise<void> | undefined;

  /** Rejects with a CallError if no worker may call `url`: the page's own server is gone, or does not know that member. */
  readonly send: Send = async (url, init) => {
    const { origin, host } = new URL(url);
    if (origin === location.origin) {
      return await fetch(url, init);
    }
    if (!this.workers.has(origin)) {
      this.starting ??= atMost(START_MS_MAX, this.startWorker());
      await this.starting;
    }
    const worker = this.workers.get(origin);
    if (worker === undefined) {
      throw new CallError(`this page cannot ask ${host}`, { code: CODE.unavailable, isAnswered: false, isUnasked: true });
    }
    return await sendThrough(worker, url, init);
  };

  /** Earlier workers keep their members, so no running call is cut. */
  private async startWorker(): Promise<void> {
    const worker = new Worker("relay.js");
    const origins = await new Promise<readonly string[]>((resolve) => {
      worker.onmessage = ({ data }) => resolve(data);
      worker.onerror = () => resolve([]);
    });
    const added = origins.filter((origin) => !this.workers.has(origin));
    for (const origin of added) {
      this.workers.set(origin, worker);
    }
    if (added.length === 0) {
      worker.terminate();
    }
    this.starting = undefined;
  }
}

async function sendThrough(worker: Worker, url: string, { signal, ...init }: RequestInit): Promise<Response> {
  signal?.throwIfAborted();
  const { port1: port, port2 } = new MessageChannel();
  worker.postMessage({ url, init } satisfies RelayedRequest, [port2]);
  return await new Promise((resolve, reject) => {
    let sink: ReadableStreamDefaultController<Uint8Array>;
    const finish = (): void => {
      signal?.removeEventListener("abort", onAbort);
      port.onmessage = null;
      port.postMessage("cancel");
      port.close();
    };
    const fail = (reason: unknown): void => {
      finish();
      reject(reason);
      sink.error(reason);
    };
    const onAbort = (): void => fail(signal?.reason);
    const body = new ReadableStream<Uint8Array>({
      start(controller) {
        sink = controller;
      },
      cancel: finish,
    });
    signal?.addEventListener("abort", onAbort);
    port.onmessage = ({ data: part }: MessageEvent<RelayedPart>) => {
      if (part.kind === "head") {
        // The status 0 is that of a response which the page may not read.
        resolve(part.status === 0 ? Response.error() : new Response(body, part));
      } else if (part.kind === "bytes") {
        sink.enqueue(part.bytes);
      } else if (part.kind === "end") {
        finish();
        sink.close();
      } else {
        fail(new TypeError(part.text));
      }
    };
  });
}
