/**
 * etcd's Lease service over a real state machine, with the coordinator's part played by the test: etcd's answers, codes and texts, and
 * renewals whose answers keep the order of their requests. Whole servers are in test/server/cluster/leases.slow.test.ts.
 */

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { create, type DescMessage, fromBinary, type MessageInitShape, toBinary, toJson } from "@bufbuild/protobuf";
import { SLOW } from "../../../base/testing/run-settings.ts";
import { SESSION_SECRET_BYTES } from "../../../core/kv/limits.ts";
import { type LeaseId, sessionId } from "../../../core/kv/model.ts";
import type { LeaseWaiter } from "../../../core/server/lease/lease-calls.ts";
import { StoreError } from "../../../core/server/terms/store-error.ts";
import { callerOf } from "../../../grpc/terms/caller.ts";
import type { Metadata } from "../../../grpc/terms/metadata.ts";
import type { ServerStream } from "../../../grpc/terms/service.ts";
import * as wire from "../../gen/etcd/rpc_pb.ts";
import { SessionTokens } from "../../rpc/session-token.ts";
import { handlersOf } from "../../testing/handlers.ts";
import { callUnary, StoreBackend } from "../testing/store-backend.ts";
import { leaseService } from "./lease-service.ts";

const config = { maxRequestBytes: 1.5 * 1024 * 1024, requestTimeoutMs: 5000, grantMs: 600 };
/** Beyond what a number holds, and with the highest bit set: an id may be any 64 bits. */
const ID = -0x7123_4567_89ab_cdefn;

const METHODS = {
  grant: ["LeaseGrant", wire.LeaseGrantRequestSchema, wire.LeaseGrantResponseSchema],
  revoke: ["LeaseRevoke", wire.LeaseRevokeRequestSchema, wire.LeaseRevokeResponseSchema],
  timeToLive: ["LeaseTimeToLive", wire.LeaseTimeToLiveRequestSchema, wire.LeaseTimeToLiveResponseSchema],
  leases: ["LeaseLeases", wire.LeaseLeasesRequestSchema, wire.LeaseLeasesResponseSchema],
} as const;
type Method = keyof typeof METHODS;

/** A coordinator that answers when the test says so. */
class Asked extends StoreBackend {
  seconds = 0;
  readonly knowledge = { isCutOff: false };

  override nowMicros(): number {
    return this.seconds * 1_000_000;
  }

  readonly waiting: { readonly id: LeaseId; readonly waiter: LeaseWaiter }[] = [];
  readonly leases = {
    renew: (id: LeaseId, waiter: LeaseWaiter): void => void this.waiting.push({ id, waiter }),
    secondsLeft: (id: LeaseId, waiter: LeaseWaiter): void => waiter.done(this.store.leases.get(id) === undefined ? null : 3),
  };
}

function newService(grantMs = config.grantMs) {
  const backend = new Asked();
  const random = { bytes: (count: number) => new Uint8Array(count).fill(0xff) };
  const { unary, streaming } = handlersOf(
    leaseService({ server: backend, config: { ...config, grantMs }, random, guard: { add: () => {} } }),
  );
  const call = async <M extends Method>(
    method: M,
    init: MessageInitShape<(typeof METHODS)[M][1]>,
    metadata: Metadata = [],
  ): Promise<unknown> => {
    const [name, request, response]: readonly [string, DescMessage, DescMessage] = METHODS[method];
    const ended = await callUnary(unary.get(`/etcdserverpb.Lease/${name}`), [request, response], init, metadata);
    if (!("response" in ended)) {
      return `${ended.status} ${ended.text}`;
    }
    const { header: _, ...rest } = toJson(response, ended.response) as Record<string, unknown>;
    return rest;
  };
  const put = (key: string): void => {
    const value = new TextEncoder().encode(key);
    backend.apply({ kind: "put", key: value, value, lease: ID as LeaseId });
  };
  return { backend, call, put, keepAlive: streaming.get("/etcdserverpb.Lease/LeaseKeepAlive") };
}

