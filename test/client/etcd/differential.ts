/**
 * The same random requests to Synod and to a real etcd, one after another: every answer must be the same, but for ids, terms and the seconds that a
 * lease has left. Streams are compared message by message. Throws at the first difference, with the request and both answers, since later
 * ones may follow from it.
 */
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { create, type JsonObject, type JsonValue, type MessageInitShape } from "@bufbuild/protobuf";
import {
  KV,
  Maintenance,
  WatchCreateRequest_FilterType,
  type WatchCreateRequestSchema,
  type WatchResponse,
} from "../../../src/api/gen/etcd/rpc_pb.ts";
import { nextChance, seedPrng } from "../../../src/base/prng.ts";
import { ApiClient, type WatchStream } from "../../support/api-client.ts";
import { isRecent } from "../../support/etcd.ts";
import { until } from "../../support/wait.ts";
import { RandomRequests, type Request, type Revisions } from "./random-requests.ts";

export type DifferentialOptions = {
  /** Synod's, then etcd's. Both stores are new. */
  readonly endpoints: readonly [string, string];
  readonly seed: number;
  readonly operations: number;
};

/** The share of requests that open a watcher. */
const WATCH_SHARE = 0.01;
/** A watcher sees about so many requests. */
const UNWATCH_SHARE = 0.1;
/** More than a watcher may start in the future. */
const FAREWELL_WRITES = 4;

type Watcher = { readonly request: MessageInitShape<typeof WatchCreateRequestSchema>; readonly streams: readonly WatchStream[] };

/** How often each kind of request was asked, by method, and how often it was refused. */
export type Tally = Map<string, { asked: number; refused: number }>;

export async function compareWithEtcd({ endpoints, seed, operations }: DifferentialOptions): Promise<Tally> {
  const prng = seedPrng(seed);
  const contest = new Contest(endpoints, new RandomRequests(prng));
  try {
    await contest.begin();
    for (let i = 0; i < operations; i++) {
      await contest.step(nextChance(prng, WATCH_SHARE), nextChance(prng, UNWATCH_SHARE)).catch((error: unknown) => {
        throw new Error(`seed ${seed}, request ${i}: ${(error as Error).message}`, { cause: error });
      });
    }
    await contest.unwatch();
    return contest.tally;
  } finally {
    contest.close();
  }
}

class Contest {
  readonly tally: Tally = new Map();
  private readonly clients: readonly ApiClient[];
  private readonly requests: RandomRequests;
  private revisions: Revisions = { revision: 1, compacted: 0 };
  private watcher: Watcher | undefined;
  /** Whether etcd is 3.7 or newer. */
  private isRecent = false;

  constructor(endpoints: readonly string[], requests: RandomRequests) {
    this.clients = endpoints.map((endpoint) => new ApiClient(endpoint));
    this.requests = requests;
  }

  async begin(): Promise<void> {
    this.isRecent = await areRecent(this.clients);
  }

  async step(opensWatcher: boolean, closesWatcher: boolean): Promise<void> {
    if (this.watcher === undefined && opensWatcher) {
      return await this.watch();
    }
    if (this.watcher !== undefined && closesWatcher) {
      return await this.unwatch();
    }
    const next = this.requests.next(this.revisions);
    // A compaction may overtake a watcher that etcd has not brought up to date yet.
    if (this.watcher === undefined || next.method.name !== KV.method.compact.name) {
      await this.ask(next);
    }
    if (this.isRecent && next.method.name === KV.method.range.name) {
      await this.streamRange(next.request);
    }
  }

