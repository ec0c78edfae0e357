/** Renews leases as fast as the server answers: one stream a connection, as etcd's clients have it, with some leases on it. */
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { LeaseGrantRequestSchema, LeaseGrantResponseSchema } from "../../../src/api/gen/etcd/rpc_pb.ts";
import type { Channel, ClientStream } from "../../../src/grpc/channel.ts";
import type { Job } from "./job.ts";
import type { Load } from "./load.ts";
import { Cursor, numberField, WIRE_VARINT } from "./protobuf.ts";
import { openChannels } from "./streams.ts";
import type { Tally } from "./tally.ts";

const GRANT = "/etcdserverpb.Lease/LeaseGrant";
const KEEP_ALIVE = "/etcdserverpb.Lease/LeaseKeepAlive";
/** Longer than any job. Seconds. */
const TTL = 600;
/** LeaseKeepAliveResponse: 2 ID, 3 TTL. */
const ID = [2];
const TTL_LEFT = [3];
/** Lease ids reserved for each millisecond, so that each job has new ones. */
const IDS_A_MS = 1024;

type Lease = { readonly id: number; readonly request: Uint8Array; sentAt: number };

export class KeepAlives implements Load {
  readonly ready: Promise<unknown>;
  open = 0;
  private readonly tally: Tally;
  private readonly channels: readonly Channel[];
  private readonly streams: Array<{ readonly stream: ClientStream; readonly leases: readonly Lease[] }> = [];
  private readonly cursor = new Cursor();
  private sending = true;
  private onIdle: () => void = () => {};

  constructor(job: Job, tally: Tally) {
    this.tally = tally;
    this.channels = openChannels(job, job.connections, tally);
    const firstId = Date.now() * IDS_A_MS;
    this.ready = Promise.all(this.channels.map((channel, i) => this.prepare(channel, firstId + i * job.streams, job.streams)));
  }

  start(): void {
    this.sending = true;
    for (const { stream, leases } of this.streams) {
      for (const lease of leases) {
        this.renew(stream, lease);
      }
    }
  }

  async finish(): Promise<void> {
    this.sending = false;
    if (this.open > 0) {
      await new Promise<void>((resolve) => {
        this.onIdle = resolve;
      });
    }
  }

  close(): void {
    this.sending = false;
    for (const channel of this.channels) {
      channel.close();
    }
  }

  private async prepare(channel: Channel, firstId: number, count: number): Promise<void> {
    const ids = Array.from({ length: count }, (_, i) => firstId + i);
    await Promise.all(ids.map((id) => this.grant(channel, id)));
    const leases = new Map(ids.map((id) => [id, { id, request: numberField(1, id), sentAt: 0 }]));
    const stream = channel.open(KEEP_ALIVE, {
      onMessage: (message) => this.receive(stream, leases, message),
      onEnd: ({ status, statusMessage }) => this.tally.fail(`a keep-alive stream ended with status ${status} ${statusMessage}`),
    });
    this.streams.push({ stream, leases: [...leases.values()] });
  }

  private async grant(channel: Channel, id: number): Promise<void> {
    const request = toBinary(LeaseGrantRequestSchema, create(LeaseGrantRequestSchema, { ID: BigInt(id), TTL: BigInt(TTL) }));
    const { message, status, statusMessage } = await channel.unary(GRANT, request);
    const granted = message === undefined ? undefined : fromBinary(LeaseGrantResponseSchema, message);
    if (Number(granted?.ID) !== id || Number(granted?.TTL) !== TTL) {
      this.tally.fail(`no lease was granted: status ${status} ${statusMessage}`);
    }
  }

  private renew(stream: ClientStream, lease: Lease): void {
    lease.sentAt = performance.now();
    this.open++;
    stream.send(lease.request);
  }

  private receive(stream: ClientStream, leases: ReadonlyMap<number, Lease>, message: Uint8Array): void {
    const lease = leases.get(this.read(message, ID));
    const ttl = this.read(message, TTL_LEFT);
    if (lease === undefined || lease.sentAt === 0 || ttl !== TTL) {
      this.tally.fail(`an answer to a keep-alive is of lease ${lease?.id ?? "unknown"}, with a TTL of ${ttl} s in place of ${TTL} s`);
      return;
    }
    this.open--;
    this.tally.good(lease.sentAt);
    lease.sentAt = 0;
    if (this.sending) {
      this.renew(stream, lease);
    } else if (this.open === 0) {
      this.onIdle();
    }
  }

  /** The number at `path`, 0 where there is none. */
  private read(message: Uint8Array, path: readonly number[]): number {
    return this.cursor.set(message, 0, message.length).find(path, WIRE_VARINT) ? this.cursor.number() : 0;
  }
}
