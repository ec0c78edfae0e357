// Only in a full run.
/** A short run of the comparison with etcd while users are on; `npm run check -- differential --users` makes a long one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Auth } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { etcdWithAllChecks } from "../../support/etcd.ts";
import { withBoth } from "../../support/stores.ts";
import { compareUsers } from "./users-differential.ts";

const OPERATIONS = 3000;
const ETCD = etcdWithAllChecks();
const SKIP = ETCD === undefined && "needs etcd 3.5.30 or newer: set SYNOD_ETCD, or run `npm run check -- differential --users` once";
const CALLS = [...Auth.methods.map(({ name }) => name), "Range", "Put", "DeleteRange", "Txn", "Watch", "LeaseRevoke", "Compact", "Status"];

test("random requests of several users get the same answers as from etcd", { skip: SKIP }, async () => {
  await withBoth(async (endpoints) => {
    const tally = await compareUsers({ endpoints, seed: 1, operations: OPERATIONS });
    for (const name of CALLS.filter((one) => one !== "AuthStatus")) {
      const { asked = 0, refused = 0 } = tally.get(name) ?? {};
      assert.ok(refused > 0 && refused < asked, `${name} was answered, and was refused`);
    }
  }, ETCD?.program);
});