test("grants: the time that is really given, ids of any 64 bits, and etcd's refusals", async () => {
  const { call } = newService();
  deepEqual(await call("grant", { ID, TTL: 10n }), { ID: String(ID), TTL: "10" });
  equal(await call("grant", { ID, TTL: 10n }), "9 etcdserver: lease already exists");
  equal(await call("grant", { TTL: 9_000_000_001n }), "11 etcdserver: too large lease TTL");
  deepEqual(await call("grant", { TTL: 0n }), { ID: String(2n ** 63n - 1n), TTL: "2" }, "the server picks a positive id");
  deepEqual(await newService(3000).call("grant", { ID, TTL: -5n }), { ID: String(ID), TTL: "5" }, "one and a half grants at least");
});

test("a grant that was answered late is renewed first, and names what is left of that: clients of etcd count from the answer", async () => {
  const { backend, call } = newService();
  /** The answer to a client whose grant, and then its renewal, take the given seconds. */
  const answerAfter = async (ID: bigint, grantSeconds: number, renewal: number | null, renewalSeconds = 0): Promise<unknown> => {
    const { submit } = backend;
    backend.submit = (...args) => {
      backend.seconds += grantSeconds;
      submit.apply(backend, args);
      backend.submit = submit;
    };
    const answer = call("grant", { ID, TTL: 10n });
    backend.seconds += renewalSeconds;
    backend.waiting.shift()?.waiter.done(renewal);
    return answer;
  };
  deepEqual(await answerAfter(1n, 0.5, null), { ID: "1", TTL: "10" }, "in time: it asks for no renewal");
  deepEqual(await answerAfter(2n, 3, 10), { ID: "2", TTL: "10" });
  deepEqual(await answerAfter(3n, 3, 10, 2.6), { ID: "3", TTL: "7" });
  match(String(await answerAfter(4n, 30, null)), /^14 etcdserver: request timed out/, "it has ended already");
});

test("a grant asked for again under its number names what a renewal gives, and not the time that it had at first", async () => {
  const { backend, call } = newService();
  const secret = new Uint8Array(SESSION_SECRET_BYTES).fill(7);
  backend.apply({ kind: "registerSession", nonce: 0n, secret });
  const session = Buffer.from(new SessionTokens(backend).encode(sessionId(1), secret)).toString("base64");
  const grant = (renewal: number | null): Promise<unknown> => {
    const answer = call("grant", { ID: 1n, TTL: 10n }, [
      ["synod-session", session],
      ["synod-seq", "1"],
    ]);
    backend.waiting.shift()?.waiter.done(renewal);
    return answer;
  };
  deepEqual(await grant(10), { ID: "1", TTL: "10" });
  backend.seconds += 30;
  match(String(await grant(null)), /^14 etcdserver: request timed out/, "the lease has ended");
});

test("revoke, time to live with keys, and the list", async () => {
  const { call, put } = newService();
  await call("grant", { ID, TTL: 10n });
  await call("grant", { ID: 1n, TTL: 10n });
  put("b");
  put("a");
  deepEqual(await call("leases", {}), { leases: [{ ID: String(ID) }, { ID: "1" }] });
  deepEqual(await call("timeToLive", { ID }), { ID: String(ID), TTL: "3", grantedTTL: "10" });
  deepEqual(await call("timeToLive", { ID, keys: true }), { ID: String(ID), TTL: "3", grantedTTL: "10", keys: ["Yg==", "YQ=="] });
  deepEqual(await call("revoke", { ID }), {});
  equal(await call("revoke", { ID }), "5 etcdserver: requested lease not found");
  deepEqual(await call("timeToLive", { ID, keys: true }), { ID: String(ID), TTL: "-1" });
});

test("many keys of a lease are told whole, as of one moment, and not in one turn of the event loop", SLOW, async () => {
  const { backend, call, put } = newService();
  await call("grant", { ID, TTL: 10n });
  const names = Array.from({ length: 30_000 }, (_, at) => `key ${at}`);
  for (const name of names) {
    put(name);
  }
  let turns = 0;
  const timer = setInterval(() => turns++, 0);
  const answer = call("timeToLive", { ID, keys: true });
  backend.apply({ kind: "revokeLease", lease: ID as LeaseId });
  const { keys } = (await answer) as { keys: string[] };
  clearInterval(timer);
  deepEqual(
    keys.map((key) => Buffer.from(key, "base64").toString()),
    names,
  );
  ok(turns > 0);
});

