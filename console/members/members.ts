/**
 * The members of the cluster as the page knows them, and its calls to them: to the server on the side that can write, and to another one when
 * that does not answer. It must never repeat a write by itself: without an answer, nobody knows whether it happened.
 */
import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { Admin, type StatusResponse } from "../../src/api/gen/admin_pb.ts";
import { Auth } from "../../src/api/gen/etcd/rpc_pb.ts";
import { type Asker, compareRows, gatherStatus, type ServerRow } from "../../src/api/operator/gather.ts";
import { type Health, judge } from "../../src/api/operator/health.ts";
import { membersOf } from "../../src/api/operator/members.ts";
import { parseAddress } from "../../src/base/address.ts";
import { CallError, CODE, hasServerCode, needsLogin, refusalOf } from "./call-error.ts";
import { inOrder } from "./choose.ts";
import { type CallOptions, callAt, type Destination, isListening } from "./http-call.ts";
import { type StreamMethod, streamAt } from "./http-stream.ts";
import { Identity, ROOT_ROLE } from "./identity.ts";
import { Patience } from "./patience.ts";
import { Probes } from "./probes.ts";
import type { Send } from "./relay.ts";
import { Statuses } from "./statuses.ts";

/** The statuses of all servers, asked for at the same time. */
export type Cluster = {
  /** One for each server, answered or not. */
  readonly rows: readonly ServerRow[];
  readonly health: Health;
  /** The endpoints that answer slowly. Their rows may be from an earlier round. */
  readonly slow: readonly string[];
  /** Whether `synod up` started the servers, so that the page may cause faults. */
  readonly isBreakable: boolean;
  /** The server that the page talks to, as `host:port`. */
  readonly via: string;
  /** The origin of a server that runs, if the one that the page came from does not answer. A reload would fail then. */
  readonly newHome: string | undefined;
};

/** How long a call waits at least. A server that is silent for this long counts as not answering. */
const CALL_MS_MIN = 8000;
/** A read waits at least this long before it tries the next server. */
const READ_MS_MIN = 2000;
/** A frozen server does not end its streams, so the page checks this often whether it has moved to another server. */
const LOOK_EVERY_MS = 250;

/** `home`: the server that the page came from, as the address bar names it; `scheme`: "http:" or "https:". */
type Start = { readonly home: string; readonly scheme: string; readonly token: string; readonly user?: string; readonly send?: Send };

export class Members {
  identity: Identity;
  /** Called when the server behind the page refuses `ended`. The page is a visitor from then on. */
  onLoginNeeded: (ended: Identity) => void = () => {};
  private readonly home: string;
  private readonly homeOrigin: string;
  private readonly scheme: string;
  private readonly send: Send;
  /** All that can be asked, the best first. */
  private endpoints: readonly string[];
  private last: Cluster | undefined;
  private readonly statuses = new Statuses((endpoint) => this.statusAt(endpoint));
  /** Not by `askAt`: the long wait for a stuck server must not make the page more patient with a dead one. */
  private readonly probes = new Probes((endpoint) =>
    callAt(this.destinationOf(endpoint), Admin.method.status, { probe: true }, { timeoutMs: CALL_MS_MIN }),
  );
  /** By endpoint and method. */
  private readonly patience = new Map<string, Patience>();

  constructor({ home, scheme, token, user, send = fetch }: Start) {
    const address = parseAddress(home, { defaultPort: scheme === "https:" ? 443 : 80 });
    this.home = "canonical" in address ? address.canonical : home;
    this.homeOrigin = `${scheme}//${home}`;
    this.scheme = scheme;
    this.send = send;
    this.identity = new Identity(token, user);
    this.endpoints = [this.home];
  }

  get via(): string {
    return this.endpoints[0] ?? this.home;
  }

  /** Asks every server for its status, and moves to a better one where there is one. */
  async gather(): Promise<Cluster> {
    const asked = new Set<string>();
    const status: Asker["status"] = async ({ endpoint }) => {
      asked.add(endpoint);
      return this.probes.addTo(await this.statuses.of(endpoint), endpoint);
    };
    const [gathered, isHomeUp] = await Promise.all([
      gatherStatus({ status, refusalOf, isStarting }, this.endpoints),
      this.endpoints.includes(this.home)
        ? this.statuses.of(this.home).then(() => true, servesPage)
        : isListening(this.destinationOf(this.home), READ_MS_MIN), // sends no token: any program may have a removed server's port
    ]);
    this.statuses.forgetAllBut(asked);
    const rows = remembered(gathered, this.last?.rows ?? []);
    const slow = rows.flatMap(({ endpoint, status }) => (status !== undefined && this.statuses.isSlow(endpoint) ? [endpoint] : []));
    const isBreakable = this.last?.isBreakable === true || rows.some(({ status }) => status?.breakable);
    this.endpoints = inOrder(rows, this.via);
    const running =
      rows.find(({ endpoint, status }) => endpoint === this.via && status !== undefined) ?? rows.find(({ failure }) => servesPage(failure));
    const newHome = isHomeUp || running === undefined ? undefined : this.originOf(running.endpoint);
    this.last = { rows, health: judge(rows), slow, isBreakable, via: this.via, newHome };
    return this.last;
  }

  /** Brings the roles of a logged-in user up to date. */
  async refreshRoles(): Promise<void> {
    const { identity } = this;
    if (identity.user === "") {
      return;
    }
    const { enabled, authRevision } = await this.read(Auth.method.authStatus, {});
    if (!enabled) {
      this.end(identity);
    } else if (authRevision !== identity.rightsRevision) {
      const { roles } = await this.read(Auth.method.userGet, { name: identity.user });
      const answers = roles.includes(ROOT_ROLE) ? [] : await Promise.all(roles.map((role) => this.read(Auth.method.roleGet, { role })));
      identity.roles = roles;
      identity.permissions = answers.flatMap(({ perm }) => perm);
      identity.rightsRevision = authRevision;
    }
  }

