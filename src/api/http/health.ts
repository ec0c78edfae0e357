/** The answer to `/health`, in etcd's words: whether requests are answered, and no alarm stands in the way. */
import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { utf8Encode } from "../../base/utf8.js";
import { AlarmType, KV, Maintenance } from "../../gen/etcd/rpc_pb.js";
import type { Caller } from "../../grpc/caller.js";
import { pathOf } from "../../grpc/path.js";
import type { Handlers } from "../../grpc/service.js";
import type { Failure } from "../calls.js";
import { Refusal } from "../etcd/errors.js";
import { decode, encode } from "../messages.js";
import { type Outcome, UnaryCall } from "./unary-call.js";

/** A server that takes longer to answer itself is not healthy. */
const PROBE_MS = 5000;

/** Why the server is not healthy; empty where it is. `exclude` names alarms that do not count, `serializable` asks this server alone. */
export async function flawOf(handlers: Handlers, caller: Caller, query: URLSearchParams): Promise<string> {
  const serializable = query.get("serializable") === "true";
  try {
    const { alarms } = await ask(handlers, caller, Maintenance.method.alarm, {});
    const alarm = alarms.map((one) => AlarmType[one.alarm]).find((name) => !query.getAll("exclude").includes(name));
    if (alarm !== undefined) {
      return `ALARM ${alarm}`;
    }
    const { leader } = await ask(handlers, caller, Maintenance.method.status, {});
    if (leader === 0n && !serializable) {
      return "RAFT NO LEADER";
    }
    await tryRead(handlers, caller, serializable);
    return "";
  } catch (error) {
    if (error instanceof Refusal) {
      return `RANGE ERROR:${error.message}`;
    }
    throw error;
  }
}

/** Reads a key that need not exist. Rejects with a Refusal. */
export async function tryRead(handlers: Handlers, caller: Caller, serializable: boolean): Promise<undefined> {
  await ask(handlers, caller, KV.method.range, { key: utf8Encode("health"), keysOnly: true, serializable });
}

/** Makes a call of this server's own. Rejects with a Refusal. */
export function ask<In extends DescMessage, Out extends DescMessage>(
  { unary }: Handlers,
  caller: Caller,
  method: DescMethodUnary<In, Out>,
  init: MessageInitShape<In>,
): Promise<MessageShape<Out>> {
  return new Promise((resolve, reject) => {
    const refuse = (failure: Failure): void => reject(new Refusal(failure));
    const done = (outcome: Outcome): void => (outcome instanceof Uint8Array ? resolve(decode(method.output, outcome)) : refuse(outcome));
    const call = new UnaryCall({ ...caller, isSelf: true }, [], done, PROBE_MS);
    unary.get(pathOf(method))?.(encode(method.input, init), call, 1);
  });
}
