/** `npm run bench -- distance`: joining members, and links with a delay and a speed, beside etcd. See docs/internals/performance.md. */
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { CutNetwork, UNSHARE, whyNoNamespaces } from "../../test/support/cut-network.js";
import { fail, flagsOf, numberOf } from "../../test/support/flags.js";
import { Links } from "../../test/support/links/links.js";
import { relayPackets } from "../../test/support/links/packet-relay.js";
import { MACHINE_TEXT, tableOf, writeResult } from "../../test/support/page.js";
import { ending, ROOT } from "../../test/support/processes.js";
import { etcdIfAny, type System, synodAt } from "../common/systems.js";
import { type Figures, ROWS, type Row } from "./rows.js";
import { SIZE, Trio, type Wiring } from "./trio.js";

/** Set for the run below `unshare`. */
const INSIDE = "BENCH_OWN_NETWORK";
const NAMES = ROWS.map(({ name }) => name);
const HELP = `Usage: npm run bench -- distance [options]

  --rows A,B       only these of ${NAMES.join(", ")}
  --only STORE     synod or etcd
  --seconds N      how long each load lasts; default 8
  --size X         scales the data of replace and catch-up: from 0.001 to 1, which is the default
  --tcp            real TCP between network namespaces; needs root, /dev/net/tun and perl
  --loss PERCENT   with --tcp, the packets lost in each direction; default 1
  --checkout DIR   measure the Synod that is built there; default this one
  --keep           keep the servers' logs and data
  --write          save this run as bench/results/distance.md, or distance-tcp.md`;

const flag = { type: "boolean", default: false } as const;
const text = { type: "string" } as const;
const options = {
  rows: text,
  only: text,
  seconds: text,
  size: text,
  tcp: flag,
  loss: text,
  checkout: text,
  keep: flag,
  write: flag,
  help: flag,
};
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- distance --help");
if (flags.help) {
  console.log(HELP);
  process.exit(0);
}
const size = numberOf("size", flags.size ?? "1", { min: 0.001, max: 1, isWhole: false });
const seconds = numberOf("seconds", flags.seconds ?? "8", { min: 1, max: 120, isWhole: false });
const lossPercent = numberOf("loss", flags.loss ?? "1", { min: 0, max: 20, isWhole: false });
const rows = (flags.rows?.split(",") ?? NAMES).map(
  (name) => ROWS.find((row) => row.name === name) ?? fail(`--rows ${name}: give some of ${NAMES.join(", ")}`),
);
if (flags.loss !== undefined && !flags.tcp) {
  fail("--loss needs --tcp");
}
if (![undefined, "synod", "etcd"].includes(flags.only)) {
  fail(`--only ${flags.only}: give synod or etcd`);
}
// Before the machine's network is left, because etcd may have to be fetched.
const systems = [
  ...(flags.only === "etcd" ? [] : [synodAt(resolve(flags.checkout ?? ROOT))]),
  ...(flags.only === "synod" ? [] : etcdIfAny()),
];

/** Runs this program again in namespaces of its own, and ends with it. */
async function runInside(): Promise<never> {
  const obstacle = whyNoNamespaces();
  if (obstacle !== null) {
    fail(`--tcp needs network namespaces: ${obstacle}`);
  }
  const [command, ...args] = UNSHARE;
  const child = spawn(command, [...args, ...process.argv], { stdio: "inherit", env: { ...process.env, [INSIDE]: "1" } });
  process.on("exit", () => child.kill());
  process.exit((await ending(child)).status ?? 1);
}

async function wire(): Promise<Wiring> {
  const links = new Links(SIZE);
  if (!flags.tcp) {
    return { links, lossPercent: 0 };
  }
  await (process.env[INSIDE] === undefined && runInside());
  const network = new CutNetwork(SIZE);
  relayPackets(network, SIZE, links);
  return { links, lossPercent, network };
}

/** No figures if the row's steps could not be taken. */
async function measure(system: System, row: Row): Promise<Figures> {
  const trio = await Trio.start(system, wiring, row.roundTripMs);
  try {
    const figures = await row.measure(trio, { size, seconds });
    trio.servers.cluster.assertNoCrash();
    console.error(
      `${row.name}, ${system.name}: ${Object.entries(figures)
        .map(([name, value]) => `${name} ${cellOf(value)}`)
        .join("; ")}`,
    );
    return figures;
  } catch (error) {
    trio.servers.cluster.showLogs();
    console.error(`${row.name}, ${system.name}:`, error);
    process.exitCode = 1;
    return {};
  } finally {
    await trio.servers.close(flags.keep);
  }
}

function cellOf(value: number | undefined): string {
  return value === undefined ? "**failed**" : value.toFixed(Number.isInteger(value) || value >= 100 ? 0 : 2);
}

const wiring = await wire();
const lines: string[][] = [];
for (const row of rows) {
  const sides: Figures[] = [];
  for (const system of systems) {
    sides.push(await measure(system, row));
  }
  const [first = "", ...others] = new Set(sides.flatMap(Object.keys));
  lines.push(...[first, ...others].map((name) => [name === first ? row.name : "", name, ...sides.map((side) => cellOf(side[name]))]));
}
const means = flags.tcp
  ? `Real TCP (${readFileSync("/proc/sys/net/ipv4/tcp_congestion_control", "utf8").trim()}), with ${lossPercent} % loss each way on delayed links.`
  : "Streams through a relay, without loss.";
const table = tableOf(["row", "figure", ...systems.map(({ name, version }) => `${name} ${version}`)], lines);
const page = `${table}\n\n${means} One run, with loads of ${seconds} s.\n${MACHINE_TEXT}`;
console.log(`\n${page}`);
if (flags.write) {
  writeResult(flags.tcp ? "distance-tcp.md" : "distance.md", page);
}
process.exit();
