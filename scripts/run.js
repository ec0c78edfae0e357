/** `npm run bench`, `npm run check` and `npm run release`: builds, and runs the program that the first word names. The other words are its own. */

import { spawnSync } from "node:child_process";
import { join } from "node:path";

/** The file and the purpose of each program. The one named "" runs if no name is given. */
const PROGRAMS = {
  bench: {
    "": ["bench/throughput/main.ts", "rates, latency and CPU time beside etcd; --help lists its flags"],
    all: ["bench/all.ts", "every table of docs/internals/performance.md"],
    wide: ["bench/wide/main.ts", "CPU time of every feature through each interface, at two sizes, beside etcd"],
    counts: ["bench/call-cost/main.ts", "bytes, system calls and instructions for a call; they repeat on a busy machine"],
    large: ["bench/large-store/main.ts", "large answers and greedy clients"],
    keys: ["bench/many-keys/main.ts", "the commands on 17 million keys, or on as many as you name"],
    queue: ["bench/queue/main.ts", "the client's work queue, beside etcd's recipe and BullMQ, and with 400,000 delayed jobs"],
    quotas: ["bench/quotas/main.ts", "what the quotas of prefixes cost a put, and a quota on a million keys"],
    console: ["bench/console/main.ts", "how soon the web console shows 100,000 keys, and what it costs its server"],
    soak: ["bench/soak/main.ts", "memory and disk of a small store over two hours, beside etcd"],
    memory: ["bench/memory-limit/main.ts", "the peak of memory under a limit, with large deletes, watchers and slow readers"],
    move: ["test/tools/real/move-pause.ts", "the pause of writes when a mirror moves a cluster"],
    start: ["bench/start/main.ts", "a start, a get and an idle server: the executable beside the last release"],
    waits: ["bench/restart-restore/main.ts", "restart, backup, restore and catch-up of a large store"],
    archive: ["bench/archive/speed.ts", "continuous backup"],
    "archive-memory": ["bench/archive/memory.ts", "its memory after a long log, with many parts, and through a large delete"],
    sim: ["bench/simulator/main.ts", "the simulator's speed and coverage"],
  },
  check: {
    campaign: ["test/server/campaign/main.ts", "real servers under faults and load"],
    "bad-days": ["test/server/bad-days/main.ts", "outages, beside etcd"],
    fuzz: ["test/server/fuzz/main.ts", "hostile callers and damaged files"],
    differential: ["test/client/etcd/main.ts", "random requests to Synod and etcd"],
    kubernetes: ["test/tools/real/kubernetes.ts", "a real kube-apiserver"],
    flood: ["test/tools/real/flood.ts", "a flood of Events at a real kube-apiserver"],
    patroni: ["test/tools/real/patroni.ts", "PostgreSQL under Patroni"],
    "round-trip": ["test/tools/real/round-trip.ts", "Kubernetes' data from etcd to Synod and back"],
    deploy: ["test/release/deploy/main.ts", "the image under podman, and the chart and kubeadm under a kubelet"],
    chart: ["test/release/deploy/controllers.ts", "the chart under Kubernetes' controllers"],
  },
  release: {
    "": ["scripts/release.js", "pack the archive and both packages; with a version, such as 1.2.3, set it first"],
    samples: ["test/release/make-samples.ts", "record the data that a commit writes"],
    torn: ["test/release/make-torn-sample.ts", "record files of 0.2.0 with a wrong state hash"],
    archive: ["test/release/make-archive-sample.ts", "record the archive that a commit writes"],
  },
};

const [script, ...words] = process.argv.slice(2);
const programs = PROGRAMS[script];
const name = /^[a-z][a-z-]*$/.test(words[0] ?? "") ? words.shift() : "";
const rows = Object.entries(programs).map(([one, [, purpose]]) => `  ${(one || "(no name)").padEnd(16)}${purpose}\n`);
const usage = `Usage: npm run ${script} -- NAME [flags]\n\n${rows.join("")}`;
const isKnown = Object.hasOwn(programs, name);

if (name === "help" || (name === "" && words.includes("--help"))) {
  console.log(usage);
  if (name === "help" || script !== "bench") {
    process.exit(0); // the plain benchmark goes on to list its flags
  }
} else if (!isKnown) {
  console.error(`Error: ${name === "" ? "a name is missing" : `there is no "${name}"`}\n${usage}`);
  process.exit(2);
}

const [file] = programs[name];
const pathOf = (relative) => join(import.meta.dirname, `../${relative}`);
if (spawnSync(process.execPath, [pathOf("scripts/prepare.js"), "--all"], { stdio: "inherit" }).status !== 0) {
  process.exit(1);
}
// In this process, so that the program gets the signals and sets the exit status.
process.argv.splice(1, Infinity, pathOf(file), ...words);
await import(`../${file}`);
