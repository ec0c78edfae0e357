/** The client of a bad day. It sends at a fixed pace without waiting for answers, never repeats a call, and notes how each one ended. */
import assert from "node:assert/strict";
import { KV } from "../../src/gen/etcd/rpc_pb.js";
import { ApiCalls } from "../support/api-client.js";

const SEND_EVERY_MS = 100;
const DEADLINE_MS = 10_000;
const PREFIX = "bad-day/";
const PREFIX_END = "bad-day0";

/** Times are those of `performance.now`. `answeredAt` is absent until the call has succeeded. */
export type Call = { readonly sentAt: number; answeredAt?: number };

export class Writer {
  readonly calls: Call[] = [];
  /** The keys whose puts were acknowledged. Each key is put once. */
  readonly acknowledged: string[] = [];
  private readonly api: ApiCalls;
  private readonly targets: () => readonly number[];
  private readonly timer: NodeJS.Timeout;
  private readonly open = new Set<Promise<void>>();
  private keys = 0;
  private writes = true;

  /** Calls go to the servers that `targets` names at the moment, in turn. */
  constructor(endpoints: readonly string[], targets: () => readonly number[]) {
    this.api = new ApiCalls(endpoints);
    this.targets = targets;
    this.timer = setInterval(() => this.send(), SEND_EVERY_MS);
  }

  /** From now on it sends linearizable reads in place of puts. */
  readOnly(): void {
    this.writes = false;
  }

  /** Puts `count` large values through the first server, one after the other. */
  async putLarge(count: number, valueBytes: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      assert.ok(await this.put(0, valueBytes), "a large value is stored");
    }
  }

  /** Sends no more, and waits for the open calls. */
  async stop(): Promise<void> {
    clearInterval(this.timer);
    await Promise.all(this.open);
  }

  /** The keys that a linearizable read finds at every server that answers; null if none does. */
  async readKeys(): Promise<ReadonlySet<string> | null> {
    const all = { key: Buffer.from(PREFIX), rangeEnd: Buffer.from(PREFIX_END), keysOnly: true };
    const answers = await Promise.all(this.targets().map((index) => this.api.call(index, KV.method.range, all, DEADLINE_MS)));
    const found = answers.flatMap((answer) => (answer === null ? [] : new Set(answer.kvs.map(({ key }) => Buffer.from(key).toString()))));
    return found[0] === undefined ? null : new Set([...found[0]].filter((key) => found.every((keys) => keys.has(key))));
  }

  private send(): void {
    const targets = this.targets();
    const index = targets[this.calls.length % targets.length];
    if (index === undefined) {
      return;
    }
    const call: Call = { sentAt: performance.now() };
    this.calls.push(call);
    const done = (this.writes ? this.put(index, 256) : this.get(index)).then((succeeded) => {
      this.open.delete(done);
      if (succeeded) {
        call.answeredAt = performance.now();
      }
    });
    this.open.add(done);
  }

  private async put(index: number, valueBytes: number): Promise<boolean> {
    const key = `${PREFIX}${String(this.keys++).padStart(6, "0")}`;
    const request = { key: Buffer.from(key), value: Buffer.alloc(valueBytes, key) };
    const succeeded = (await this.api.call(index, KV.method.put, request, DEADLINE_MS)) !== null;
    if (succeeded) {
      this.acknowledged.push(key);
    }
    return succeeded;
  }

  private async get(index: number): Promise<boolean> {
    return (await this.api.call(index, KV.method.range, { key: Buffer.from(PREFIX) }, DEADLINE_MS)) !== null;
  }
}