  /** A call that changes nothing: where a server does not answer, the next one is asked. */
  async read<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    options: CallOptions = {},
  ): Promise<MessageShape<O>> {
    let last: unknown;
    const { identity } = this;
    for (const endpoint of this.endpoints) {
      try {
        return await this.askAt(endpoint, method, request, { timeoutMs: READ_MS_MIN, ...options });
      } catch (error) {
        const isWanted = options.signal?.aborted !== true && identity === this.identity; // never repeated as the next user
        if (!(error instanceof CallError && error.code === CODE.unavailable && isWanted)) {
          throw error;
        }
        last = error;
      }
    }
    throw last;
  }

  /** A call that changes something. It is made once; see `CallError.isAnswered`. */
  write<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    options: CallOptions = {},
  ): Promise<MessageShape<O>> {
    return this.askAt(this.via, method, request, options);
  }

  /** A call to the server at `endpoint`, and to no other. */
  async askAt<I extends DescMessage, O extends DescMessage>(
    endpoint: string,
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    options: CallOptions = {},
  ): Promise<MessageShape<O>> {
    const kind = `${endpoint} ${method.parent.name}.${method.name}`;
    const patience = this.patience.get(kind) ?? new Patience();
    this.patience.set(kind, patience);
    const timeoutMs = (options.timeoutMs ?? CALL_MS_MIN) + patience.extraMs;
    const askedAt = performance.now();
    const { identity } = this;
    try {
      const answer = await callAt(this.destinationOf(endpoint), method, request, { ...options, timeoutMs });
      patience.answered(performance.now() - askedAt);
      this.statuses.heard(endpoint);
      return answer;
    } catch (error) {
      if (error instanceof CallError && error.isLate) {
        patience.missed(timeoutMs);
      }
      if (needsLogin(error) && endpoint === this.via) {
        this.end(identity);
      }
      throw error;
    }
  }

  /**
   * The answers of a streaming call to the server behind the page.
   * They end when that server ends them, and when the page moves to another one: the caller then resumes.
   */
  async *stream<I extends DescMessage, O extends DescMessage>(
    method: StreamMethod<I, O>,
    request: MessageInitShape<I> | Array<MessageInitShape<I>>,
    signal: AbortSignal,
  ): AsyncGenerator<MessageShape<O>, undefined> {
    const endpoint = this.via;
    const moved = new AbortController();
    const look = setInterval(() => this.via !== endpoint && moved.abort(), LOOK_EVERY_MS);
    try {
      yield* streamAt(this.destinationOf(endpoint), method, request, AbortSignal.any([signal, moved.signal]));
    } finally {
      clearInterval(look);
    }
  }

  private async statusAt(endpoint: string): Promise<StatusResponse> {
    try {
      return await this.askAt(endpoint, Admin.method.status, {});
    } catch (cause) {
      const mayBeBlocked = endpoint !== this.home && cause instanceof CallError && !cause.isAnswered && !cause.isLate && !cause.isUnasked;
      if (mayBeBlocked && (await isListening(this.destinationOf(endpoint), READ_MS_MIN))) {
        throw new CallError(`this page cannot ask ${endpoint}`, { code: CODE.unavailable, isAnswered: true, isUnasked: true, cause });
      }
      throw cause;
    }
  }

  private destinationOf(endpoint: string): Destination {
    return { origin: this.originOf(endpoint), token: this.identity.token, send: this.send };
  }

  /** Of the many calls that are refused together, only the first counts. */
  private end(identity: Identity): void {
    if (identity === this.identity) {
      this.identity = new Identity("");
      this.onLoginNeeded(identity);
    }
  }

  /** Where `endpoint` takes requests. The page's own server has the name that the address bar has for it. */
  originOf(endpoint: string): string {
    return endpoint === this.home ? this.homeOrigin : `${this.scheme}//${endpoint}`;
  }
}

function isStarting(error: unknown): boolean {
  return hasServerCode(error, "starting");
}

/** Whether a server whose status failed with `error` would still send the page. */
function servesPage(error: unknown): boolean {
  return error instanceof CallError && error.isAnswered && !isStarting(error);
}

/**
 * A silent server keeps the name that it had in the `earlier` rows, and leaves the page once the coordinator no longer has it as a member.
 * If the address bar has another name for it than the members, only theirs is kept.
 */
function remembered(rows: readonly ServerRow[], earlier: readonly ServerRow[]): readonly ServerRow[] {
  const view = rows.find(({ status }) => status?.role === "coordinator" && status.blocked === "")?.status;
  const isRemoved = ({ status, replicaId }: ServerRow): boolean =>
    view !== undefined && status === undefined && replicaId !== 0 && !membersOf(view).some((one) => Number(one.replicaId) === replicaId);
  const named = rows.flatMap((row) => {
    const before = row.status === undefined && row.replicaId === 0 ? earlier.find(({ endpoint }) => endpoint === row.endpoint) : undefined;
    if (before === undefined || before.replicaId === 0) {
      return row;
    }
    const { replicaId, paxosAddress } = before;
    return rows.some((other) => other.replicaId === replicaId) ? [] : { ...row, replicaId, paxosAddress };
  });
  return named.filter((row) => !isRemoved(row)).sort(compareRows);
}
