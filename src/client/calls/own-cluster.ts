/**
 * Keeps a client with one cluster, whoever takes over the addresses of its servers. The first answer names the cluster. From then on, a
 * connection must carry no request and no password before its server has given the same name.
 */
import type { Channel } from "../../grpc/channel.ts";
import { hasCode, isPassing } from "../checks.ts";
import { StoreError } from "../error.ts";
import { Empty, header, Maintenance, type ResponseHeader } from "../wire/etcd.ts";
import { type Method, message, method } from "../wire/protobuf.ts";

/** The code of a connection that was not used, because its server belongs to another cluster. */
export const OTHER_CLUSTER = "EOTHERCLUSTER";

type Answer = { readonly header: ResponseHeader };
/** Sends an empty request over the connection that is checked. */
type Ask = (question: Method<never, Answer>) => Promise<Answer>;

/** Synod answers the first without a login. Servers that lack it get the second. */
const QUESTIONS = [method("/etcdserverpb.Auth/AuthStatus", Empty, message({ header })), Maintenance.status];

/** An id of 0 is unknown: a proxy may leave it out. */
export function isOtherCluster(knownId: bigint, { clusterId }: Pick<ResponseHeader, "clusterId">): boolean {
  return knownId !== 0n && clusterId !== 0n && clusterId !== knownId;
}

export class OwnCluster {
  /** 0 until it is known, which is also what a server without a cluster says. */
  private id: bigint;
  private readonly checked = new WeakSet<Channel>();

  constructor(id = 0n) {
    this.id = id;
  }

  admits(channel: Channel): boolean {
    return this.id === 0n || this.checked.has(channel);
  }

  /** Takes note of any response that came over `channel`. */
  heard(channel: Channel, response: unknown): void {
    const id = (response as Partial<Answer>).header?.clusterId ?? 0n;
    this.id ||= id;
    if (id !== 0n && id === this.id) {
      this.checked.add(channel);
    }
  }

  /** Resolves if the server at `endpoint` is one of ours. Its failure is that of a request that was not sent. */
  async check(endpoint: string, ask: Ask): Promise<void> {
    const id = await idOf(endpoint, ask);
    if (id !== this.id) {
      const [reason, cause] = id === 0n ? ["it names no cluster"] : ["it belongs to another cluster", { code: OTHER_CLUSTER }];
      throw new StoreError(`no connection to ${endpoint} (${reason})`, { code: "connection", endpoint }, cause);
    }
  }
}

async function idOf(endpoint: string, ask: Ask): Promise<bigint> {
  for (const question of QUESTIONS) {
    try {
      return (await ask(question)).header.clusterId;
    } catch (error) {
      if (error instanceof StoreError && (isPassing(error) || hasCode(error, "cancelled"))) {
        throw new StoreError(error.message, { code: error.code, endpoint }, error.cause);
      }
    }
  }
  return 0n;
}
