/** What `synod archive revert` refuses before it reads a key. test/tools/archive has the command on real servers. */
import { throws } from "node:assert/strict";
import { test } from "node:test";
import { checkArguments, checkCluster } from "./revert-checks.ts";

test("it needs a point, and either a prefix or --all", () => {
  checkArguments("app/", { rev: "7" });
  checkArguments("", { all: true, at: "10m ago" });
  throws(() => checkArguments("", { rev: "7" }), /the prefix is missing or empty/);
  throws(() => checkArguments("app/", { all: true, rev: "7" }), /both given/);
  throws(() => checkArguments("app/", {}), /--at or --rev is missing/);
});

test("a state of another cluster, or from this one's future, needs the id of the running cluster", () => {
  const point = { clusterId: "00000000000000ab", revision: 7 };
  checkCluster(point, { clusterId: 0xabn, revision: 7 }, undefined);
  checkCluster(point, { clusterId: 0xcdn, revision: 9 }, "CD");
  checkCluster(point, { clusterId: 0xcdn, revision: 9 }, "205");
  checkCluster(point, { clusterId: 0xabn, revision: 6 }, "ab");
  throws(() => checkCluster(point, { clusterId: 0xcdn, revision: 9 }, "ab"), /but this is the cluster 0+cd/);
  throws(() => checkCluster(point, { clusterId: 0xabn, revision: 6 }, undefined), /only at 6/);
});
