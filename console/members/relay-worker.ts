/**
 * The worker that makes the page's requests to other members; see relay.ts. It must never call an address that its server has not listed:
 * its security policy cannot name IPv6 addresses.
 */
import type { RelayedPart, RelayedRequest } from "./relay.ts";

/** The origins of the members. The server declares this in front of the script, from the same list as the script's policy. */
declare const MEMBERS: readonly string[];

const origins = MEMBERS.filter((text) => URL.canParse(text)).map((text) => new URL(text).origin);

async function relay({ url, init }: RelayedRequest, port: MessagePort): Promise<void> {
  const tell = (part: RelayedPart): void => port.postMessage(part);
  const stopped = new AbortController();
  port.onmessage = () => stopped.abort();
  try {
    if (!origins.includes(new URL(url).origin)) {
      throw new TypeError(`${url} is not at a member`);
    }
    const { status, headers, body } = await fetch(url, { ...init, signal: stopped.signal });
    tell({ kind: "head", status, headers: [...headers] });
    const reader = body?.getReader();
    for (let piece = await reader?.read(); piece?.done === false; piece = await reader?.read()) {
      tell({ kind: "bytes", bytes: piece.value });
    }
    tell({ kind: "end" });
  } catch (error) {
    tell({ kind: "failure", text: String(error) });
  }
  port.close();
}

addEventListener("message", ({ data, ports: [port] }: MessageEvent<RelayedRequest>) => void (port && relay(data, port)));
postMessage(origins);
