/** The memory limit in made-up trees of /proc and /sys. */
import { equal } from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir, totalmem } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { freeMemoryBytes, machineMemoryBytes } from "./machine-memory.ts";

const V1_UNLIMITED = "9223372036854771712";
const V1 = "5:cpu,cpuacct:/other\n4:memory:/a/b\n0::/other";

/** The content of /proc/self/cgroup, the files below /sys/fs/cgroup, and the limit. */
const CASES: Record<string, readonly [string, Record<string, string | number>, number]> = {
  "v2: a slice limits its service": ["0::/a/b", { "a/memory.max": 2000, "a/b/memory.max": "max", "a/c/memory.max": 1 }, 2000],
  "v2: the own limit is the least": ["0::/a/b", { "a/memory.max": 2000, "a/b/memory.max": 1000 }, 1000],
  "v2: a container sees its cgroup as the root": ["0::/", { "memory.max": 3000, "memory.high": "max" }, 3000],
  "v2: throttling counts, and a reservation does not": ["0::/a", { "a/memory.max": 3000, "a/memory.high": 2000, "a/memory.low": 1 }, 2000],
  "v2: no limit": ["0::/a", { "a/memory.max": "max" }, totalmem()],
  "v1: a parent limits": [V1, { "memory/a/memory.limit_in_bytes": 2000, "memory/a/b/memory.limit_in_bytes": V1_UNLIMITED }, 2000],
  "v1: the soft limit does not count": [V1, { "memory/a/b/memory.limit_in_bytes": 2000, "memory/a/b/memory.soft_limit_in_bytes": 1 }, 2000],
  "v1: a container's cgroup is mounted as the root": [V1, { "memory/memory.limit_in_bytes": 3000 }, 3000],
  "v1: no limit": [V1, { "memory/memory.limit_in_bytes": V1_UNLIMITED }, totalmem()],
  "no cgroups": ["", {}, totalmem()],
};

for (const [name, [own, files, limit]] of Object.entries(CASES)) {
  test(name, (t) => {
    const root = mkdtempSync(join(tmpdir(), "synod-test-"));
    t.after(() => rmSync(root, { recursive: true }));
    const write = (path: string, content: string | number): void => {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), `${content}\n`);
    };
    write("proc/self/cgroup", own);
    for (const [path, content] of Object.entries(files)) {
      write(`sys/fs/cgroup/${path}`, content);
    }
    equal(machineMemoryBytes(root), limit);
    if (limit < totalmem()) {
      for (const path of Object.keys(files)) {
        write(`sys/fs/cgroup/${dirname(path)}/memory.stat`, "file 500\nanon 300\ntotal_cache 500\ntotal_rss 300");
      }
      equal(freeMemoryBytes(root), limit - 300);
    }
  });
}
