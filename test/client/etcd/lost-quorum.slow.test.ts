/** Every call and stream of etcd's API goes through a loss of quorum, with and without a password. Synod must serve what etcd serves. */
import { deepEqual, match } from "node:assert/strict";
import type { ClientHttp2Session } from "node:http2";
import type { Readable } from "node:stream";
import { test } from "node:test";
import { fromJson, type JsonObject, toBinary } from "@bufbuild/protobuf";
import { WebSocket } from "ws";
import type { Rpc } from "../../../src/api/rpc/rpc.ts";
import { declaredCalls } from "../../../src/api/testing/table.ts";
import { present } from "../../../src/base/assert.ts";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { grpcMessage } from "../../support/byte-stream.ts";
import { openHttp } from "../../support/http-ask.ts";
import { openCall, openSession } from "../../support/http2-call.ts";
import { CHEAP_LOGINS, type Kind, lacks, ROOT_PASSWORD, type Servers, withServers } from "../../support/stores.ts";
import { pause, until } from "../../support/wait.ts";

const [key, name] = [btoa("k"), btoa("election")];
const STALE = { key, range_end: btoa("l"), serializable: true };
const LEADER = { name, key: btoa("election/1"), lease: 1, rev: 2 };
/** By the name of the method, and a variant. Others get an empty request, and the store's refusal of that counts as an answer. */
const REQUESTS: Readonly<Record<string, JsonObject>> = {
  Range: { key },
  "Range, serializable": STALE,
  RangeStream: { key },
  Put: { key: btoa("other") },
  DeleteRange: { key: btoa("other") },
  Txn: { success: [{ request_put: { key: btoa("other") } }] },
  "Txn, serializable": { success: [{ request_range: STALE }, { request_range: STALE }] },
  Compact: { revision: 1 },
  Watch: { create_request: { key } },
  LeaseGrant: { TTL: 600 },
  LeaseKeepAlive: { ID: 1 },
  LeaseTimeToLive: { ID: 1 },
  "MemberList, linearizable": { linearizable: true },
  Lock: { name: btoa("lock"), lease: 1 },
  Unlock: { key: btoa("other") },
  Campaign: { name: btoa("another"), lease: 1 },
  Proclaim: { leader: { ...LEADER, rev: 1 } },
  Resign: { leader: { ...LEADER, rev: 1 } },
  Leader: { name },
  Observe: { name },
  Authenticate: { name: "root", password: ROOT_PASSWORD },
  MemberUpdate: { ID: 1, peerURLs: ["http://127.0.0.1:1"] },
};
const LASTING = /^(Watch|Observe) |^LeaseKeepAlive by (gRPC|WebSocket)/;
const OF_OUTAGE = /timed out|no leader|leader changed|deadline|unhealthy|not enough|status (4|8|14)\b/;
/** Synod tries a quorum for this before it answers from its own state. */
const CONFIRMED = /^LeaseLeases /;
/** The same for the rights of root, which these calls need once users are on. */
const CONFIRMED_FOR_ROOT = /^(Defragment|Hash|HashKV|Snapshot) /;
/** Both stores refuse these requests. etcd does so at once, or after a wait without any limit. */
const REFUSED = /^(MoveLeader|Member(Update|Remove)) /;
/** Both refuse this request too, but Synod only after it has confirmed the rights of root. */
const REFUSED_FOR_ROOT = /^MemberAdd /;
/** From the worst to the best. */
const FATES = ["fails", "is served afterwards", "is served meanwhile"] as const;

const RPCS = (await declaredCalls()).client.filter(({ path }) => /^\/(etcdserverpb|v3)/.test(path));

/** One call. `ending` is its status and text. */
class Call {
  pieces = 0;
  ending: string | undefined;
  send = (): void => {};
  close = (): void => {};
  private readonly token: string;

  constructor(token: string) {
    this.token = token;
  }

  byGrpc(session: ClientHttp2Session, { method, path }: Rpc, request: JsonObject): this {
    const stream = openCall(session, path, { token: this.token });
    const take = (fields: Record<string, unknown>): void => {
      this.ending ??=
        fields["grpc-status"] === undefined ? undefined : `status ${fields["grpc-status"]} ${decodeURI(`${fields["grpc-message"]}`)}`;
    };
    this.count(stream.on("response", take).on("trailers", take));
    const bytes = grpcMessage(toBinary(method.input, fromJson(method.input, request)));
    method.methodKind === "bidi_streaming" ? stream.write(bytes) : stream.end(bytes);
    this.send = () => method.name === "LeaseKeepAlive" && stream.write(bytes);
    return this;
  }

