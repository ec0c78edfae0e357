/** A deposed leader of etcd that still answers renewals, played by a server of node:http2. A real one does so only for a moment. */
import { deepEqual } from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { messagePrefix } from "../../base/message-prefix.ts";
import { connect } from "../connect.ts";
import { KV, Lease } from "../wire/etcd.ts";
import { encode } from "../wire/protobuf.ts";

test("a renewal counts only if a later read is answered in the same term", async (context) => {
  let renewals = 0;
  const answerTo = (path: unknown): Uint8Array =>
    path === KV.range.path
      ? encode(KV.range.response, { header: { raftTerm: 2 } })
      : encode(Lease.grant.response, { header: { raftTerm: path === Lease.keepAlive.path ? ++renewals : 1 }, id: 1n, ttl: 6 });
  const server = createServer((request, response) => {
    const message = answerTo(request.url);
    response.writeHead(200, { "content-type": "application/grpc" }).addTrailers({ "grpc-status": "0" });
    response.end(Buffer.concat([messagePrefix(message.length), message]));
  }).listen(0, "127.0.0.1");
  context.after(() => server.close());
  await once(server, "listening");

  const seen: string[] = [];
  const observe = ({ kind }: { kind: string }) => kind.startsWith("lease-") && seen.push(kind) && server.emit(kind);
  await using db = connect(`127.0.0.1:${(server.address() as AddressInfo).port}`, { observe });
  await db.lease();
  await Promise.race([once(server, "lease-renewed"), once(server, "lease-lost")]);
  deepEqual(seen, ["lease-late", "lease-renewed"]);
});

test("a lease is lost when the machine wakes after its time, though the monotonic clock stood still", async (context) => {
  const server = createServer((_, response) => {
    const message = encode(Lease.grant.response, { header: {}, id: 1n, ttl: 600 });
    response.writeHead(200, { "content-type": "application/grpc" }).addTrailers({ "grpc-status": "0" });
    response.end(Buffer.concat([messagePrefix(message.length), message]));
  }).listen(0, "127.0.0.1");
  context.after(() => server.close());
  await once(server, "listening");
  await using db = connect(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  const lease = await db.lease();
  const wasAborted = lease.signal.aborted;
  const woken = Date.now() + 600_000;
  context.mock.method(Date, "now", () => woken);
  deepEqual([wasAborted, lease.signal.aborted], [false, true]);
});
