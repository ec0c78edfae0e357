/** The calls of Synod's Admin service, made with the npm client's connections. It must never repeat a change whose outcome is unknown. */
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
import type { RequestOptions } from "../client/api.ts";
import { hasServerCode, isHandshakeRefused } from "../client/calls/call-error.ts";
import { Caller } from "../client/calls/caller.ts";
import { streamFromAny } from "../client/calls/read-stream.ts";
import type { CallerOptions } from "../client/calls/settings.ts";
import { checkWhole } from "../client/checks.ts";
import { StoreError } from "../client/error.ts";
import type { Method } from "../client/wire/protobuf.ts";
import { pathOf } from "../grpc/terms/path.ts";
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

type Target = MessageInitShape<typeof TargetSchema>;

/** The client waits this much longer than the server, so that it hears why the server gave up. Milliseconds. */
const ANSWER_MS = 500;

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

/** Whether a server has refused the caller's login, certificate or secret, or the lack of one. The call had no effect then. */
export function isCallerRefused(error: unknown): boolean {
  return (
    error instanceof StoreError && (error.code === "unauthenticated" || error.code === "permission-denied" || isHandshakeRefused(error))
  );
}

/** `options` with the spare secret as their only proof; undefined if there is none. */
export function bySpareSecret({ spareSecret, ...options }: AdminOptions): AdminOptions | undefined {
  const { secret, readSecret } = spareSecret?.() ?? {};
  return secret === undefined ? undefined : { ...options, login: undefined, secret, files: { ...options.files, readSecret } };
}

/** Connects when first used. Calls reject with a `StoreError`. All but `status` fall back on the spare secret. */
export class AdminClient {
  private readonly caller: Caller;
  private readonly options: AdminOptions;
  private spare: AdminClient | undefined;

  constructor(options: AdminOptions) {
    this.options = options;
    // A status must show a server of another cluster too, and a change names the cluster that it is for.
    this.caller = new Caller(options.endpoints, { ...options, failsFast: true, follows: undefined });
  }

  /**
   * One server's view of the cluster: that of `endpoint`, which need not be among the client's, or of the first that answers.
   * With `probe`, a voter first tries for up to 5 s whether it could answer a write, and tells the outcome in `stuck`.
   */
  status({
    endpoint,
    probe = false,
    ...options
  }: RequestOptions & { readonly endpoint?: string; readonly probe?: boolean } = {}): Promise<StatusResponse> {
    const method = methodOf(Admin.method.status);
    return endpoint === undefined ? this.caller.read(method, { probe }, options) : this.caller.at(endpoint, method, { probe }, options);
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
    const waitMs = options.timeoutMs ?? this.caller.settings.timeoutMs;
    const { first, rest } = await this.operate(options, async (caller, target) => {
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
    this.caller.servers.disconnect();
    this.spare?.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Makes an operator's call, and again with the spare secret if the caller is refused. That must not cover up a wrong password. */
  private async operate<T>(options: OperatorRequestOptions, call: (caller: Caller, target: Target) => Promise<T>): Promise<T> {
    try {
      return await call(this.caller, await this.target(options));
    } catch (error) {
      const isWrongPassword = error instanceof StoreError && hasServerCode(error, "auth-failed");
      const other = isCallerRefused(error) && !isWrongPassword ? bySpareSecret(this.options) : undefined;
      if (other === undefined) {
        throw error;
      }
      this.spare ??= new AdminClient(other);
      return await this.spare.operate(options, call).catch((second: unknown) => {
        throw isHandshakeRefused(second) ? error : second; // that another cluster's secret fails says nothing
      });
    }
  }

  private async target({ seen, ...options }: OperatorRequestOptions): Promise<Target> {
    const { clusterId, configuration } = seen ?? (await this.status(options));
    return { clusterId, epoch: configuration?.epoch ?? 0n };
  }
}
