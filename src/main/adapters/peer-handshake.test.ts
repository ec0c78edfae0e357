/**
 * What a stream to a peer waits for before its first frame: TCP and TLS, and no further round trip. The peer is a real TLS server that
 * never sends a byte of HTTP/2.
 */
import { deepEqual } from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { type TestContext, test } from "node:test";
import { TestClock } from "../../../sim/testing/test-clock.ts";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { connect } from "../../grpc/client.ts";
import type { KeyPair, Security } from "../../grpc/tls/client.ts";
import { secretOf } from "../../grpc/tls/secret.ts";
import { TlsServer } from "../../grpc/tls/server.ts";
import { address } from "../../paxos/terms/ids.ts";
import { grpcPeerTransport } from "./grpc-peer-transport.ts";

const pem = (name: string): string => readFileSync(new URL(`../../grpc/testdata/${name}.pem`, import.meta.url), "utf8");
const pairOf = (name: string): KeyPair => ({ cert: pem(name), key: pem(`${name}-key`) });
const SECRETS = [secretOf(new Uint8Array(32).fill(1))];
const FIRST_FRAME = Buffer.from("the first frame");
const PATIENCE_MS = 20_000;

/** The events of one stream, to a peer that hangs up when it has read the first frame. */
async function eventsOf(context: TestContext, security: Security): Promise<readonly string[]> {
  const seen: string[] = [];
  const tls = new TlsServer({ secrets: SECRETS, certificate: pairOf("server"), callerCa: pem("ca"), handshakeMsMax: PATIENCE_MS });
  const peer = createServer((socket) => {
    socket.on("error", () => {}); // a caller that distrusts us may reset it
    socket.once("data", (first: Buffer) =>
      tls.handshake(socket, first, (secure, { proof }) => {
        let read = Buffer.alloc(0);
        secure.on("error", () => {});
        secure.on("data", (bytes: Buffer) => {
          read = Buffer.concat([read, bytes]);
          if (read.includes(FIRST_FRAME)) {
            seen.push(`read, by ${proof?.kind}`);
            secure.destroy();
          }
        });
      }),
    );
  });
  context.after(() => peer.close());
  await once(peer.listen(0, "127.0.0.1"), "listening");
  const transport = grpcPeerTransport({
    connect,
    clock: new TestClock(),
    build: () => ({ version: "0.5.0", levelMax: 12 }),
    security: () => security,
    lookUp: () => Promise.reject(new Error("not used")),
  });
  const { port } = peer.address() as AddressInfo;
  await new Promise<void>((resolve) => {
    const stream = transport.open(
      { peer: address(`127.0.0.1:${port}`), run: "own", ips: ["127.0.0.1"], timeoutMs: PATIENCE_MS, refusals: 0 },
      {
        onOpen() {
          seen.push("open");
          stream.send([FIRST_FRAME, EMPTY_BYTES]);
        },
        onAnswer: () => {},
        onReceipt: () => {},
        onEnd({ kind }) {
          seen.push(kind);
          resolve();
        },
      },
    );
  });
  return seen;
}

// After `reset` a link pauses. After `lost` it would dial such a peer again at once, for ever.
test("the first frame follows the handshake by the secret, without the peer's SETTINGS", async (context) => {
  deepEqual(await eventsOf(context, { kind: "secret", secrets: SECRETS }), ["open", "read, by secret", "reset"]);
});

test("the first frame follows the handshake by certificates, without the peer's SETTINGS", async (context) => {
  const security: Security = { kind: "certificate", ca: pem("ca"), own: pairOf("client") };
  deepEqual(await eventsOf(context, security), ["open", "read, by certificate", "reset"]);
});

test("no stream opens to a peer that has not proved itself", async (context) => {
  deepEqual(await eventsOf(context, { kind: "certificate", ca: pem("other-ca"), own: pairOf("client") }), ["turned-away"]);
  deepEqual(await eventsOf(context, { kind: "secret", secrets: [secretOf(new Uint8Array(32).fill(2))] }), ["turned-away"]);
});
