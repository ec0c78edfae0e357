/** Our own services by JSON: every call in the proto files gets a route without being listed here. */

import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { FILES } from "../../api/rpc/catalog.ts";
import { routesOf } from "../../api/rpc/rpc.ts";
import { declaredCalls } from "../../api/testing/table.ts";
import { ask, serve } from "./testing/serving.ts";

test("every call of every service of ours has a path", async () => {
  const routes = routesOf((await declaredCalls()).client);
  const own = FILES.flatMap(({ services }) => services).filter(({ file }) => file.proto.package === "synod");
  ok(own.length > 0);
  for (const { name, methods } of own) {
    for (const method of methods) {
      equal(routes.get(`/synod/${name}/${method.name}`), method);
    }
  }
});

test("a call answers as in gRPC, with 64 bits exact; one without a handler says so", async (t) => {
  const { port } = await serve(t);
  const { status, text, headers } = await ask(port, "/synod/Admin/Status", { body: "{}" });
  deepEqual([status, headers["content-type"]], [200, "application/json"]);
  deepEqual(JSON.parse(text), {
    version: "1.2.3",
    decided_slot: `${2n ** 60n}`,
    configuration: { epoch: "1", settled: false },
  });
  equal((await ask(port, "/synod/Admin/Nothing")).status, 404);
  equal((await ask(port, "/synod/Admin/Status", { method: "GET" })).status, 405);
  const barred = await ask(port, "/synod/Admin/Handover");
  deepEqual([barred.status, (JSON.parse(barred.text) as { readonly code: number }).code], [401, 16]);
  const missing = await ask(port, "/v3/kv/compaction");
  deepEqual([missing.status, JSON.parse(missing.text).message], [501, "no method /etcdserverpb.KV/Compact"]);
});