  /** Opens the same watcher on both; it listens to what follows. */
  private async watch(): Promise<void> {
    const request = this.requests.watch(this.revisions);
    const streams = this.clients.map((client) => client.watch());
    for (const stream of streams) {
      stream.send({ requestUnion: { case: "createRequest", value: request } });
    }
    const [ours, theirs] = await Promise.all(streams.map((stream) => stream.until("a watcher to be created", ({ created }) => created)));
    const facts = (response: WatchResponse | undefined) => ({
      canceled: response?.canceled,
      reason: response?.cancelReason,
      id: response?.watchId,
      revision: response?.header?.revision,
    });
    compare("Watch", request, [facts(ours), facts(theirs)]);
    this.watcher = { request, streams };
    if (ours?.canceled === true) {
      this.closeWatcher();
    } else if (request.startRevision !== 0n && (request.startRevision ?? 0n) <= this.revisions.revision) {
      await Promise.all(streams.map(caughtUp));
    }
  }

  /** Writes until both watchers must have seen something, and compares all that they saw. */
  async unwatch(): Promise<void> {
    const { watcher } = this;
    if (watcher === undefined) {
      return;
    }
    const { request, streams } = watcher;
    const key = request.key?.length === 0 ? Uint8Array.of(0) : request.key;
    const seesPuts = request.filters?.includes(WatchCreateRequest_FilterType.NOPUT) !== true;
    for (let i = 0; i < FAREWELL_WRITES; i++) {
      await this.ask({ method: KV.method.put, request: { key } });
      await this.ask({ method: KV.method.deleteRange, request: { key } });
    }
    const last = BigInt(this.revisions.revision - (seesPuts ? 1 : 0));
    const isOver = ({ canceled, events }: WatchResponse): boolean => canceled || events.some(({ kv }) => (kv?.modRevision ?? 0n) >= last);
    await Promise.all(streams.map((stream) => stream.until("the last event of a watcher", isOver)));
    compare(
      "Watch",
      request,
      streams.map(({ responses }) => seenBy(responses, last)),
    );
    this.closeWatcher();
  }

  private closeWatcher(): void {
    for (const stream of this.watcher?.streams ?? []) {
      stream.close();
    }
    this.watcher = undefined;
  }

  close(): void {
    this.closeWatcher();
    for (const client of this.clients) {
      client.close();
    }
  }

  private async streamRange(request: Request["request"]): Promise<void> {
    const answers = await Promise.all(this.clients.map((client) => streamedRange(client, request)));
    this.count(KV.method.rangeStream.name, answers[0]?.at(-1));
    compare(KV.method.rangeStream.name, request, answers);
  }

  private count(name: string, answer: object = {}): void {
    const { asked = 0, refused = 0 } = this.tally.get(name) ?? {};
    this.tally.set(name, { asked: asked + 1, refused: refused + ("code" in answer ? 1 : 0) });
  }

  private async ask({ method, request }: Request): Promise<void> {
    const answers = (await Promise.all(this.clients.map((client) => client.ask(method, request)))).map((answer) =>
      comparable(this.isRecent ? withoutLeasesOfKeys(request, answer) : answer),
    );
    const [ours] = answers as [JsonObject, JsonObject];
    this.count(method.name, ours);
    if (!(this.isRecent && nameOtherFaults(method.name, answers))) {
      compare(method.name, create(method.input, request), answers);
    }
    const revision = Number((ours["header"] as JsonObject | undefined)?.["revision"] ?? 0);
    const isCompaction = method.name === KV.method.compact.name && !("code" in ours);
    this.revisions = {
      revision: Math.max(this.revisions.revision, revision),
      compacted: isCompaction ? Number((request as { revision: bigint }).revision) : this.revisions.compacted,
    };
  }
}

/** Whether all stores report version 3.7 or a newer one. */
export async function areRecent(clients: readonly ApiClient[]): Promise<boolean> {
  const statuses = await Promise.all(clients.map((client) => client.call(Maintenance.method.status, {})));
  return statuses.every(({ version }) => isRecent(version));
}

/** Throws unless both answers are equal. */
export function compare(name: string, request: unknown, answers: readonly unknown[]): void {
  const [ours, theirs] = answers;
  if (!isDeepStrictEqual(ours, theirs)) {
    assert.fail(`${name} ${show(request)}\n  Synod: ${show(ours)}\n  etcd:  ${show(theirs)}`);
  }
}

