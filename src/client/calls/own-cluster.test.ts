/** A client that follows its cluster, with servers that only name their cluster and members. test/tools/commands/following.slow.test.ts has real ones. */
import { deepEqual, equal, match } from "node:assert/strict";
import { once } from "node:events";
import { createServer, type Http2Session, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { messagePrefix } from "../../base/message-prefix.ts";
import { failure } from "../testing/failure.ts";
import { KV, MemberList } from "../wire/etcd.ts";
import { method } from "../wire/protobuf.ts";
import { Caller } from "./caller.ts";
import type { CallerOptions } from "./settings.ts";

const KEY = { key: Uint8Array.of(97) };
const [OURS, OTHER] = [7n, 8n];
const encode = method("", MemberList, MemberList).encode;

/** `members` are client addresses; an empty one is not known yet. */
async function serve(t: TestContext, clusterId: bigint, { members = [] as string[], port = 0, lacks = "" } = {}) {
  const calls: string[] = [];
  const sessions = new Set<Http2Session>();
  const server = createServer().on("session", (session) => sessions.add(session));
  server.on("stream", (stream: ServerHttp2Stream, headers) => {
    const name = headers[":path"]?.split("/").at(-1) ?? "";
    calls.push(name);
    const listed = name === "MemberList" ? members.map((member) => ({ clientUrls: member === "" ? [] : [`http://${member}`] })) : [];
    const answer = encode({ header: { clusterId }, members: listed });
    stream.on("error", () => undefined).on("wantTrailers", () => stream.sendTrailers({ "grpc-status": name === lacks ? "12" : "0" }));
    stream.resume().respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
    stream.end(Buffer.concat([messagePrefix(answer.length), answer]));
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  const bound = (server.address() as AddressInfo).port;
  const kill = (): Promise<unknown> => {
    for (const session of sessions) {
      session.destroy();
    }
    return new Promise((resolve) => server.close(resolve));
  };
  t.after(kill);
  return { endpoint: `127.0.0.1:${bound}`, port: bound, calls, kill };
}

function client(t: TestContext, endpoints: readonly string[], options: CallerOptions = { follows: {} }): Caller {
  const caller = new Caller(endpoints, { timeoutMs: 30_000, ...options });
  t.after(() => caller.close());
  return caller;
}

async function readUntilKnown(caller: Caller, count: number): Promise<void> {
  while (caller.members.length < count) {
    await caller.read(KV.range, KEY);
    await delay(10);
  }
}

test("it goes on at a member, and sends nothing but the question to another cluster", { timeout: 20_000 }, async (t) => {
  const [stranger, second] = [await serve(t, OTHER), await serve(t, OURS)];
  const members = [stranger.endpoint, ""];
  const first = await serve(t, OURS, { members });
  const caller = client(t, [first.endpoint]);
  await readUntilKnown(caller, 1);
  members[1] = second.endpoint; // a list with a gap is asked for again soon
  await readUntilKnown(caller, 2);
  equal(first.calls.includes("AuthStatus"), false, "its answers have shown its cluster");

  await first.kill();
  await caller.read(KV.range, KEY);
  await caller.writeOnce(KV.put, KEY);
  deepEqual([stranger.calls, second.calls], [["AuthStatus"], ["AuthStatus", "Range", "Put"]]);
});

test("a cluster that has replaced ours ends the wait", async (t) => {
  const first = await serve(t, OURS);
  const caller = client(t, [first.endpoint]);
  await caller.read(KV.range, KEY);
  await first.kill();
  await failure(caller.read(KV.range, KEY));
  const stranger = await serve(t, OTHER, { port: first.port });
  const { code, outcome, message } = await failure(caller.writeOnce(KV.put, KEY));
  deepEqual([code, outcome, new Set(stranger.calls)], ["refused", "not-applied", new Set(["AuthStatus"])]);
  match(message, /\(it belongs to another cluster\)$/);
});

test("a cluster that is known from the start guards the login, and a server may lack the first question", async (t) => {
  const [stranger, old] = [await serve(t, OTHER), await serve(t, OURS, { lacks: "AuthStatus" })];
  const caller = client(t, [stranger.endpoint, old.endpoint], { follows: { clusterId: OURS }, login: { user: "ada", password: "secret" } });
  await caller.read(KV.range, KEY);
  deepEqual([stranger.calls, old.calls.slice(0, 4)], [["AuthStatus"], ["AuthStatus", "Status", "Authenticate", "Range"]]);
});

test("a client with named endpoints learns the members only when asked, and does not use them", { timeout: 20_000 }, async (t) => {
  const first = await serve(t, OURS, { members: ["127.0.0.1:1"] });
  const caller = client(t, [first.endpoint], {});
  await caller.read(KV.range, KEY);
  await caller.read(KV.range, KEY);
  deepEqual(first.calls, ["Range", "Range"]);
  caller.learnMembers();
  await readUntilKnown(caller, 1);
  deepEqual(caller.endpoints, [first.endpoint]);
});
