/** A short run of the comparison with a real etcd; `npm run check -- differential` makes a long one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdWithAllChecks, isRecent } from "../../support/etcd.ts";
import { withBoth } from "../../support/stores.ts";
import { compareWithEtcd } from "./differential.ts";

const OPERATIONS = 3000;
const ETCD = etcdWithAllChecks();
const CALLS = ["Range", "Put", "DeleteRange", "Txn", "Compact", "LeaseGrant", "LeaseRevoke", "LeaseTimeToLive", "LeaseLeases"];

test("random requests get the same answers as from etcd", {
  skip: ETCD === undefined && "needs etcd 3.5.30 or newer: set SYNOD_ETCD, or run `npm run check -- differential` once",
}, async () => {
  await withBoth(async (endpoints) => {
    const tally = await compareWithEtcd({ endpoints, seed: 15, operations: OPERATIONS });
    for (const name of isRecent(ETCD?.version ?? "") ? [...CALLS, "RangeStream"] : CALLS) {
      const { asked = 0, refused = 0 } = tally.get(name) ?? {};
      assert.ok(asked - refused > 0, `${name} was answered`);
    }
  }, ETCD?.program);
});
