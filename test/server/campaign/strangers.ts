/**
 * Clients of etcd's API that know nothing of Synod: grpc-js with one connection to each server, and plain HTTP. They write amid bursts of
 * large reads, and keep each answer for answers.ts. They must never repeat a write.
 */
import assert from "node:assert/strict";
import { Agent } from "node:http";
import { type DescMethodUnary, fromJson, type JsonObject, toBinary } from "@bufbuild/protobuf";
import { KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { ApiClient } from "../../support/api-client.ts";
import { RawChannel } from "../../support/grpc-call.ts";
import { askHttp } from "../../support/http-ask.ts";
import { pause, within } from "../../support/wait.ts";
import { type Answer, conclusionOf, liesAmong } from "./answers.ts";

/** A read is large by its share in a burst, because the servers take snapshots all the time and some disks are small. */
const BALLAST = { key: btoa("ballast"), value: btoa("b".repeat(1_000_000)) };
const READ = { key: BALLAST.key };
/** The rounds of a burst. By gRPC it asks for about 100 MB at once, more than a server holds for one connection. */
const GRPC_ROUNDS = 10;
const HTTP_ROUNDS = 1;
const READS_A_ROUND = 9;
const REST_MS = 2000;
const TIMEOUT_MS = 5000;
const PREFIX = "stranger/";
const PREFIX_END = "stranger0";
const LIES_SHOWN = 5;

type Call = "range" | "put" | "txn";
type Ask = (call: Call, request: JsonObject) => Promise<Answer>;

/** They begin at once. */
export class Strangers {
  private readonly endpoints: readonly string[];
  private readonly token: string;
  private readonly agent = new Agent({ keepAlive: true });
  private readonly answers = new Map<string, Answer>();
  private readonly work: Promise<void>;
  private writes = 0;
  private reads = 0;
  private stopping = false;

  constructor(endpoints: readonly string[], token = "") {
    this.endpoints = endpoints;
    this.token = token;
    this.work = this.visit();
  }

  /** The writes by what their clients concluded, and the large reads that were answered. */
  get counts(): Readonly<Record<string, number>> {
    const conclusions = [...this.answers.values()].map(conclusionOf);
    const count = (wanted: string): number => conclusions.filter((conclusion) => conclusion === wanted).length;
    return { acknowledged: count("acknowledged"), unknown: count("unknown"), refused: count("refused"), "large reads": this.reads };
  }

  async stop(): Promise<void> {
    this.stopping = true;
    await this.work;
  }

  /** Holds the answers against the keys that the server at `endpoint` has; returns what was wrong. */
  async compare(endpoint: string): Promise<readonly string[]> {
    const client = new ApiClient(endpoint, this.token);
    const all = { key: Buffer.from(PREFIX), rangeEnd: Buffer.from(PREFIX_END), keysOnly: true };
    const { kvs } = await client.call(KV.method.range, all).finally(() => client.close());
    const lies = liesAmong(this.answers, new Set(kvs.map(({ key }) => Buffer.from(key).toString())));
    return lies.length === 0 ? [] : [`${lies.length} answers lied about a write: ${lies.slice(0, LIES_SHOWN).join("; ")}`];
  }

  /** One burst after another, at each server in turn. */
  private async visit(): Promise<void> {
    let hasBallast = false;
    for (let turn = 0; !this.stopping; turn++) {
      const endpoint = this.endpoints[turn % this.endpoints.length];
      assert.ok(endpoint !== undefined);
      const channel = new RawChannel(endpoint);
      channel.token = this.token;
      const byGrpc: Ask = (call, request) => askByGrpc(channel, KV.method[call], request);
      const byHttp: Ask = (call, request) => this.askByHttp(endpoint, call, request);
      hasBallast ||= conclusionOf(await byGrpc("put", BALLAST)) === "acknowledged";
      if (hasBallast) {
        await Promise.all([...this.burst(byGrpc, GRPC_ROUNDS), ...this.burst(byHttp, HTTP_ROUNDS)]);
      }
      channel.close();
      await pause(REST_MS);
    }
    this.agent.destroy();
  }

  /** Each round has reads, a write with a small answer, and one with a large answer. */
  private *burst(ask: Ask, rounds: number): Generator<Promise<void>> {
    for (let round = 0; round < rounds; round++) {
      for (let read = 0; read < READS_A_ROUND; read++) {
        yield this.read(ask);
      }
      yield this.write((put) => ask("put", put));
      yield this.write((put) => ask("txn", { success: [{ requestPut: put }, { requestRange: READ }] }));
    }
  }

  private async read(ask: Ask): Promise<void> {
    const answer = await ask("range", READ);
    this.reads += conclusionOf(answer) === "acknowledged" ? 1 : 0;
  }

  private async write(send: (put: JsonObject) => Promise<Answer>): Promise<void> {
    const key = `${PREFIX}${this.writes++}`;
    this.answers.set(key, await send({ key: btoa(key) }));
  }

  private askByHttp(endpoint: string, call: Call, request: JsonObject): Promise<Answer> {
    const headers = this.token === "" ? {} : { authorization: this.token };
    const asked = askHttp(endpoint, `/v3/kv/${call}`, JSON.stringify(request), { agent: this.agent, headers });
    return within("an answer", asked, TIMEOUT_MS).then(
      ({ status, text, headers }) => ({
        kind: "http",
        status,
        text: status === 200 ? "" : text,
        outcome: headers["synod-outcome"]?.toString(),
      }),
      (error: Error) => ({ kind: "none", text: error.message }),
    );
  }
}

async function askByGrpc(channel: RawChannel, { name, input }: DescMethodUnary, request: JsonObject): Promise<Answer> {
  const { code, details, outcome } = await channel.call(`/${KV.typeName}/${name}`, toBinary(input, fromJson(input, request)), TIMEOUT_MS);
  return { kind: "grpc", code, text: details, outcome };
}