/** Byte strings as text, since the keys here nearly are, and without the fields that have their default. */
function show(value: unknown): string {
  return JSON.stringify(value, (name, part: unknown) => {
    const plain = part instanceof Uint8Array ? Buffer.from(part).toString("latin1") : typeof part === "bigint" ? `${part}` : part;
    const isDefault = plain === "" || plain === "0" || plain === 0 || plain === false || (Array.isArray(plain) && plain.length === 0);
    return name === "$typeName" || isDefault ? undefined : plain;
  });
}

/** An answer without what must differ: ids, the term, time, and the order of a lease's keys and of leases. */
export function comparable(answer: JsonValue): JsonValue {
  const { header, TTL, grantedTTL, leases, keys, ...rest } = answer as JsonObject;
  const revision = (header as JsonObject | undefined)?.["revision"];
  return {
    ...rest,
    ...(Array.isArray(leases) ? { leases: leases.map((lease) => JSON.stringify(lease)).sort() } : {}),
    ...(Array.isArray(keys) ? { keys: [...keys].sort() } : {}),
    ...(header === undefined ? {} : { header: revision === undefined ? {} : { revision } }),
    ...(grantedTTL === undefined ? (TTL === undefined ? {} : { TTL }) : { grantedTTL }),
  };
}

/** A transaction may have a put and a read that would each fail it. Synod names the put's fault, as etcd 3.5 does; 3.7 names the first. */
export function nameOtherFaults(method: string, answers: readonly JsonValue[]): boolean {
  const [ours, theirs] = answers.map((answer) => String((answer as JsonObject)["message"]));
  return method === KV.method.txn.name && /(lease|key) not found$/.test(ours ?? "") && /: required revision /.test(theirs ?? "");
}

/** Since 3.7, etcd leaves out the lease of a pair when only keys are asked for. Synod tells it, as earlier releases of both do. */
export function withoutLeasesOfKeys(request: Request["request"], answer: JsonValue): JsonValue {
  const { kvs, responses, succeeded } = answer as JsonObject;
  if (request["keysOnly"] === true) {
    for (const pair of (kvs ?? []) as JsonObject[]) {
      delete pair["lease"];
    }
  }
  const operations = request[succeeded === true ? "success" : "failure"] as { request: { value: Request["request"] } }[];
  for (const [index, response] of ((responses ?? []) as JsonObject[]).entries()) {
    withoutLeasesOfKeys(operations[index]?.request.value ?? {}, Object.values(response)[0] ?? {});
  }
  return answer;
}

/** The messages of a RangeStream without what must differ, and then its failure if it has one. */
export async function streamedRange(client: ApiClient, request: Request["request"]): Promise<readonly object[]> {
  const { messages, end } = await client.read(KV.method.rangeStream, request);
  const parts = messages.map(({ rangeResponse: part }) => ({
    ...part,
    header: part?.header?.revision,
    kvs: part?.kvs.map((pair) => (request["keysOnly"] === true ? { ...pair, lease: 0n } : pair)),
  }));
  return end.status === 0 ? parts : [...parts, { code: end.status, message: end.statusMessage }];
}

/** Waits until a watcher has its past, so that no later write can share a message with it. etcd ignores the question until then. */
export async function caughtUp(stream: WatchStream): Promise<void> {
  await until("a watcher to catch up", () => {
    stream.send({ requestUnion: { case: "progressRequest", value: {} } });
    return stream.responses.some((response) => response.canceled || isProgress(response)) || null;
  });
}

const isProgress = ({ watchId, created }: WatchResponse): boolean => watchId === -1n && !created;

/** The messages that a watcher got up to revision `last`, but for the answers to `caughtUp`. */
export function seenBy(responses: readonly WatchResponse[], last: bigint): readonly object[] {
  return responses
    .filter((response) => !isProgress(response) && (response.events[0]?.kv?.modRevision ?? 0n) <= last)
    .map((response) => ({ ...response, header: response.header?.revision }));
}