  byJson(endpoint: string, route: string, request: JsonObject): this {
    const headers = this.token === "" ? {} : { authorization: this.token };
    const answer = openHttp(endpoint, route, JSON.stringify(request), { headers }).then((body) => this.count(body).toArray());
    void answer.then(String, () => '"code":14').then((text) => this.end(text));
    return this;
  }

  byWebSocket(endpoint: string, route: string, request: JsonObject): this {
    const socket = new WebSocket(`ws://${endpoint}${route}`, this.token === "" ? [] : ["Bearer", this.token]);
    const send = (): void => socket.send(JSON.stringify(request), () => {});
    socket.on("open", send).on("message", (data) => (String(data).includes('"error"') ? this.end(String(data)) : this.pieces++));
    socket.on("error", () => {}).on("close", () => this.end('"code":14'));
    this.send = () => route.endsWith("keepalive") && send();
    this.close = () => socket.terminate();
    return this;
  }

  private end(text: string): void {
    this.ending ??= `status ${/"code": ?(\d+)/.exec(text)?.[1] ?? 0} ${/"message": ?"([^"]*)/.exec(text)?.[1]}`;
  }

  private count(stream: Readable): Readable {
    return stream.on("data", () => this.pieces++);
  }
}

type Begin = readonly [title: string, begin: () => Call];

/** The ways to make one call at the server `at`. */
function waysOf(servers: Servers, at: number, session: ClientHttp2Session) {
  const [endpoint, call] = [servers.endpoint(at), () => new Call(servers.token)];
  return (title: string, rpc: Rpc, requestOf: (way: number) => JsonObject): readonly Begin[] => {
    const [route = ""] = rpc.routes;
    const ways: readonly Begin[] = [
      [`${title} by gRPC`, () => call().byGrpc(session, rpc, requestOf(0))],
      [`${title} by JSON`, () => call().byJson(endpoint, route, requestOf(1))],
      [`${title} by WebSocket`, () => call().byWebSocket(endpoint, route, requestOf(2))],
    ];
    // etcd never answers an Observe by WebSocket.
    const hasWebSocket = LASTING.test(`${title} by WebSocket`) && (title !== "Observe" || servers.kind === "Synod");
    return ways.slice(0, route === "" ? 1 : hasWebSocket ? 3 : 2);
  };
}

/** Lock and Campaign calls, each of which waits for a lock of its own that lease 2 holds. */
async function waitingCalls(servers: Servers, at: number, ways: ReturnType<typeof waysOf>) {
  await servers.ask(at, "lease/grant", { ID: 2, TTL: 600 });
  const calls: Array<readonly [string, Call]> = [];
  for (const title of ["Lock", "Campaign"]) {
    const nameOf = (way: number): string => btoa(`held ${title} ${way}`);
    await Promise.all([0, 1].map((way) => servers.ask(at, "lock/lock", { name: nameOf(way), lease: 2 })));
    const rpc = present(
      RPCS.find(({ method }) => method.name === title),
      "it is declared",
    );
    calls.push(
      ...ways(title, rpc, (way) => ({ name: nameOf(way), lease: 1 })).map(([way, begin]) => [`${way}, open before`, begin()] as const),
    );
  }
  const held = () => servers.ask<{ count: string }>(at, "kv/range", { key: btoa("held"), range_end: btoa("hele") });
  await until("the locks to wait", async () => Number((await held()).count) === 2 * calls.length || null);
  return calls;
}

