// Only in a full run.
/** The storage layer of Kubernetes' API server passes the storage tests that Kubernetes exports. go/kubernetes/ lists them. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT, runProgram } from "../../support/processes.ts";
import type { Servers } from "../../support/stores.ts";
import { QUICK_PROGRESS, testWithControl } from "./control.ts";
import { GO } from "./toolchains.ts";

const RUN_MS_MAX = 600_000;
/** The suite retries no call, so a stall of a busy machine must not start an election. Synod's test servers are as patient. */
const etcdFlags = [...QUICK_PROGRESS.etcdFlags, "--election-timeout", "3000"];
const promised = Number(/all (\d+) storage tests/.exec(readFileSync(join(ROOT, "docs/etcd/compatibility.md"), "utf8"))?.[1]);
const options = { toolchain: GO, ...QUICK_PROGRESS, etcdFlags };

/** Runs the Go tests that the flag `selection` picks. */
function runSuite(servers: Servers, build: string, selection: string) {
  const args = ["-test.v", "-test.parallel=32", selection, `-endpoints=${servers.endpoints.join()}`];
  return runProgram(join(build, "kubernetes.test"), args, { withinMs: RUN_MS_MAX });
}

testWithControl("Kubernetes' storage tests", options, async (servers, build, t) => {
  const { status, stdout, stderr } = await runSuite(servers, build, "-test.skip=^TestModel$");
  const results = stdout.match(/--- \w+: TestStorage\/[^/ ]+(?= )/g) ?? [];
  const others = results.filter((result) => !result.includes("PASS:"));
  const count = `${results.length - others.length} of Kubernetes' ${results.length} storage tests pass on ${servers.kind}`;
  t.diagnostic(count);
  const complaints = stdout.replaceAll(/^(=== | *--- PASS| *feature_gate\.go).*\n/gm, "");
  assert.deepEqual({ status, others }, { status: 0, others: [] }, `${count}\n${complaints}${stderr}`);
  assert.equal(results.length, promised, "docs/etcd/compatibility.md gives another count");
});

testWithControl("Kubernetes' model of a store", options, async (servers, build) => {
  const { status, stdout, stderr } = await runSuite(servers, build, "-test.run=^TestModel$");
  assert.equal(status, 0, stdout + stderr);
  assert.match(stdout, /^--- PASS: TestModel /m);
});
