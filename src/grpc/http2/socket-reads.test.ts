/** Reads of real sockets into the shared buffer. They rest on Node's internals, so this runs on each supported version. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { PassThrough } from "node:stream";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import tls from "node:tls";
import { readChunks } from "./socket-reads.ts";

const SENT = randomBytes(2_000_000);
const psk = randomBytes(32);
const SECURE = { ciphers: "ECDHE-PSK-CHACHA20-POLY1305", maxVersion: "TLSv1.2", checkServerIdentity: () => undefined } as const;

async function pair(t: TestContext, kind: string): Promise<[accepted: Socket, dialled: Socket]> {
  const server = kind === "TLS" ? tls.createServer({ ...SECURE, pskCallback: () => psk }) : createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const to = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  const dialled = kind === "TLS" ? tls.connect({ ...to, ...SECURE, pskCallback: () => ({ psk, identity: "test" }) }) : connect(to);
  const [accepted] = await once(server, kind === "TLS" ? "secureConnection" : "connection");
  t.after(() => [accepted.destroy(), dialled.destroy(), server.close()]);
  return [accepted, dialled];
}

/** Reads to the end, with a pause after each chunk. */
async function readAll(socket: Socket) {
  const copies: Buffer[] = [];
  const buffers: ArrayBufferLike[] = [];
  readChunks(socket, (chunk) => {
    copies.push(Buffer.from(chunk));
    buffers.push(chunk.buffer);
    socket.pause();
    setImmediate(() => socket.resume());
  });
  await once(socket, "end");
  return { bytes: Buffer.concat(copies), last: buffers.at(-1) };
}

for (const kind of ["TCP", "TLS"]) {
  test(`${kind}: both ends read into one buffer, and bytes that waited in the stream come first`, async (t) => {
    const [[accepted, one], [other, dialled]] = await Promise.all([pair(t, kind), pair(t, kind)]);
    accepted.unshift(SENT.subarray(10, 20));
    accepted.unshift(SENT.subarray(0, 10));
    one.end(SENT.subarray(20));
    other.end(SENT);
    const [first, second] = await Promise.all([readAll(accepted), readAll(dialled)]);
    assert.ok(first.bytes.equals(SENT) && second.bytes.equals(SENT));
    assert.ok(first.last === second.last);
  });

  test(`${kind}: a paused socket stops reading`, async (t) => {
    const [accepted, dialled] = await pair(t, kind);
    let bytes = 0;
    readChunks(accepted, ({ length }) => {
      bytes += length;
      accepted.pause();
    });
    dialled.write(SENT);
    for (let turn = 0; turn < 200; turn += bytes > 0 ? 1 : 0) {
      await nextTurn();
    }
    assert.ok(bytes < SENT.length / 4, `${bytes} bytes`);
  });
}

test("a stream without Node's internals is read by its events", async () => {
  const stream = new PassThrough();
  stream.write("a");
  setImmediate(() => stream.end("b"));
  assert.equal(`${(await readAll(stream as unknown as Socket)).bytes}`, "ab");
});
