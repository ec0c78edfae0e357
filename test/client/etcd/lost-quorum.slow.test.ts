/** Every call and stream of etcd's API goes through a loss of quorum, by gRPC and by JSON. Synod must serve what etcd serves. */
import { deepEqual } from "node:assert/strict";
import type { ClientHttp2Session } from "node:http2";
import type { Readable } from "node:stream";
import { test } from "node:test";
import { fromJson, type JsonObject, toBinary } from "@bufbuild/protobuf";
import type { Rpc } from "../../../src/api/rpc/rpc.js";
import { declaredCalls } from "../../../src/api/testing/table.js";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.js";
import { grpcMessage } from "../../support/byte-stream.js";
import { openHttp } from "../../support/http-ask.js";
import { openCall, openSession } from "../../support/http2-call.js";
import { CHEAP_LOGINS, type Kind, lacks, type Servers, withServers } from "../../support/stores.js";
import { pause, until } from "../../support/wait.js";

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
  MemberUpdate: { ID: 1, peerURLs: ["http://127.0.0.1:1"] },
};
const LASTING = /^(Watch|Observe) |^LeaseKeepAlive by gRPC/;
const OF_OUTAGE = /timed out|no leader|leader changed|deadline|unhealthy|not enough|status (4|8|14)\b/;
/** Synod tries a quorum for this before it answers from its own state. */
const CONFIRMED = /^LeaseLeases /;
/** Both stores refuse these requests. etcd does so at once, or after a wait without any limit. */
const REFUSED = /^(MoveLeader|Member(Update|Remove)) /;
/** From the worst to the best. */
const FATES = ["fails", "is served afterwards", "is served meanwhile"] as const;

const RPCS = (await declaredCalls()).client.filter(({ path }) => /^\/(etcdserverpb|v3)/.test(path));

/** One call. `ending` is its status and text. */
class Call {
  pieces = 0;
  ending: string | undefined;
  send = (): void => {};

  byGrpc(session: ClientHttp2Session, { method, path }: Rpc, request: JsonObject): this {
    const stream = openCall(session, path);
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
    const end = (text: string): void => {
      this.ending = `status ${/"code": ?(\d+)/.exec(text)?.[1] ?? 0} ${/"message": ?"([^"]*)/.exec(text)?.[1]}`;
    };
    const answer = openHttp(endpoint, route, JSON.stringify(request)).then((body) => this.count(body).toArray());
    void answer.then(String, () => '"code":14').then(end);
    return this;
  }

  private count(stream: Readable): Readable {
    return stream.on("data", () => this.pieces++);
  }
}

/** The calls begin `callMs` after two of three servers have frozen, and those go on after `outageMs`. */
async function fatesOf(servers: Servers, callMs: number, outageMs: number): Promise<Map<string, string>> {
  const at = ((await servers.leader()) + 1) % 3;
  const others = servers.cluster.others(at).map(({ index }) => index);
  await servers.ask(at, "lease/grant", { ID: 1, TTL: 600 });
  await servers.ask(at, "election/campaign", { name, lease: 1 });
  const session = await openSession(servers.endpoint(at));
  const begins = RPCS.flatMap((rpc) =>
    [rpc.method.name, ...Object.keys(REQUESTS).filter((title) => title.startsWith(`${rpc.method.name},`))].flatMap((title) => {
      const request = REQUESTS[title] ?? {};
      const byJson = (route: string) => [`${title} by JSON`, () => new Call().byJson(servers.endpoint(at), route, request)] as const;
      return [[`${title} by gRPC`, () => new Call().byGrpc(session, rpc, request)] as const, ...rpc.routes.slice(0, 1).map(byJson)];
    }),
  );
  const open = begins.filter(([title]) => LASTING.test(title)).map(([title, begin]) => [`${title}, open before`, begin()] as const);
  await until("the streams to open", () => open.every(([, call]) => call.pieces > 0) || null);
  others.forEach(servers.pause, servers);
  await pause(callMs);
  const calls = [...open, ...begins.map(([title, begin]) => [title, begin()] as const)];
  await pause(outageMs - callMs);
  const endedEarly = calls.map(([, call]) => call.ending !== undefined);
  others.forEach(servers.resume, servers);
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
  return new Map(
    calls.map(([title, call], index) => [title, hasFailed(title, call) ? `fails: ${call.ending}` : FATES[endedEarly[index] ? 2 : 1]]),
  );
}

async function run(kind: Kind, callMs: number, outageMs: number): Promise<Map<string, string>> {
  let fates = new Map<string, string>();
  await withServers(kind, { ...CHEAP_LOGINS, size: 3, byEtcdFlags: true }, async (servers) => {
    fates = await fatesOf(servers, callMs, outageMs);
  });
  return fates;
}

test("open streams outlast a lost quorum, and a serializable transaction is served during it", async () => {
  const fates = [...(await run("Synod", 2500, 5000))];
  const of = (titles: RegExp) => fates.filter(([title]) => titles.test(title)).map(([, fate]) => fate);
  deepEqual(of(/open before/), Array(5).fill(FATES[1]));
  deepEqual(of(/serializable/), Array(4).fill(FATES[2]));
});

for (const [callMs, outageMs] of [
  [0, 5000],
  [2500, 5000],
  [2500, 12_000],
  [9000, 12_000],
] as const) {
  test(`calls after ${callMs} of ${outageMs} ms without a quorum fare no worse than on etcd`, {
    skip: ONLY_IN_FULL || lacks("etcd"),
  }, async () => {
    const [ours, theirs] = await Promise.all([run("Synod", callMs, outageMs), run("etcd", callMs, outageMs)]);
    const rank = (fate = "") => FATES.findIndex((one) => fate.startsWith(one));
    const worse = [...ours].filter(
      ([title, fate]) => rank(fate) < Math.min(rank(theirs.get(title)), CONFIRMED.test(title) ? 1 : 2) && !REFUSED.test(title),
    );
    deepEqual(
      worse.map(([title, fate]) => `${title} ${fate}; on etcd it ${theirs.get(title)}`),
      [],
    );
  });
}
