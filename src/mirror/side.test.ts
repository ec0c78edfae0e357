import { equal } from "node:assert/strict";
import { test } from "node:test";
import { LOOKING_UP } from "../client/calls/line.ts";
import { StoreError } from "../client/error.ts";
import { Side } from "./side.ts";

const LOOKUP = new StoreError("no DNS yet", { code: "connection" }, { code: LOOKING_UP });
const TIMEOUT = new StoreError("no answer", { code: "timeout" });

async function clusterAfter(...failures: StoreError[]) {
  const at = async () => (failures.length > 0 ? Promise.reject(failures.shift()) : { header: { clusterId: 7n } });
  const side = new Side("source", { caller: { at } } as never, { signal: new AbortController().signal } as never);
  return (await side.headerAt("db.test:2379", { waitsForDns: true }))?.clusterId;
}

test("a server does not count as silent if its lookup took most of an attempt", async () => {
  equal(await clusterAfter(LOOKUP, LOOKUP, TIMEOUT), 7n);
  equal(await clusterAfter(LOOKUP, TIMEOUT, TIMEOUT), undefined);
});
