/**
 * Programs on Debian's python-etcd3, and OpenStack's tooz by gRPC and by JSON, and Patroni, run on Synod. Their steps are in the scripts.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { withCluster } from "../support/cluster.js";
import { ROOT, runProgram } from "../support/processes.js";

/** Debian's own: another one first in the PATH would not have its packages. */
const PYTHON = "/usr/bin/python3";
const HAS_MODULE = "import importlib.util, sys; sys.exit(importlib.util.find_spec(sys.argv[1]) is None)";

function lacks(module: string): string | false {
  return spawnSync(PYTHON, ["-c", HAS_MODULE, module]).status === 0 ? false : `the module ${module} is not installed: see .ci/run`;
}

test("Python", async (t) => {
  await withCluster({ size: 1 }, async (cluster) => {
    const [, port = ""] = cluster.server(0).clientAddress.split(":");
    const run = (program: string, module = program) =>
      t.test(program, { skip: lacks(module) }, async () => {
        const { status, stdout, stderr } = await runProgram(PYTHON, ["-B", join(ROOT, "test", "etcd", `python-${program}.py`), port]);
        assert.equal(status, 0, stdout + stderr);
      });
    await Promise.all([run("etcd3"), run("tooz"), run("etcd3gw", "tooz"), run("patroni")]);
  });
});
