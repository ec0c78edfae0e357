// Only in a full run.
/** An exact mirror's reading of its source: with a backlog too long to hold, and with a watch that hangs while other calls work. */
import { equal, ok } from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { describe, test } from "node:test";
import { Caller } from "../../../src/client/calls/caller.ts";
import { Feed } from "../../../src/mirror/feed.ts";
import { PACE } from "../../../src/mirror/mirror.ts";
import { realPorts } from "../../../src/mirror/ports.ts";
import { Side } from "../../../src/mirror/side.ts";
import { newMirrorStatus } from "../../../src/mirror/status.ts";
import { LACKS_ETCD } from "../../support/etcd.ts";
import { eachOf, until } from "../../support/wait.ts";
import { Run } from "./run.ts";
import { assertIdentical, DIRECTIONS, Store, withStores } from "./stores.ts";

const MIB = 1024 * 1024;

/** A gRPC proxy that passes every call on, except the first watch. */
async function proxyTo(address: string) {
  const upstream = connect(`http://${address}`).on("error", () => {});
  let watches = 0;
  const server = createServer((request, response) => {
    if (request.url.endsWith("/Watch") && ++watches === 1) {
      return;
    }
    const call = upstream.request(request.headers).on("error", () => response.destroy());
    call.on("response", (headers) => {
      if (headers["grpc-status"] === undefined) {
        call.pipe(response.writeHead(200, Object.fromEntries(Object.entries(headers).slice(1))));
      } else {
        response.stream.respond(headers, { endStream: true }); // a refusal is one frame
      }
    });
    call.on("trailers", (trailers) => response.addTrailers(trailers));
    request.pipe(call);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    endpoint: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    watches: () => watches,
    [Symbol.dispose]() {
      upstream.destroy();
      server.close();
    },
  };
}

describe("the feed of an exact mirror", { skip: LACKS_ETCD, concurrency: true }, () => {
  for (const [kind] of DIRECTIONS) {
    test(`holds 32 MiB of a backlog, and gets the rest from ${kind} later`, async () => {
      await using store = await Store.create(kind);
      await store.start();
      await eachOf(Array(80).keys(), 1, async () => void (await store.put("large", "v".repeat(MIB))));
      await using caller = new Caller(store.servers.endpoints);
      const [ending, status, say] = [new AbortController(), { ...newMirrorStatus(), revision: 1 }, () => {}];
      const ports = realPorts(caller, caller);
      const source = new Side("source", ports.source, { ...ports, signal: ending.signal, note: say });
      const { clusterId } = await source.atOneServer((server) => server.read());
      const feed = new Feed(
        { ...ports, source, target: source, successor: source, status, pace: PACE, signal: ending.signal, say, note: say },
        clusterId,
      );
      feed.run().catch(() => "it ends with the test");
      try {
        for (const count of [32, 32, 16]) {
          await until(`${count} revisions`, () => feed.pending.length >= count || null);
          // The feed asks for the source's revision each second: time enough to read on, if it would.
          status.sourceRevision = 0;
          await until("a check", () => status.sourceRevision === 81 || null);
          equal(feed.pending.length, count);
          ok(feed.pending.every(({ revision }, at) => revision === status.revision + 1 + at));
          feed.confirm(count);
        }
      } finally {
        ending.abort();
      }
    });
  }

  test("gives up a watch that hangs in a proxy", () =>
    withStores(DIRECTIONS[0], {}, async (source, target) => {
      using proxy = await proxyTo(source.servers.endpoint(0));
      await source.put("city");
      await using run = new Run(proxy.endpoint, target);
      await run.reaches(source);
      equal(proxy.watches(), 2);
      await assertIdentical(source, target);
    }));
});