test("a list of many leases is whole", async () => {
  const { backend, call } = newService();
  for (let id = 1; id <= 2500; id++) {
    backend.apply({ kind: "grantLease", lease: BigInt(id) as LeaseId, ttlSeconds: 10 });
  }
  const { leases } = (await call("leases", {})) as { leases: { ID: string }[] };
  deepEqual(
    leases.map((lease) => Number(lease.ID)),
    Array.from({ length: 2500 }, (_, at) => at + 1),
  );
});

/** The client's end of a KeepAlive stream: what it sends, and what it got. */
function openStream(handler: ReturnType<typeof newService>["keepAlive"]) {
  let onMessage: (message: Uint8Array) => void = () => {};
  let onHalfClose: () => void = () => {};
  const got: string[] = [];
  const stream: ServerStream = {
    sendLong: () => false,
    metadata: [],
    caller: callerOf({ remoteAddress: "127.0.0.1", remotePort: 7 }),
    closed: false,
    writable: true,
    deadlineMs: () => undefined,
    sendHeaders: () => {},
    send: (message) => {
      const { ID: id, TTL, header } = fromBinary(wire.LeaseKeepAliveResponseSchema, message);
      got.push(`${id}: ${TTL} s at revision ${header?.revision}`);
      return true;
    },
    onMessage: (callback) => {
      onMessage = callback;
    },
    onHalfClose: (callback) => {
      onHalfClose = callback;
    },
    onCancel: () => {},
    onDrain: () => {},
    pause: () => got.push("pause"),
    resume: () => got.push("resume"),
    end: (status = 0, text = "") => got.push(`end ${status} ${text}`),
  };
  handler?.(stream);
  const ask = (id: bigint): void =>
    onMessage(toBinary(wire.LeaseKeepAliveRequestSchema, create(wire.LeaseKeepAliveRequestSchema, { ID: id })));
  return { got, ask, close: () => onHalfClose() };
}

test("renewals of one stream are answered in their order, at the revision from before, and the stream ends after the last", async () => {
  const { backend, put, call, keepAlive } = newService();
  await call("grant", { ID, TTL: 10n });
  const { got, ask, close } = openStream(keepAlive);
  ask(1n);
  ask(2n);
  put("a");
  ask(3n);
  close();
  backend.waiting[2]?.waiter.done(30);
  backend.waiting[1]?.waiter.done(null);
  deepEqual(got, []);
  backend.waiting[0]?.waiter.done(10);
  deepEqual(got, ["1: 10 s at revision 1", "2: 0 s at revision 1", "3: 30 s at revision 2", "end 0 "]);
});

test("an answer that comes late names less time: clients of etcd count from it", () => {
  const { backend, keepAlive } = newService();
  const { got, ask } = openStream(keepAlive);
  for (const id of [1n, 2n, 3n, 4n]) {
    ask(id);
  }
  backend.waiting[1]?.waiter.done(10); // waits for the first
  backend.seconds = 0.5;
  backend.waiting[0]?.waiter.done(10);
  backend.seconds = 2.6;
  backend.waiting[2]?.waiter.done(10);
  backend.waiting[3]?.waiter.done(2);
  deepEqual(got.slice(0, 3), ["1: 10 s at revision 1", "2: 10 s at revision 1", "3: 7 s at revision 1"]);
  match(got[3] ?? "", /^end 14 etcdserver: request timed out/, "0 s would mean that the lease is gone");
});

test("a renewal without an answer ends the stream, and one with too many under way waits", () => {
  const { backend, keepAlive } = newService();
  const { got, ask } = openStream(keepAlive);
  for (let id = 1n; id <= 1000n; id++) {
    ask(id);
  }
  deepEqual(got.splice(0), ["pause"]);
  for (const { waiter } of backend.waiting.splice(0)) {
    waiter.done(10);
  }
  equal(got.splice(0).filter((event) => event === "resume").length, 1);
  ask(1n);
  backend.waiting[0]?.waiter.fail(new StoreError("unavailable", "not-applied", "no quorum"));
  match(got[0] ?? "", /^end 14 etcdserver: request timed out/);
});
