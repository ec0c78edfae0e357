// Only in a full run.
/**
 * Whatever lasts must keep no slice of Node's pool of buffers, because one slice keeps all 64 KiB alive. Server and client run in this
 * process, which uses up a pool between any two things that it opens.
 */
import { ok } from "node:assert/strict";
import { once } from "node:events";
import { createConnection } from "node:net";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { connect } from "../../../src/client/index.ts";
import { PREFACE } from "../../../src/grpc/http2/frames.ts";
import { startServer } from "../../../src/main/embedded/index.ts";
import { until } from "../../support/wait.ts";

setFlagsFromString("--expose-gc");
const collect: () => void = runInNewContext("gc");

const COUNT = 100;
const HELLO = Uint8Array.of(...PREFACE, 0, 0, 0, 4, 0, 0, 0, 0, 0);
/** The first frame of a header block that never ends. */
const HALF_HEADERS = Uint8Array.of(...HELLO, 0, 0, 1, 1, 0, 0, 0, 0, 1, 0x83);
const WATCH = '{"create_request":{"key":"YQ=="}}';
const UPGRADE = `connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-version: 13\r\nsec-websocket-key: ${btoa("k".repeat(16))}`;

function arrayBytes(): number {
  collect();
  return process.memoryUsage().arrayBuffers;
}

function usePoolUp(): void {
  for (let part = 0; part < 4; part++) {
    Buffer.allocUnsafe(Buffer.poolSize / 4);
  }
}

test("connections, watches and locks keep no pool alive", async (t) => {
  const server = await startServer({ inMemory: true });
  t.after(() => server.stop());
  const { host, hostname, port } = new URL(server.endpoint.replace(/^(?!http)/, "http://"));
  const db = connect(server.endpoint);
  const say = (bytes: string | Uint8Array) => async (): Promise<unknown> => {
    const socket = createConnection(Number(port), hostname).on("error", () => {});
    socket.write(bytes);
    await once(socket, "data");
    return socket.unref();
  };
  const kinds: Readonly<Record<string, (index: number) => Promise<unknown>>> = {
    "an idle connection by HTTP/2": say(HELLO),
    "a connection with half of its headers": say(HALF_HEADERS),
    "a watch by JSON": say(`POST /v3/watch HTTP/1.1\r\nhost: ${host}\r\ncontent-length: ${WATCH.length}\r\n\r\n${WATCH}`),
    "a WebSocket": say(`GET /v3/watch HTTP/1.1\r\nhost: ${host}\r\n${UPGRADE}\r\n\r\n`),
    "a client's namespace": async (index) => db.namespace(`${index}/`),
    "a client's live map": (index) => db.live({ prefix: `${index}/` }),
    "a client's watch": async (index) => {
      const changes = db.watch(`watched${index}`)[Symbol.asyncIterator]();
      changes.next().catch(() => {});
      await db.get("warm");
      return changes;
    },
    "a client's lock": (index) => db.lock(`lock${index}`),
  };
  await db.put("warm", "up");
  const kept: unknown[] = [];
  for (const [kind, open] of Object.entries(kinds)) {
    await t.test(kind, async () => {
      const before = arrayBytes();
      for (let index = 0; index < COUNT; index++) {
        kept.push(await open(index));
        usePoolUp();
      }
      // Arrays are freed some time after their collection.
      await until("the pools to be freed", () => {
        const bytesEach = (arrayBytes() - before) / COUNT;
        ok(bytesEach < Buffer.poolSize / 2, `each keeps ${bytesEach} bytes`);
        return true;
      });
    });
  }
  await db.close();
});
