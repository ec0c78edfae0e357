import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import tls from "node:tls";
import { openSocket, type Security } from "./client.ts";
import { secretOf } from "./secret.ts";

const pem = (name: string) => readFileSync(new URL(`../testdata/${name}.pem`, import.meta.url), "utf8");

test("dials with equal settings share a context, unless they trust Node's own authorities", async (t) => {
  const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const made = t.mock.method(tls, "createSecureContext").mock;
  const secret = (): Security => ({ kind: "secret", secrets: [secretOf(new Uint8Array(32))] });
  const trusting = (name: string): Security => ({ kind: "certificate", ca: pem(name) });
  const usual: Security = { kind: "certificate" };
  const counts = [];
  for (const security of [usual, usual, secret(), secret(), trusting("ca"), trusting("ca"), trusting("other-ca")]) {
    await once(openSocket("127.0.0.1", (server.address() as AddressInfo).port, security), "error");
    counts.push(made.callCount());
  }
  assert.deepEqual(counts, [1, 2, 3, 3, 4, 4, 5]);
});
