/** What one caller has under way before an event, over each of its transports, and what becomes of all that afterwards. */
import type { DescMethod } from "@bufbuild/protobuf";
import { Election } from "../../../src/api/gen/etcd/election_pb.ts";
import { Lock } from "../../../src/api/gen/etcd/lock_pb.ts";
import { KV, Lease, Watch } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { GRPC_STATUS } from "../../../src/grpc/terms/status.ts";
import { until, within } from "../../support/wait.ts";
import { bytes, under } from "./people.ts";
import { type Fields, type First, LOST, type OpenCall, type Transport, type Visitor } from "./visitor.ts";

/** `resumes`: the call ended with UNAVAILABLE. `refused`: with any other refusal for lack of a proof or a right. */
export type Outcome = "works" | "refused" | "resumes" | "lost";
/**
 * - `connection`: a call on a new connection
 * - `call`: a call on a connection from before the event
 * - `request`: a renewal or a first request on a stream from before it
 * - `wait`: a watcher, an observer or a waiting lock from before it, or a new watcher on a stream from before it
 */
export type Kind = "connection" | "call" | "request" | "wait";
/** `outcome` is called after the event. */
export type Probe = { readonly kind: Kind; readonly name: string; readonly outcome: () => Promise<string> };

/** `connect` gives the caller on a new connection. `root` outlives every event. All keys begin with `prefix`. */
export type Setting = {
  readonly connect: () => Visitor;
  readonly transports: readonly Transport[];
  readonly root: Visitor;
  readonly prefix: string;
};

const REFUSAL = /etcdserver: (user name is empty|invalid auth token|revision of auth store is old|permission denied)$|^Your certificate /;
/** What gRPC calls hear just before their connection is closed. */
const GOODBYE = /^the server no longer (accepts the secret|trusts the certificate) of this connection/;
const ROUTES = new Map<DescMethod, string>([
  [KV.method.put, "/v3/kv/put"],
  [Watch.method.watch, "/v3/watch"],
  [Lease.method.leaseKeepAlive, "/v3/lease/keepalive"],
  [Lock.method.lock, "/v3/lock/lock"],
  [Election.method.observe, "/v3/election/observe"],
]);

const watcherOf = (prefix: string): Fields => ({ requestUnion: { case: "createRequest", value: under(prefix) } });
const open = (visitor: Visitor, transport: Transport, method: DescMethod, request?: Fields): OpenCall =>
  visitor.open(transport, method, request, ROUTES.get(method) ?? "");

/** An Outcome, or the text of an answer that is none. */
function outcomeOf(answer: First): string {
  const { cancelReason = "" } = (answer.response ?? {}) as { readonly cancelReason?: string };
  const text = cancelReason || answer.text;
  if (REFUSAL.test(text)) {
    return answer.code === GRPC_STATUS.UNAVAILABLE ? "resumes" : "refused";
  }
  if (answer === LOST || GOODBYE.test(text)) {
    return "lost";
  }
  return text === "" && answer.response !== undefined ? "works" : `${answer.code} ${text}`;
}

/** The outcome of answer number `index`, after which the call is closed. */
async function last(call: OpenCall, index: number): Promise<string> {
  const answer = await until("an answer", () => call.heard[index] ?? null);
  call.close();
  return outcomeOf(answer);
}

async function begun(call: OpenCall): Promise<OpenCall> {
  const outcome = outcomeOf(await until("the first answer", () => call.heard[0] ?? null));
  if (outcome !== "works") {
    throw new Error(`a call before the event: ${outcome}`);
  }
  return call;
}

/** These need nothing from before the event, so they serve after a restart too. */
export function newConnections({ connect, transports, prefix }: Omit<Setting, "root">): readonly Probe[] {
  const calls = [
    [KV.method.put, { key: bytes(`${prefix}new`) }],
    [Watch.method.watch, watcherOf(prefix)],
  ] as const;
  return transports.flatMap((transport) =>
    calls.slice(transport === "WebSocket" ? 1 : 0).map(([method, request]) => ({
      kind: "connection" as const,
      name: `${method.name} by ${transport}`,
      outcome: () => last(open(connect(), transport, method, request), 0),
    })),
  );
}

