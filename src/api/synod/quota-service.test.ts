/** The list of quotas, asked of a state machine alone. */
import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { bytes, put } from "../../core/kv/testing/kit.ts";
import { callUnary, StoreBackend } from "../etcd/testing/store-backend.ts";
import { Quotas } from "../gen/quotas_pb.ts";
import { handlersOf } from "../testing/handlers.ts";
import { type QuotaOptions, quotaService } from "./quota-service.ts";

test("many lists at once leave time for other requests", async (t) => {
  const server = new StoreBackend();
  put(server.store, "a/k1", "");
  let nowMicros = 0;
  t.mock.method(server.clock, "nowMicros", () => (nowMicros += 1000)); // as if each list took a millisecond
  const handler = handlersOf(quotaService({ server } as unknown as QuotaOptions)).unary.get("/synod.Quotas/List");
  const { input, output } = Quotas.method.list;
  let answered = 0;
  const lists = Array.from({ length: 20 }, async () => {
    const ended = await callUnary(handler, [input, output], { prefix: bytes("a/") });
    ok("response" in ended);
    equal(ended.response.prefixBytes, 100n);
    answered++;
  });
  await nextTurn();
  ok(answered < lists.length, "all lists were made in one turn");
  await Promise.all(lists);
});