/** The calls begin `callMs` after two of three servers have frozen, and those go on after `outageMs`. */
async function fatesOf(servers: Servers, callMs: number, outageMs: number): Promise<Map<string, string>> {
  const at = ((await servers.leader()) + 1) % 3;
  const others = servers.cluster.others(at).map(({ index }) => index);
  await servers.ask(at, "lease/grant", { ID: 1, TTL: 600 });
  await servers.ask(at, "election/campaign", { name, lease: 1 });
  const session = await openSession(servers.endpoint(at));
  const ways = waysOf(servers, at, session);
  const begins = RPCS.filter(({ method }) => servers.token === "" || method.name !== "AuthDisable").flatMap((rpc) =>
    [rpc.method.name, ...Object.keys(REQUESTS).filter((title) => title.startsWith(`${rpc.method.name},`))].flatMap((title) =>
      ways(title, rpc, () => REQUESTS[title] ?? {}),
    ),
  );
  const waiting = await waitingCalls(servers, at, ways);
  const open = begins.filter(([title]) => LASTING.test(title)).map(([title, begin]) => [`${title}, open before`, begin()] as const);
  const silent = () => open.flatMap(([title, call]) => (call.pieces > 0 ? [] : `${title} on ${servers.kind}`));
  await until("the streams to open", () => deepEqual(silent(), []));
  others.forEach(servers.pause, servers);
  await pause(callMs);
  const calls = [...open, ...waiting, ...begins.map(([title, begin]) => [title, begin()] as const)];
  await pause(outageMs - callMs);
  const endedEarly = calls.map(([, call]) => call.ending !== undefined);
  others.forEach(servers.resume, servers);
  await until("the held locks to be free", () => servers.ask(at, "lease/revoke", { ID: 2 }).catch(unlessGone));
  // etcd never answers a change of members that meets another.
  const unanswered = () => calls.filter(([, call]) => call.ending === undefined && call.pieces === 0);
  await until("an answer to each call", () => unanswered().every(([title]) => servers.kind === "etcd" && /^Member/.test(title)) || null);
  for (const [, call] of unanswered()) {
    call.ending = "timed out";
  }
  const before = calls.map(([, call]) => call.pieces);
  await until("each stream to go on or end", async () => {
    await servers.ask(at, "kv/put", { key });
    await servers.ask(at, "election/proclaim", { leader: LEADER });
    for (const [, call] of calls) {
      call.send();
    }
    await pause(300);
    return calls.every(([, call], index) => call.ending ?? call.pieces > Number(before[index])) || null;
  });
  session.destroy();
  const hasFailed = (title: string, { ending }: Call) => (LASTING.test(title) ? ending !== undefined : OF_OUTAGE.test(`${ending}`));
  const fates = new Map(
    calls.map(([title, call], index) => [title, hasFailed(title, call) ? `fails: ${call.ending}` : FATES[endedEarly[index] ? 2 : 1]]),
  );
  for (const [, call] of calls) {
    call.close();
  }
  return fates;
}

/** An attempt that timed out may have revoked the lease. */
function unlessGone(error: unknown): void {
  match(String(error), /lease not found/);
}

async function run(kind: Kind, callMs: number, outageMs: number, hasUsers = false): Promise<Map<string, string>> {
  let fates = new Map<string, string>();
  await withServers(kind, { ...CHEAP_LOGINS, size: 3, byEtcdFlags: true }, async (servers) => {
    await (hasUsers && servers.enableUsers());
    fates = await fatesOf(servers, callMs, outageMs);
  });
  return fates;
}

test("open streams outlast a lost quorum, and a serializable transaction is served during it", async () => {
  const fates = [...(await run("Synod", 2500, 5000))];
  const of = (titles: RegExp) => fates.filter(([title]) => titles.test(title)).map(([, fate]) => fate);
  deepEqual(of(/open before/), Array(12).fill(FATES[1]));
  deepEqual(of(/serializable/), Array(4).fill(FATES[2]));
});

for (const [callMs, outageMs, hasUsers] of [
  [0, 5000, false],
  [2500, 5000, false],
  [2500, 12_000, false],
  [9000, 12_000, false],
  [2500, 5000, true],
  [2500, 12_000, true],
  [9000, 12_000, true],
] as const) {
  test(`calls ${hasUsers ? "with a password " : ""}after ${callMs} of ${outageMs} ms without a quorum fare no worse than on etcd`, {
    skip: ONLY_IN_FULL || lacks("etcd"),
  }, async () => {
    const [ours, theirs] = await Promise.all([run("Synod", callMs, outageMs, hasUsers), run("etcd", callMs, outageMs, hasUsers)]);
    deepEqual(
      [...ours].filter(([title, fate]) => /open before/.test(title) && fate !== FATES[1]),
      [],
    );
    const rank = (fate = "") => FATES.findIndex((one) => fate.startsWith(one));
    const isConfirmed = (title: string) => CONFIRMED.test(title) || (hasUsers && CONFIRMED_FOR_ROOT.test(title));
    const isRefused = (title: string) => REFUSED.test(title) || (hasUsers && REFUSED_FOR_ROOT.test(title));
    const worse = [...ours].filter(
      ([title, fate]) => rank(fate) < Math.min(rank(theirs.get(title)), isConfirmed(title) ? 1 : 2) && !isRefused(title),
    );
    deepEqual(
      worse.map(([title, fate]) => `${title} ${fate}; on etcd it ${theirs.get(title)}`),
      [],
    );
  });
}
