/**
 * The calls of synod.Trial, which a server only hands on: `synod up` answers them.
 * Programs on other machines are turned away, whatever they can prove: breaking a cluster is for the local user only.
 */

import { pathOf } from "../../grpc/terms/path.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { Trial } from "../gen/trial_pb.ts";
import { type Rpc, raw } from "../rpc/rpc.ts";
import type { ApiError } from "../rpc/terms/synod-errors.ts";

/** Passes the named method on to be answered. It may keep `message`. */
export type TrialCall = (method: string, message: Uint8Array) => Promise<Uint8Array | ApiError>;

const FROM_ELSEWHERE = "Only programs on the machine of the cluster may break it: open the page there, at 127.0.0.1.";

/** `call` is null where `synod up` did not start this server. */
export function trialService(call: TrialCall | null): readonly Rpc[] {
  return Object.values(Trial.method).map((method) =>
    raw(method, { access: "owner", needs: "nothing" }, (message, { responder, stream }) => {
      if (call === null) {
        responder.fail(stream, GRPC_STATUS.UNIMPLEMENTED, `no method ${pathOf(method)}`);
      } else if (!responder.caller.isLoopback) {
        responder.fail(stream, GRPC_STATUS.PERMISSION_DENIED, FROM_ELSEWHERE);
      } else {
        void call(method.name, new Uint8Array(message)).then((answer) =>
          answer instanceof Uint8Array ? responder.reply(stream, answer) : responder.fail(stream, answer.status, answer.text),
        );
      }
    }),
  );
}
