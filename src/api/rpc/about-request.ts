/** What a request is about, for the audit log, if the gate refuses it before any handler has read it. It must never pick a password. */
import type { DescMethod } from "@bufbuild/protobuf";
import { MalformedBytes } from "../../base/bytes.ts";
import { utf8Encode } from "../../base/utf8.ts";
import { PERMISSION_TYPES } from "../../core/kv/auth/codec.ts";
import { Auth, Lease } from "../gen/etcd/rpc_pb.ts";
import { type About, hexOf } from "./audit/writes.ts";
import { isProved } from "./lapse.ts";
import { decode } from "./messages.ts";
import type { Rpc } from "./rpc.ts";
import { Refusal } from "./terms/etcd-errors.ts";
import type { Who } from "./who.ts";

/** The APIs give the same thing the same name, except that `name` is a user, a role, or the bytes of a lock or an election. */
type Fields = {
  readonly key?: Uint8Array | string;
  readonly rangeEnd?: Uint8Array;
  readonly name?: Uint8Array | string;
  readonly user?: string;
  readonly role?: string;
  readonly perm?: { readonly permType: number; readonly key: Uint8Array; readonly rangeEnd: Uint8Array };
  readonly leader?: { readonly key: Uint8Array };
  readonly ID?: bigint;
};

const NAMES_A_ROLE: readonly DescMethod[] = [Auth.method.roleAdd, Auth.method.roleGrantPermission];
/** A longer request of a caller without a login is not read: every two bytes of it may be a compare. */
const STRANGERS_BYTES_MAX = 8192;

export function aboutRequest({ method, about }: Pick<Rpc, "method" | "about">, message: Uint8Array, who: Who): About {
  if (message.length > STRANGERS_BYTES_MAX && (who.identity.proof === "none" || !isProved(who))) {
    return {};
  }
  try {
    return about?.(message, who) ?? aboutFields(method, decode(method.input, message) as Fields);
  } catch (error) {
    if (error instanceof MalformedBytes || error instanceof Refusal) {
      return {};
    }
    throw error;
  }
}

function aboutFields(method: DescMethod, { key, rangeEnd, name, user, role, perm, leader, ID }: Fields): About {
  if (method.parent === Lease) {
    return { target: ID ? `lease ${hexOf(ID)}` : undefined };
  }
  const [text, bytes] = typeof name === "string" ? [name, undefined] : [undefined, name];
  return {
    ...(NAMES_A_ROLE.includes(method) ? { role: text } : { target: user ?? text, role }),
    permission: perm && PERMISSION_TYPES[perm.permType],
    key: typeof key === "string" ? utf8Encode(key) : (key ?? perm?.key ?? leader?.key ?? bytes),
    rangeEnd: rangeEnd ?? perm?.rangeEnd,
  };
}
