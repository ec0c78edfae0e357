/**
 * Watches all keys through etcd's API as Go's client does: where a stream ends it goes on at the next server, from the revision behind the last
 * event. It keeps a checksum of each event, which shows lost, doubled and changed ones where each revision has one event. It must never skip
 * a revision, unless a server says that it is compacted.
 */
import assert from "node:assert/strict";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { EventSchema } from "../../src/api/gen/etcd/data_pb.ts";
import { WatchRequestSchema, type WatchResponse, WatchResponseSchema } from "../../src/api/gen/etcd/rpc_pb.ts";
import { splitAddress } from "../../src/base/address.ts";
import { crc32c } from "../../src/base/crc32c.ts";
import type { Channel } from "../../src/grpc/channel.ts";
import { connect } from "../../src/grpc/client.ts";
import { until } from "./wait.ts";

/** Before the next server is asked. */
const AGAIN_MS = 50;
const WATCH = "/etcdserverpb.Watch/Watch";

export type FollowOptions = {
  /** It goes on at the next server after this long; by default only when its stream ends. */
  readonly stayMs?: number;
  /** The token of a login; "" for none. */
  readonly token?: string;
};

/** A follower for each of `endpoints`, which begins there. */
export function followEach(endpoints: readonly string[], from: number, options?: FollowOptions): readonly Follower[] {
  return endpoints.map((_, first) => new Follower([...endpoints.slice(first), ...endpoints.slice(0, first)], from, options));
}

export class Follower {
  /** How its streams ended, each with its status text. */
  readonly ends: string[] = [];
  /** Events, also those that were compacted later. */
  heard = 0;
  /** Streams on which a server watched for it. */
  streams = 0;
  /** How often it was told that what it asked for is compacted. */
  compactions = 0;
  /** The first event that was not the next one. */
  wrong: string | null = null;
  private readonly endpoints: readonly string[];
  private readonly options: FollowOptions;
  /** It has heard every revision from this one on, each with its checksum. */
  private first: number;
  private sums: number[] = [];
  private turn = 0;
  private channel: Channel | undefined;
  private isOver = false;

  /** Follows from revision `from` on, through the first of `endpoints` as long as that serves it. */
  constructor(endpoints: readonly string[], from: number, options: FollowOptions = {}) {
    this.endpoints = endpoints;
    this.options = options;
    this.first = from;
    this.open();
  }

  private get next(): number {
    return this.first + this.sums.length;
  }

  /** Waits until it has heard of `revision`, or of a wrong one. */
  async awaitRevision(revision: number): Promise<void> {
    await until(`a follower to hear of revision ${revision}`, () => {
      assert.ok(
        this.next > revision || this.wrong !== null,
        `it has all below ${this.next}; its last stream ended with ${this.ends.at(-1)}`,
      );
      return true;
    });
  }

  /** Waits until it has heard of `revision`, and demands that it has heard of each before it once, in order. */
  async demandAll(revision: number): Promise<void> {
    await this.awaitRevision(revision);
    assert.equal(this.wrong, null);
    assert.equal(this.compactions, 0, "nothing is compacted in this test");
  }

  /** The first revision up to `last` of which this one and `other` were told different things, of those that both still know; or null. */
  differsFrom(other: Follower, last: number): number | null {
    for (let revision = Math.max(this.first, other.first); revision <= last; revision++) {
      if (this.sums[revision - this.first] !== other.sums[revision - other.first]) {
        return revision;
      }
    }
    return null;
  }

  close(): void {
    this.isOver = true;
    this.channel?.close();
  }

  private open(): void {
    const endpoint = this.endpoints[this.turn++ % this.endpoints.length] as string;
    const { stayMs, token = "" } = this.options;
    const nothing = (): void => {}; // the stream ends with its connection, also where there never was one
    const channel = connect(splitAddress(endpoint), { onConnected: nothing, onRefused: nothing, onClosed: nothing });
    const stream = channel.open(
      WATCH,
      {
        onMessage: (message) => {
          const response = fromBinary(WatchResponseSchema, message);
          this.hear(response);
          if (response.canceled) {
            stream.cancel();
          }
        },
        onEnd: ({ statusMessage }) => {
          this.ends.push(statusMessage);
          channel.abort();
          setTimeout(() => (this.isOver ? undefined : this.open()), AGAIN_MS);
        },
      },
      { metadata: token === "" ? [] : [["token", token]], ...(stayMs !== undefined && { timeoutMs: stayMs }) },
    );
    const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), startRevision: BigInt(this.next) };
    stream.send(toBinary(WatchRequestSchema, create(WatchRequestSchema, { requestUnion: { case: "createRequest", value: everything } })));
    this.channel = channel;
  }

  private hear({ created, events, compactRevision }: WatchResponse): void {
    this.streams += created ? 1 : 0;
    for (const event of events) {
      this.heard++;
      this.expect(Number(event.kv?.modRevision) === this.next, `revision ${event.kv?.modRevision} was heard`);
      this.sums.push(crc32c(toBinary(EventSchema, event)));
    }
    if (compactRevision > 0n) {
      this.compactions++;
      this.expect(compactRevision > this.next, `all below ${compactRevision} was said to be compacted`);
      this.first = Number(compactRevision);
      this.sums = [];
    }
  }

  private expect(isRight: boolean, what: string): void {
    this.wrong ??= isRight ? null : `${what} where ${this.next} was the next revision`;
  }
}
