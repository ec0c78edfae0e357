/** The calls that a server hands to `synod up`: as they came, for callers on this machine only, and closed without the secret. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Caller, callerOf } from "../../grpc/terms/caller.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { type Outcome, UnaryCall } from "../../main/http/unary-call.ts";
import { barAt } from "../rpc/access.ts";
import type { ApiError } from "../rpc/terms/synod-errors.ts";
import { handlersOf } from "../testing/handlers.ts";
import { trialService } from "./trial-service.ts";

const FAULT = "/synod.Trial/Fault";
const SECRET = { kind: "secret", fingerprint: "f" } as const;

/** Sends a Fault from `remoteAddress`. Returns the answer, and the calls that reached `synod up`. */
async function ask(remoteAddress: string, answer: Uint8Array | ApiError): Promise<{ outcome: Outcome; asked: string[] }> {
  const asked: string[] = [];
  const rpcs = trialService(async (method, message) => {
    asked.push(`${method} ${message.join()}`);
    return answer;
  });
  const outcome = await new Promise<Outcome>((resolve) => {
    const caller: Caller = { ...callerOf({ remoteAddress, remotePort: 1 }), proof: SECRET };
    handlersOf(rpcs).unary.get(FAULT)?.(Uint8Array.of(1, 2), new UnaryCall(caller, [], resolve), 1);
  });
  return { outcome, asked };
}

test("a call from this machine is handed on, and its answer comes back", async () => {
  assert.deepEqual(await ask("127.0.0.1", Uint8Array.of(3)), { outcome: Uint8Array.of(3), asked: ["Fault 1,2"] });
  const { outcome } = await ask("::1", { status: GRPC_STATUS.FAILED_PRECONDITION, text: "Server 1 does not run." });
  assert.ok(!(outcome instanceof Uint8Array) && outcome.text === "Server 1 does not run.");
});

test("a call from another machine reaches nobody, whatever its caller knows", async () => {
  const { outcome, asked } = await ask("10.0.0.7", Uint8Array.of(3));
  assert.ok(!(outcome instanceof Uint8Array) && outcome.status === GRPC_STATUS.PERMISSION_DENIED);
  assert.deepEqual(asked, []);
});

test("without the secret every call is refused", () => {
  const rpcs = trialService(async () => Uint8Array.of());
  const bar = barAt("anybody", rpcs);
  const caller = callerOf({ remoteAddress: "127.0.0.1", remotePort: 1 });
  for (const { path } of rpcs) {
    assert.equal(bar(path, caller)?.status, GRPC_STATUS.UNAUTHENTICATED, path);
    assert.equal(bar(path, { ...caller, proof: SECRET }), undefined, path);
  }
});
