/** The mirror's port to one store: calls that take time, fail over, and get lost as those of a real `Caller` do. */
import { isPassing } from "../../../src/client/checks.ts";
import { StoreError } from "../../../src/client/error.ts";
import { KV, Lease } from "../../../src/client/wire/etcd.ts";
import { encode, type Message, type Method } from "../../../src/client/wire/protobuf.ts";
import { FIRST_KEY } from "../../../src/core/kv/model.ts";
import { Compacted, type RevisionSlice, type Source } from "../../../src/follow/cluster.ts";
import type { Calls } from "../../../src/mirror/ports.ts";
import type { World } from "../world.ts";
import { ANSWERS, LOCAL, type Request } from "./answers.ts";
import type { Member, Network } from "./cluster.ts";

const TIMEOUT_MS = 5000;
/** etcd works on a request for this long. */
const LATE_MS_MAX = 7000;

/** What a caller needs of its process. After the end of that, `pause` never resolves. */
export type Host = {
  readonly world: World;
  readonly network: Network;
  pause(ms: number): Promise<void>;
  isAlive(): boolean;
  /** Whether the caller's TLS fits this member's. */
  trusts(member: Member): boolean;
  count(what: string): void;
};

type Options = { readonly timeoutMs?: number | undefined };

export class SimCaller implements Calls {
  readonly endpoints: readonly string[];
  readonly settings: Calls["settings"];
  readonly servers = { disconnect: (): void => {} };
  /** Synod keeps the order of a session's writes, and etcd does not. */
  readonly hasSession: boolean;
  private readonly host: Host;
  private order: readonly string[];

  constructor(host: Host, endpoints: readonly string[], hasSession: boolean) {
    this.host = host;
    [this.endpoints, this.order, this.settings, this.hasSession] = [endpoints, endpoints, { endpoints }, hasSession];
  }

  get endpoint(): string {
    return this.order[0] as string;
  }

  read<I, O>(method: Method<I, O>, request: I, options: Options = {}): Promise<O> {
    return this.failOver(options, (endpoint, share) => this.at(endpoint, method, request, share));
  }

  write<I, O>(method: Method<I, O>, request: I): Promise<O> {
    return this.failOver({}, (endpoint) => this.send(endpoint, { method, request, isWrite: true, timeoutMs: TIMEOUT_MS }));
  }

  writeIdempotent<I, O>(method: Method<I, O>, request: I): Promise<O> {
    return this.read(method, request);
  }

  at<I, O>(endpoint: string, method: Method<I, O>, request: I, { timeoutMs = TIMEOUT_MS }: Options = {}): Promise<O> {
    return this.send(endpoint, { method, request, isWrite: false, timeoutMs });
  }

  async find(): Promise<Source> {
    await this.read(KV.range, { key: FIRST_KEY, countOnly: true });
    const [{ endpoint }, ending] = [this, new AbortController()];
    const read = async () => {
      const { header } = await this.at(endpoint, KV.range, { key: FIRST_KEY, countOnly: true });
      return { clusterId: header.clusterId.toString(16), revision: header.revision };
    };
    const users = async () => {
      const member = this.host.network.at(endpoint);
      const version = typeof member === "string" ? undefined : member.cluster.store.usersVersion;
      const position = await read();
      return version === undefined ? Promise.reject(failure("connection", endpoint)) : { ...position, version };
    };
    const changes = (from: number) => this.changes(endpoint, from, ending.signal);
    const snapshot = (): never => {
      throw new Error("the mirror takes no snapshot");
    };
    return { endpoint, receivedBytes: 0, read, users, changes, snapshot, close: () => ending.abort(), avoid: () => this.avoid(endpoint) };
  }

  private avoid(endpoint: string): void {
    this.order = [...this.order.filter((other) => other !== endpoint), endpoint];
  }

  /** A silent server gets half of the time that is left. A write that may have been applied is not sent again. */
  private async failOver<O>({ timeoutMs = TIMEOUT_MS }: Options, ask: (endpoint: string, share: Options) => Promise<O>): Promise<O> {
    const { order } = this;
    for (let at = 0; ; at++) {
      const endpoint = order[at] as string;
      try {
        return await ask(endpoint, { timeoutMs: timeoutMs / 2 ** Math.min(at + 1, order.length - 1) });
      } catch (error) {
        if (isPassing(error)) {
          this.avoid(endpoint);
        }
        if (!isPassing(error) || (error as StoreError).outcome === "unknown" || at === order.length - 1) {
          throw error;
        }
      }
    }
  }

