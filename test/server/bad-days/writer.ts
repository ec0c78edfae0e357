/** The client of a bad day. It names all servers, sends at a fixed pace without waiting for answers, and notes how each call ended. */
import assert from "node:assert/strict";
import { KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { ApiCalls } from "../../support/api-client.ts";
import { BalancingClient } from "../../support/balancing-client.ts";
import { pause } from "../../support/wait.ts";

const SEND_EVERY_MS = 100;
const DEADLINE_MS = 10_000;
const PREFIX = "bad-day/";
const PREFIX_END = "bad-day0";

/** Times are those of `performance.now`. `answeredAt` is absent until the call has succeeded. */
export type Call = { readonly sentAt: number; answeredAt?: number };

type Burst = { readonly count: number; readonly valueBytes: number; readonly everyMs?: number };

export class Writer {
  readonly calls: Call[] = [];
  /** The keys whose puts were acknowledged. Each key is put once. */
  readonly acknowledged: string[] = [];
  readonly client: BalancingClient;
  private readonly endpoints: readonly string[];
  private readonly timer: NodeJS.Timeout;
  private readonly open = new Set<Promise<void>>();
  private keys = 0;
  private writes = true;
  private isHeld = false;

  constructor(endpoints: readonly string[]) {
    this.client = new BalancingClient(endpoints);
    this.endpoints = endpoints;
    this.timer = setInterval(() => this.isHeld || this.count(this.writes ? this.put(256) : this.get()), SEND_EVERY_MS);
  }

  /** From now on it sends linearizable reads in place of puts. */
  readOnly(): void {
    this.writes = false;
  }

  /** Puts `count` large values, one after the other. */
  async putLarge(count: number, valueBytes: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      assert.ok(await this.put(valueBytes), "a large value is stored");
    }
  }

  /** Runs `work` while no call is open. */
  async holdDuring(work: () => Promise<void>): Promise<void> {
    this.isHeld = true;
    await Promise.all(this.open);
    await work();
    await pause(SEND_EVERY_MS);
    this.isHeld = false;
  }

  /** Sends no more, and waits for the open calls. */
  async stop(): Promise<void> {
    clearInterval(this.timer);
    await Promise.all(this.open);
  }

  /** The keys that a linearizable read finds at every server that answers; null if none does. */
  async readKeys(): Promise<ReadonlySet<string> | null> {
    const all = { key: Buffer.from(PREFIX), rangeEnd: Buffer.from(PREFIX_END), keysOnly: true };
    const api = new ApiCalls(this.endpoints);
    const answers = await Promise.all(this.endpoints.map((_, index) => api.call(index, KV.method.range, all, DEADLINE_MS)));
    api.close();
    const found = answers.flatMap((answer) => (answer === null ? [] : new Set(answer.kvs.map(({ key }) => Buffer.from(key).toString()))));
    return found[0] === undefined ? null : new Set([...found[0]].filter((key) => found.every((keys) => keys.has(key))));
  }

  /** Sends more puts to the servers `at`, which count as its calls, and waits for their ends. */
  async putMore(at: readonly number[], { count, valueBytes, everyMs = 0 }: Burst): Promise<void> {
    const client = new BalancingClient(this.endpoints.filter((_, index) => at.includes(index)));
    for (let i = 0; i < count; i++) {
      this.count(this.put(valueBytes, client));
      await (everyMs > 0 && pause(everyMs));
    }
    await Promise.all(this.open);
    client.close();
    console.error(`Failed among ${count} puts of ${valueBytes} bytes:`, client.failures);
  }

  /** Counts a call that has just been sent, and resolves with whether it succeeded. */
  count(sent: Promise<boolean>): void {
    const call: Call = { sentAt: performance.now() };
    this.calls.push(call);
    const done = sent.then((succeeded) => {
      this.open.delete(done);
      if (succeeded) {
        call.answeredAt = performance.now();
      }
    });
    this.open.add(done);
  }

  private async put(valueBytes: number, client = this.client): Promise<boolean> {
    const key = `${PREFIX}${String(this.keys++).padStart(6, "0")}`;
    const request = { key: Buffer.from(key), value: Buffer.alloc(valueBytes, key) };
    const succeeded = (await client.call(KV.method.put, request, DEADLINE_MS)) !== null;
    if (succeeded) {
      this.acknowledged.push(key);
    }
    return succeeded;
  }

  private async get(): Promise<boolean> {
    return (await this.client.call(KV.method.range, { key: Buffer.from(PREFIX) }, DEADLINE_MS)) !== null;
  }
}
