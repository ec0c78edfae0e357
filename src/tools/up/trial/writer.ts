/**
 * The client that writes while people break the cluster: one key after another, each read back at another server. Each key is written with
 * one value only, so a write may be asked again anywhere. It must never take more than a share of one core.
 */

import { setTimeout as delay } from "node:timers/promises";
import { present } from "../../../base/assert.ts";
import { MICROS_A_MILLI } from "../../../base/time.ts";
import { utf8Decode, utf8Encode } from "../../../base/utf8.ts";
import type { Connection } from "../../../client/calls/connection.ts";
import { isPassing } from "../../../client/checks.ts";
import { StoreError } from "../../../client/error.ts";
import { KV } from "../../../client/wire/etcd.ts";
import type { Method } from "../../../client/wire/protobuf.ts";
import type { TrialHistory } from "./trial-history.ts";

/** The prefix of the client's keys, which it removes again. */
export const KEY_PREFIX = "synod-break-it/";
/** Keys that are read once more together, and then removed. */
const KEYS_A_PIECE = 200;
/** Between two keys. Milliseconds. */
const PAUSE_MS = 2;
/** After this silence the client tries the next server. Milliseconds. */
const ATTEMPT_MS = 250;
/** A request without an answer after this counts as an error, as it would for most programs. Milliseconds. */
const GIVE_UP_MS = 5000;
/** The pause after all servers have failed. Milliseconds. */
const ROUND_PAUSE_MS = 20;
const COUNT_DIGITS = 9;

export type WriterOptions = {
  readonly servers: readonly Connection[];
  readonly history: TrialHistory;
  /** Checked before each key: whether the page is still open. */
  readonly isWanted: () => boolean;
  /** A write was answered after `ms`. */
  readonly onAnswer: (ms: number) => void;
};

type Answer<T> = { readonly message: T; readonly start: number; readonly end: number; readonly server: number };

export class Writer {
  /** Requests that were refused or given up. Reads count too: the client writes nothing while one waits. */
  errors = 0;
  /** The longest wait for an answer, at whichever server. */
  slowestMs = 0;
  private readonly options: WriterOptions;
  /** The servers whose last call failed, the oldest failure first. The client waits for them only if no other is left. */
  private readonly failed = new Set<Connection>();
  /** Later keys sort after earlier ones, across runs too, so a delayed delete cannot hit newer keys. */
  private readonly run = `${KEY_PREFIX}${Date.now()}/`;
  private count = 0;

  constructor(options: WriterOptions) {
    this.options = options;
  }

  /** Writes as long as it is wanted. */
  async write(): Promise<void> {
    const { isWanted, history } = this.options;
    while (isWanted()) {
      for (let i = 0; i < KEYS_A_PIECE && isWanted(); i++) {
        await this.writeNext();
        await delay(PAUSE_MS);
      }
      this.probeFailed();
      await this.readPiece();
      history.endPiece();
      await this.ask(KV.deleteRange, { key: utf8Encode(KEY_PREFIX), rangeEnd: utf8Encode(this.keyOf(this.count + 1)) }, 0);
    }
  }

  close(): void {
    for (const server of this.options.servers) {
      server.close();
    }
  }

  private keyOf(count: number): string {
    return `${this.run}${String(count).padStart(COUNT_DIGITS, "0")}`;
  }

  private async writeNext(): Promise<void> {
    const { history, onAnswer } = this.options;
    const value = String(++this.count);
    const key = this.keyOf(this.count);
    const input = { op: "put", value } as const;
    const from = performance.now();
    const answer = await this.ask(KV.put, { key: utf8Encode(key), value: utf8Encode(value) }, 0, (start, server) => {
      history.add({ client: 0, server, key, input, start, end: null, outcome: "unknown", output: null });
    });
    if (answer === undefined) {
      return;
    }
    const { start, end, server, message } = answer;
    onAnswer(performance.now() - from);
    const revision = message.header.revision;
    history.add({ client: 0, server, key, input, start, end, outcome: "ok", output: { revision } });
    await this.readBack(key);
  }

  /** Reads at a different server than the one that answered the write, if another one works. */
  private async readBack(key: string): Promise<void> {
    const answer = await this.ask(KV.range, { key: utf8Encode(key) }, 1);
    if (answer !== undefined) {
      this.noteRead(key, answer, answer.message.kvs[0]?.value);
    }
  }

  /** Reads all keys of the piece again: a write may get lost after it was read. */
  private async readPiece(): Promise<void> {
    const range = { key: utf8Encode(this.run), rangeEnd: utf8Encode(this.keyOf(this.count + 1)) };
    const answer = await this.ask(KV.range, range, 1);
    if (answer !== undefined) {
      const found = new Map(answer.message.kvs.map(({ key, value }) => [utf8Decode(key) ?? "", value]));
      for (const key of this.options.history.keys) {
        this.noteRead(key, answer, found.get(key));
      }
    }
  }

  /** Finds the failed servers that work again, without waiting for them. */
  private probeFailed(): void {
    for (const server of this.failed) {
      this.call(server, KV.range, { key: utf8Encode(KEY_PREFIX) }).catch(() => {}); // it stays in `failed`
    }
  }

  private async call<I, O>(server: Connection, method: Method<I, O>, request: I): Promise<O> {
    const message = await server.unary(method, method.encode(request), { endsAt: performance.now() + ATTEMPT_MS });
    this.failed.delete(server);
    return message;
  }

  private noteRead(key: string, { start, end, server }: Answer<unknown>, value: Uint8Array | undefined): void {
    const { history } = this.options;
    const output = { value: value === undefined ? null : (utf8Decode(value) ?? ""), revision: null };
    history.add({ client: 0, server, key, input: { op: "get" }, start, end, outcome: "ok", output });
    history.judge(key);
  }

  /**
   * Asks one server after another, at first the one at `place` among those that work; undefined if none answers in time. `onDoubt` is
   * called for each attempt that may have had an effect. Times are microseconds.
   */
  private async ask<I, O>(
    method: Method<I, O>,
    request: I,
    place: number,
    onDoubt: (start: number, server: number) => void = () => {},
  ): Promise<Answer<O> | undefined> {
    const { servers } = this.options;
    const from = performance.now();
    const endsAt = from + GIVE_UP_MS;
    for (let tries = 1; performance.now() < endsAt; tries++) {
      const working = servers.filter((one) => !this.failed.has(one));
      const server = present(working[place] ?? [...working, ...this.failed][0], "a cluster has a server");
      const number = servers.indexOf(server);
      const start = performance.now() * MICROS_A_MILLI;
      try {
        const message = await this.call(server, method, request);
        this.slowestMs = Math.max(this.slowestMs, performance.now() - from);
        return { message, start, end: performance.now() * MICROS_A_MILLI, server: number };
      } catch (error) {
        if (!(error instanceof StoreError)) {
          throw error;
        }
        if (error.outcome === "unknown") {
          onDoubt(start, number);
        }
        if (!isPassing(error)) {
          break;
        }
        this.failed.delete(server);
        this.failed.add(server);
      }
      if (tries % servers.length === 0) {
        await delay(ROUND_PAUSE_MS);
      }
    }
    this.errors++;
    return undefined;
  }
}