  private async send<I, O>(endpoint: string, call: Call<I, O>): Promise<O> {
    const { world, network, pause, isAlive, count } = this.host;
    const { method, isWrite, timeoutMs } = call;
    const lost = async (ms: number): Promise<never> => {
      await pause(ms);
      throw failure(ms === timeoutMs ? "timeout" : "connection", endpoint, isWrite);
    };
    // What has left the process arrives, also after a kill.
    await (isAlive() ? world.pause(this.hasSession ? 2 : world.int(1, 6)) : pause(0));
    const member = network.at(endpoint);
    if (member === "silent") {
      return await lost(timeoutMs);
    }
    if (member !== "refused" && !this.host.trusts(member)) {
      throw failure("connection", endpoint);
    }
    if (member === "refused" || !(member.cluster.hasQuorum || LOCAL.includes(nameOf(method)))) {
      await pause(member === "refused" ? 1 : Math.min(timeoutMs, 300));
      throw failure(member === "refused" ? "connection" : "unavailable", endpoint);
    }
    if (world.chance(member.cluster.losesOnlyWrites && nameOf(method) !== "Txn" ? 0 : member.cluster.lossRate)) {
      const fate = world.pick(isWrite ? ["lost request", "lost answer", "late request"] : ["lost request"]);
      count(nameOf(method) === "Txn" ? fate : "other lost call");
      const arrive = () =>
        Promise.resolve()
          .then(() => answer(member, call))
          .catch(() => "nobody hears the refusal");
      if (fate !== "lost request") {
        world.after(fate === "lost answer" ? 0 : world.int(1, LATE_MS_MAX), () => isAlive() && member.cluster.hasQuorum && arrive());
      }
      return await lost(world.chance(0.1) ? timeoutMs : world.int(1, 200));
    }
    try {
      return answer(member, call);
    } finally {
      await pause(world.int(1, 6));
    }
  }

  private async *changes(endpoint: string, from: number, signal: AbortSignal): AsyncGenerator<RevisionSlice> {
    const { world, network, pause, count } = this.host;
    await pause(world.int(1, 6));
    const member = network.at(endpoint);
    if (typeof member === "string") {
      throw failure("connection", endpoint);
    }
    const [{ cluster, startedAtMs }, { store }] = [member, member.cluster];
    signal.addEventListener("abort", () => store.wakeWatchers());
    let hangs = false;
    for (let revision = from + Number(cluster.watchFault === "skips"); ;) {
      signal.throwIfAborted();
      if (member.state === "down" || member.startedAtMs !== startedAtMs || cluster.store !== store) {
        throw failure("connection", endpoint);
      }
      hangs ||= cluster.watchFault === "hangs";
      const change = store.history[revision - 2];
      if (change === undefined || hangs || member.state === "mute" || network.dark.has(endpoint)) {
        await store.nextChange();
        await pause(world.chance(0.02) ? world.int(100, 1500) : world.int(1, 6));
      } else if (revision < store.compacted) {
        count("watch compacted");
        throw new Compacted(store.compacted);
      } else {
        revision++;
        if (change.events.length > 1) {
          yield { ...change, events: change.events.slice(0, 1), isLast: false };
        }
        yield { ...change, events: change.events.slice(Number(change.events.length > 1)) };
      }
    }
  }
}

type Call<I, O> = { readonly method: Method<I, O>; readonly request: I; readonly isWrite: boolean; readonly timeoutMs: number };

/** The answer passes through its codec, which fills in what is absent. */
function answer<I, O>({ cluster, id }: Member, { method, request }: Call<I, O>): O {
  const [name, { store }] = [nameOf(method), cluster];
  cluster.onCall(name);
  const body = (ANSWERS[name] as (typeof ANSWERS)[string])(cluster, request as Request, () => method.encode(request));
  const header = { clusterId: store.clusterId, memberId: id, revision: store.revision };
  // The mirror reads the keys of a lease lazily, and that codec writes only what it has read.
  const { response } = method.path === Lease.timeToLive.path ? Lease.timeToLive : (method as unknown as { readonly response: Message });
  return method.decode(encode(response, { ...body, header } as never));
}

function nameOf({ path }: { readonly path: string }): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

function failure(code: "timeout" | "connection" | "unavailable", endpoint: string, mayBeApplied = false): StoreError {
  return new StoreError(`${endpoint}: ${code}`, { code, endpoint, outcome: mayBeApplied ? "unknown" : "not-applied" });
}
