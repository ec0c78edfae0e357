/** `npm run bench`, `npm run check` and `npm run release`: builds, and runs the program that the first word names. The other words are its own. */
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";

/** The file and the purpose of each program. The one named "" runs if no name is given. */
const PROGRAMS = {
  bench: {
    "": ["dist/bench/throughput/main.js", "rates, latency and CPU time beside etcd; --help lists its flags"],
    all: ["dist/bench/all.js", "every table of docs/internals/performance.md"],
    wide: ["dist/bench/wide/main.js", "CPU time of every feature through each interface, at two sizes, beside etcd"],
    counts: ["dist/bench/call-cost/main.js", "bytes, system calls and instructions for a call; they repeat on a busy machine"],
    large: ["dist/bench/large-store/main.js", "large answers and greedy clients"],
    queue: ["dist/bench/queue/main.js", "the client's work queue, beside the queue of etcd's recipes"],
    console: ["dist/bench/console/main.js", "how soon the web console shows 100,000 keys, and what it costs its server"],
    soak: ["dist/bench/soak/main.js", "memory and disk of a small store over two hours, beside etcd"],
    memory: ["dist/bench/memory-limit/main.js", "the peak of memory under a limit, with large deletes, watchers and slow readers"],
    move: ["dist/test/tools/real/move-pause.js", "the pause of writes when a mirror moves a cluster"],
    waits: ["dist/bench/restart-restore/main.js", "a restart with a long log, and a restore"],
    archive: ["dist/bench/archive/speed.js", "continuous backup"],
    "archive-memory": ["dist/bench/archive/memory.js", "its memory after a long log, with many parts, and through a large delete"],
    sim: ["dist/bench/simulator/main.js", "the simulator's speed and coverage"],
  },
  check: {
    campaign: ["dist/test/server/campaign/main.js", "real servers under faults and load"],
    "bad-days": ["dist/test/server/bad-days/main.js", "outages, beside etcd"],
    fuzz: ["dist/test/server/fuzz/main.js", "hostile callers and damaged files"],
    differential: ["dist/test/client/etcd/main.js", "random requests to Synod and etcd"],
    kubernetes: ["dist/test/tools/real/kubernetes.js", "a real kube-apiserver"],
    patroni: ["dist/test/tools/real/patroni.js", "PostgreSQL under Patroni"],
    "round-trip": ["dist/test/tools/real/round-trip.js", "Kubernetes' data from etcd to Synod and back"],
    deploy: ["dist/test/release/deploy/main.js", "the image under podman, and the chart and kubeadm under a kubelet"],
    chart: ["dist/test/release/deploy/controllers.js", "the chart under Kubernetes' controllers"],
  },
  release: {
    "": ["scripts/release.js", "with a version, such as 1.2.3: set it and pack both packages"],
    samples: ["dist/test/release/make-samples.js", "record the data that a commit writes"],
    torn: ["dist/test/release/make-torn-sample.js", "record files of 0.2.0 with a wrong state hash"],
    archive: ["dist/test/release/make-archive-sample.js", "record the archive that a commit writes"],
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
const pathOf = (relative) => fileURLToPath(new URL(`../${relative}`, import.meta.url));
if (file.startsWith("dist/") && spawnSync(process.execPath, [pathOf("scripts/prepare.js"), "--all"], { stdio: "inherit" }).status !== 0) {
  process.exit(1);
}
// In this process, so that the program gets the signals and sets the exit status.
process.argv.splice(1, Infinity, pathOf(file), ...words);
await import(`../${file}`);