/** Resolves when all calls are under way. */
export async function underWay(setting: Setting): Promise<readonly Probe[]> {
  const visitor = setting.connect();
  const probes = setting.transports.flatMap((transport) =>
    STARTERS.filter(([, , by]) => by.includes(transport)).map(async ([kind, name, , start], i) => {
      const outcome = await start({ visitor, transport, root: setting.root, name: `${setting.prefix}${transport}/${i}` });
      return { kind, name: `${name} by ${transport}`, outcome };
    }),
  );
  return await within("the calls to begin", Promise.all(probes));
}

type Start = { readonly visitor: Visitor; readonly transport: Transport; readonly root: Visitor; readonly name: string };
type Starter = readonly [Kind, string, readonly Transport[], (start: Start) => Promise<Probe["outcome"]>];

const STARTERS: readonly Starter[] = [
  ["call", "Put", ["gRPC"], put],
  ["wait", "a new watcher", ["gRPC", "WebSocket"], newWatcher],
  ["request", "a renewal", ["gRPC", "WebSocket"], renewal],
  ["request", "a late RangeStream", ["gRPC"], lateRange],
  ["wait", "a watcher", ["gRPC", "JSON", "WebSocket"], watcher],
  ["wait", "an observer", ["gRPC", "JSON", "WebSocket"], observer],
  ["wait", "a lock", ["gRPC", "JSON"], lock],
];

async function put({ visitor, transport, name }: Start): Promise<Probe["outcome"]> {
  const call = (): OpenCall => open(visitor, transport, KV.method.put, { key: bytes(name) });
  await begun(call());
  return () => last(call(), 0);
}

async function newWatcher({ visitor, transport, name }: Start): Promise<Probe["outcome"]> {
  const call = await begun(open(visitor, transport, Watch.method.watch, watcherOf(name)));
  // Without a watcher on the stream, the next answer can only be about the new one.
  call.send({ requestUnion: { case: "cancelRequest", value: { watchId: 0n } } });
  await until("the first watcher to end", () => call.heard[1] ?? null);
  return () => {
    call.send(watcherOf(name));
    return last(call, 2);
  };
}

async function renewal({ visitor, transport, root, name }: Start): Promise<Probe["outcome"]> {
  const { ID } = await root.call(Lease.method.leaseGrant, { TTL: 600n });
  await root.call(KV.method.put, { key: bytes(name), lease: ID });
  const call = await begun(open(visitor, transport, Lease.method.leaseKeepAlive, { ID }));
  return () => {
    call.send({ ID });
    return last(call, 1);
  };
}

async function lateRange({ visitor, transport, name }: Start): Promise<Probe["outcome"]> {
  const call = open(visitor, transport, KV.method.rangeStream);
  await begun(open(visitor, transport, KV.method.put, { key: bytes(name) })); // it follows the stream's headers on their connection
  return () => {
    call.send({ key: bytes(name) });
    return last(call, 0);
  };
}

async function watcher({ visitor, transport, root, name }: Start): Promise<Probe["outcome"]> {
  const call = await begun(open(visitor, transport, Watch.method.watch, watcherOf(name)));
  return () => root.call(KV.method.put, { key: bytes(name) }).then(() => last(call, 1));
}

async function observer({ visitor, transport, root, name }: Start): Promise<Probe["outcome"]> {
  const proclaim = () => root.call(KV.method.put, { key: bytes(`${name}/leader`) });
  await proclaim();
  const call = await begun(open(visitor, transport, Election.method.observe, { name: bytes(name) }));
  return () => proclaim().then(() => last(call, 1));
}

async function lock({ visitor, transport, root, name }: Start): Promise<Probe["outcome"]> {
  const request = { name: bytes(name) };
  const { key } = await root.call(Lock.method.lock, request);
  const call = open(visitor, transport, Lock.method.lock, request);
  const isQueued = async (): Promise<boolean> => (await root.call(KV.method.range, under(`${name}/`))).count === 2n;
  await until("the lock to wait", async () => call.heard.length > 0 || (await isQueued()) || null);
  if (call.heard.length > 0) {
    throw new Error(`a lock before the event: ${call.heard[0]?.text}`);
  }
  return () => root.call(Lock.method.unlock, { key }).then(() => last(call, 0));
}
