/** Reads all sockets into one buffer. Node would allocate one for each read, which costs a short message a third more CPU time. */
import type { Socket } from "node:net";
import { assert } from "../../base/assert.ts";

/** As much as Node reads at a time. */
const shared = Buffer.allocUnsafeSlow(64 * 1024);
let isLent = false;

type OnChunk = (chunk: Buffer) => void;

/** Passes the socket's bytes to `onChunk`. A chunk is valid only until that returns. */
export function readChunks(socket: Socket, onChunk: OnChunk): void {
  let isAsked = false;
  socket.on("data", (chunk: Buffer) => {
    if (!isAsked && socket.readableLength === 0) {
      isAsked = true; // not earlier, or new bytes would pass those that the stream holds
      shareBuffer(socket, onChunk);
    }
    onChunk(chunk);
  });
}

/**
 * Does what the option `onread` of `net.connect` does, which Node does not offer for accepted sockets.
 * A runtime that lacks these internals goes on emitting "data".
 */
function shareBuffer(socket: Socket, onChunk: OnChunk): void {
  const handle = Reflect.get(socket, "_handle");
  const symbols = Object.getOwnPropertySymbols(socket);
  const [buffer, callback] = ["kBuffer", "kBufferCb"].map((name) => symbols.find(({ description }) => description === name));
  if (buffer !== undefined && callback !== undefined && typeof handle?.useUserBuffer === "function") {
    Reflect.set(socket, buffer, shared);
    Reflect.set(socket, callback, (length: number) => lend(length, onChunk));
    handle.useUserBuffer(shared);
  }
}

function lend(length: number, onChunk: OnChunk): void {
  assert(!isLent, "no socket is read while a chunk is handled");
  isLent = true;
  try {
    onChunk(shared.subarray(0, length));
  } finally {
    isLent = false;
  }
}
