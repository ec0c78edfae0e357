/** Renewals at a server that is behind its cluster, with users on. The test ends the read rounds itself. */

import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { OPERATOR } from "../../../core/kv/auth/model.ts";
import { leaseId } from "../../../core/kv/model.ts";
import { bytes } from "../../../core/kv/testing/kit.ts";
import { idOf, permit, runAs, storeWith } from "../../../core/kv/testing/users.ts";
import type { ReadWaiter } from "../../../core/server/requests/reads.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { NodeClock } from "../../../main/adapters/node-clock.ts";
import { ANONYMOUS } from "../../rpc/terms/identity.ts";
import { Who } from "../../rpc/who.ts";
import { keepAliveHandler } from "./keep-alive.ts";

const nothing = (): void => {};

/** What becomes of ada's renewal of a lease with `key`, of which the server learns only in the read round. */
async function renewLate(key: string): Promise<readonly string[]> {
  const store = storeWith({ ada: [permit("readwrite", "own")] });
  const rounds: ReadWaiter[] = [];
  const heard: string[] = [];
  const leases = { renew: () => heard.push("renewed") };
  const server = {
    store,
    leases,
    coordinator: "a:1",
    clock: new NodeClock(),
    nowMicros: () => 0,
    read: (round: ReadWaiter) => rounds.push(round),
  };
  const guard = { server, logins: { lapseOf: nothing }, audit: { isOn: false } };
  const stream = {
    caller: { address: "127.0.0.1:1" },
    deadlineMs: () => undefined,
    onMessage: (take: (message: Uint8Array) => void) => take(Uint8Array.of(8, 7)),
    onHalfClose: nothing,
    onDrain: nothing,
    end: (status: number) => heard.push(`ended ${status}`),
  };
  const ada = { ...ANONYMOUS, id: idOf(store, "ada"), proof: "token" };
  const who = new Who({ guard, path: "", access: "writer" } as never, stream.caller as never, [], ada as never);
  keepAliveHandler({ server, guard: { add: () => {} }, config: { requestTimeoutMs: 1000 } } as never)(stream as never, who);
  await new Promise(setImmediate);
  runAs(store, OPERATOR, { kind: "grantLease", lease: leaseId(7n), ttlSeconds: 60 });
  runAs(store, OPERATOR, { kind: "put", key: bytes(key), value: bytes(""), lease: leaseId(7n) });
  rounds.pop()?.answer();
  await new Promise(setImmediate);
  return heard;
}

test("a lease that this server does not know yet is judged by its keys all the same", async () => {
  deepEqual(await renewLate("own"), ["renewed"]);
  deepEqual(await renewLate("foreign"), [`ended ${GRPC_STATUS.PERMISSION_DENIED}`]);
});
