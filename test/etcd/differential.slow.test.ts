/** A short run of the comparison with a real etcd; `npm run check -- differential` makes a long one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LACKS_ETCD } from "../support/etcd.js";
import { withBoth } from "../support/stores.js";
import { compareWithEtcd } from "./differential.js";

const OPERATIONS = 3000;

test("random requests get the same answers as from etcd", {
  skip: LACKS_ETCD,
}, async () => {
  await withBoth(async (endpoints) => {
    const tally = await compareWithEtcd({ endpoints, seed: 15, operations: OPERATIONS });
    for (const name of ["Range", "Put", "DeleteRange", "Txn", "Compact", "LeaseGrant", "LeaseRevoke", "LeaseTimeToLive", "LeaseLeases"]) {
      const { asked = 0, refused = 0 } = tally.get(name) ?? {};
      assert.ok(asked - refused > 0, `${name} was answered`);
    }
  });
});
