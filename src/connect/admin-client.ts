/**
 * The calls of Synod's Admin service, made with the npm client's connections. It must never repeat a change whose outcome is unknown.
 *
 * One rule chooses the proof. A call shows what the options give. If a server refuses that, the call is made again with the cluster's
 * secret alone, but never after a wrong password. A status is needed most when there is no quorum to check a proof. So it leaves out a
 * login that cannot be made, and also turns to the secret at a server that is not ready.
 */
/// <reference lib="esnext.disposable" preserve="true" />
import {
  create,
  type DescMessage,
  type DescMethod,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { Admin, type BackupPart, type StatusResponse, type TargetSchema } from "../api/gen/admin_pb.ts";
import type { Refusal } from "../api/operator/gather.ts";
import { parseAddress } from "../base/address.ts";
import type { RequestOptions } from "../client/api.ts";
import { causeCodesOf, hasServerCode } from "../client/calls/call-error.ts";
import { Caller } from "../client/calls/caller.ts";
import { streamFromAny } from "../client/calls/read-stream.ts";
import type { CallerOptions } from "../client/calls/settings.ts";
import { checkWhole, hasCode } from "../client/checks.ts";
import { StoreError } from "../client/error.ts";
import { keepAlive } from "../client/waiting.ts";
import type { Method } from "../client/wire/protobuf.ts";
import { pathOf } from "../grpc/terms/path.ts";
import { isRefusedProof } from "../grpc/tls/reasons.ts";
import type { OperatorSecret } from "../main/settings/operator-secret.ts";

/** The servers of one cluster, and how to reach them. */
export type AdminOptions = CallerOptions & {
  readonly endpoints: readonly string[];
  /** Opens a secret that is tried once a server has refused the other options. It may be another cluster's. */
  readonly spareSecret?: (() => OperatorSecret) | undefined;
};

/** The bounds of a request that operates a cluster. */
export type OperatorRequestOptions = RequestOptions & {
  /** The status that led to this request. It is refused if the members have changed since, or the cluster is another. Default: now. */
  readonly seen?: StatusResponse;
};

/** One change of membership. `moveTieBreak` makes the voter decide between two equal halves. `replica` is a ReplicaId. */
export type MemberChange =
  | { readonly kind: "promote" | "remove" | "moveTieBreak"; readonly replica: number }
  | { readonly kind: "move"; readonly replica: number; readonly address: string }
  | { readonly kind: "raiseLevel"; readonly level: number };

type StatusOptions = RequestOptions & { readonly endpoint?: string; readonly probe?: boolean };
/** What a connection shows: all that the options give, that without their login, or the cluster's secret alone. */
type Proof = "given" | "no login" | "secret";
type Target = MessageInitShape<typeof TargetSchema>;

/** The client waits this much longer than the server, so that it hears why the server gave up. Milliseconds. */
const ANSWER_MS = 500;
const STATUS = methodOf(Admin.method.status);

/** A generated method in the form that the npm client calls. */
export function methodOf<I extends DescMessage, O extends DescMessage>(
  method: Pick<DescMethod, "name" | "parent"> & { readonly input: I; readonly output: O },
): Method<MessageInitShape<I>, MessageShape<O>> {
  return {
    path: pathOf(method),
    encode: (request) => toBinary<I>(method.input, create<I>(method.input, request)),
    decode: (bytes) => fromBinary<O>(method.output, bytes),
  };
}

/** What the failure of a call says about the server; undefined if nothing shows that it runs. A refused call had no effect. */
export function refusalOf(error: unknown): Refusal | undefined {
  if (!(error instanceof StoreError)) {
    return undefined;
  }
  if (hasCode(error, "unauthenticated", "permission-denied") || causeCodesOf(error).some(isRefusedProof)) {
    return "refuses us";
  }
  return error.code === "unavailable" && Object(error.cause).ending === "answered" ? "not ready" : undefined;
}

/** Connects when first used. Calls reject with a `StoreError`. */
export class AdminClient {
  readonly options: AdminOptions;
  private readonly callers = new Map<Proof, Caller>();
  /** The client addresses that `learn` has been told. */
  private readonly members = new Set<string>();
  /** Resolves with the reason if the login cannot be made. */
  private loginTrial: Promise<StoreError | undefined> | undefined;

  constructor(options: AdminOptions) {
    this.options = options;
    this.callerWith("given"); // checks the options
  }

  /** The given servers, then those that it has learnt of. */
  get endpoints(): readonly string[] {
    return this.callerWith("given").endpoints;
  }

  /** Lets calls go to the members that `status` names too, so that a command outlives the removal of the server that it was given. */
  learn(status: StatusResponse): void {
    for (const { kind, clientAddress } of status.members) {
      const address = parseAddress(clientAddress);
      if (kind !== "other" && "canonical" in address) {
        this.members.add(address.canonical);
      }
    }
  }

  /**
   * One server's view of the cluster: that of `endpoint`, which need not be among the client's, or of the first that answers.
   * With `probe`, a voter first tries for up to 5 s whether it could answer a write, and tells the outcome in `stuck`.
   */
  async status({ endpoint, probe = false, ...options }: StatusOptions = {}): Promise<StatusResponse> {
    const ask = (caller: Caller): Promise<StatusResponse> =>
      endpoint === undefined ? caller.read(STATUS, { probe }, options) : caller.at(endpoint, STATUS, { probe }, options);
    this.loginTrial ??= this.tryLogin({ waitsForStart: endpoint === undefined });
    const loginFailure = await this.loginTrial;
    try {
      return await this.prove(loginFailure === undefined ? "given" : "no login", ask, ["refuses us", "not ready"]);
    } catch (error) {
      if (loginFailure === undefined || !(error instanceof StoreError) || !hasServerCode(error, "user-empty")) {
        throw error;
      }
      this.loginTrial = undefined;
      throw new StoreError(
        `${error.endpoint} answers, but a login needs a quorum (${loginFailure.message})`,
        { code: "unavailable", endpoint: error.endpoint },
        { ending: "answered" }, // without the server's code, whose hint would ask for a login
      );
    }
  }

  /** Resolves with the slot that decided the change, or 0 if nothing had to change. The code `refused` says why it is not safe now. */
  async changeMembers(wanted: MemberChange, options: OperatorRequestOptions = {}): Promise<number> {
    const value = wanted.kind === "raiseLevel" ? wanted.level : checkWhole("the id of the member", wanted.replica, 1);
    const change = { case: wanted.kind, value: BigInt(value) };
    const request = { change, address: wanted.kind === "move" ? wanted.address : "" };
    const { slot } = await this.operate(options, (caller, target) =>
      caller.writeOnce(methodOf(Admin.method.changeMembers), { ...request, target }, options),
    );
    return Number(slot);
  }

  /** Makes the voter at the Paxos address `successor` the coordinator, or else the most up-to-date one. Resolves with its address. */
  async handover(successor: string | undefined, options: OperatorRequestOptions = {}): Promise<string> {
    const { coordinator } = await this.operate(options, (caller, target) =>
      caller.writeOnce(methodOf(Admin.method.handover), { successor: successor ?? "", target }, options),
    );
    return coordinator;
  }

  /** The whole store as of one slot, after every acknowledged write: a file in parts, and its checksum. `timeoutMs` is for each part. */
  async *backup(options: OperatorRequestOptions = {}): AsyncGenerator<BackupPart, void> {
    const { first, rest } = await this.operate(options, async (caller, target) => {
      const waitMs = options.timeoutMs ?? caller.settings.timeoutMs;
      const request = { waitMs: BigInt(Math.ceil(waitMs)), target, levelMax: 1 };
      const parts = streamFromAny(caller, methodOf(Admin.method.backup), request, { ...options, silenceMs: waitMs + ANSWER_MS });
      return { first: await parts.next(), rest: parts };
    });
    try {
      if (first.done !== true) {
        yield first.value;
        yield* rest;
      }
    } finally {
      await rest.return();
    }
  }

  /** Drops all connections and fails their calls. The next call dials again. */
  close(): void {
    for (const caller of this.callers.values()) {
      caller.servers.disconnect();
    }
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Makes an operator's call. It names the cluster and the members that it is meant for. */
  private operate<T>({ seen, ...options }: OperatorRequestOptions, call: (caller: Caller, target: Target) => Promise<T>): Promise<T> {
    const aimed = async (caller: Caller): Promise<T> => {
      const { clusterId, configuration } = seen ?? (await caller.read(STATUS, {}, options));
      return await call(caller, { clusterId, epoch: configuration?.epoch ?? 0n });
    };
    return this.prove("given", aimed, ["refuses us"]);
  }

  /** Makes `call` with `proof`, and again with the secret after one of `refusals`. */
  private async prove<T>(proof: Proof, call: (caller: Caller) => Promise<T>, refusals: readonly Refusal[]): Promise<T> {
    try {
      return await call(this.callerWith(proof));
    } catch (error) {
      const isRefused = refusals.some((refusal) => refusal === refusalOf(error));
      if (!isRefused || hasServerCode(error, "auth-failed") || !this.hasUntriedSecret(proof)) {
        throw error;
      }
      return await call(this.callerWith("secret")).catch((second: unknown) => {
        // The secret may be another cluster's. That it opens no connection must not hide what the server said.
        throw second instanceof StoreError && second.code === "connection" && second.outcome === "not-applied" ? error : second;
      });
    }
  }

  private hasUntriedSecret(tried: Proof): boolean {
    const { secret, login, spareSecret } = this.options;
    return secret === undefined ? spareSecret?.().secret !== undefined : tried === "given" && login !== undefined;
  }

  /** Tries the login once, so that its failure is not taken for that of each server. Rejects if the password is wrong. */
  private async tryLogin({ waitsForStart }: { readonly waitsForStart: boolean }): Promise<StoreError | undefined> {
    if (this.options.login === undefined) {
      return undefined;
    }
    try {
      await keepAlive(this.callerWith("given").read(STATUS, {}, { isBackground: !waitsForStart }));
      return undefined;
    } catch (error) {
      if (!(error instanceof StoreError) || hasServerCode(error, "auth-failed")) {
        throw error;
      }
      return refusalOf(error) === "refuses us" ? undefined : error;
    }
  }

  private callerWith(proof: Proof): Caller {
    const caller = this.callers.getOrInsertComputed(
      proof,
      // A status must show a server of another cluster too, and a change names the cluster that it is for.
      () => new Caller(this.options.endpoints, { ...optionsWith(proof, this.options), failsFast: true, follows: undefined }),
    );
    caller.servers.discovered([...this.members]);
    return caller;
  }
}

function optionsWith(proof: Proof, options: AdminOptions): CallerOptions {
  if (proof === "given") {
    return options;
  }
  const later = { ...options, login: undefined, waitForStartMs: 0 }; // the first try has waited
  if (proof === "no login" || options.secret !== undefined) {
    return later;
  }
  const { secret, readSecret } = options.spareSecret?.() ?? {};
  return { ...later, secret, files: { ...options.files, readSecret } };
}
