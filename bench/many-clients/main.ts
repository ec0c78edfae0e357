/** `npm run bench -- crowd`: the CPU time that a server spends on many clients of the same keys. See docs/internals/performance.md. */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { fail, flagsOf, numberOf } from "../../test/support/flags.js";
import { tableOf } from "../../test/support/page.js";
import { ROOT } from "../../test/support/processes.js";
import type { Servers } from "../../test/support/stores.js";
import { cpuSince } from "../../test/support/usage.js";
import { ratioText } from "../common/chart.js";
import { spread } from "../common/statistics.js";
import { etcdIfAny, type System, start, synodAt } from "../common/systems.js";
import { fullName, numberText } from "../common/text.js";
import { CASES, type Case } from "./cases.js";
import { type CrowdClient, GrpcClient, JsonClient } from "./clients.js";

/** The work of setting a scene ends in this time, and so does work that a case puts off. */
const SETTLE_MS = 500;
const PROTOCOLS = { gRPC: GrpcClient, JSON: JsonClient };
const NAMES = CASES.map(({ name }) => name);
const HELP = `Usage: npm run bench -- crowd [options]

  --cases A,B    only these of ${NAMES.join(", ")}
  --clients N    default 100, each with a connection of its own
  --rounds N     default 3, each with a new server of each store
  --compare DIR  against the Synod that is built in this folder, in place of etcd
  --alone        without etcd`;

async function cpuMsOf(servers: Servers, { prepare }: Case, clients: readonly CrowdClient[], prefix: string): Promise<number> {
  try {
    const work = await prepare({ servers, clients, prefix });
    await sleep(SETTLE_MS);
    const usedMicros = cpuSince([servers.cluster.server(0).pid ?? 0]);
    await work();
    await sleep(SETTLE_MS);
    return usedMicros() / 1000;
  } finally {
    for (const client of clients) {
      client.close();
    }
  }
}

/** The CPU time of a new server, by case and protocol. */
async function measure(system: System): Promise<ReadonlyMap<string, number>> {
  const servers = await start(system, 1);
  const figures = new Map<string, number>();
  try {
    for (const one of cases) {
      for (const [protocol, Client] of Object.entries(PROTOCOLS)) {
        const name = `${one.name} ${protocol}`;
        const clients = Array.from({ length: clientCount }, () => new Client(servers.endpoint(0)));
        const ms = await cpuMsOf(servers, one, clients, name);
        console.error(`${fullName(system)}, ${name}: ${numberText(ms)} ms`);
        figures.set(name, ms);
      }
    }
  } finally {
    await servers.close();
  }
  return figures;
}

const flag = { type: "boolean", default: false } as const;
const text = { type: "string" } as const;
const options = {
  cases: text,
  clients: { ...text, default: "100" },
  rounds: { ...text, default: "3" },
  compare: text,
  alone: flag,
  help: flag,
};
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- crowd --help");
if (flags.help) {
  console.log(HELP);
  process.exit(0);
}
const clientCount = numberOf("clients", flags.clients, { min: 1, max: 5000, isWhole: true });
const rounds = numberOf("rounds", flags.rounds, { min: 1, max: 99, isWhole: true });
const cases = (flags.cases?.split(",") ?? NAMES).map(
  (name) => CASES.find((one) => one.name === name.trim()) ?? fail(`--cases ${name}: give some of ${NAMES.join(", ")}`),
);
const systems = [synodAt(ROOT), ...(flags.compare === undefined ? (flags.alone ? [] : etcdIfAny()) : [synodAt(flags.compare)])];
const sides = systems.map((system) => ({ system, runs: [] as ReadonlyMap<string, number>[] }));
for (let round = 0; round < rounds; round++) {
  for (const { system, runs } of sides) {
    runs.push(await measure(system));
  }
}

function cellOf(name: string): string {
  const [ours = 0, theirs] = sides.map(({ runs }) => spread(runs.map((figures) => figures.get(name) ?? Number.NaN)).median);
  return theirs === undefined ? numberText(ours) : `${numberText(ours)} / ${numberText(theirs)} = **${ratioText(ours / theirs)}**`;
}

const protocols = Object.keys(PROTOCOLS);
const lines = cases.map(({ name, title }) => [title, ...protocols.map((protocol) => cellOf(`${name} ${protocol}`))]);
console.log(`\n${systems.map(fullName).join(" / ")}, ${clientCount} clients: the server's CPU time, as the median of ${rounds}.\n`);
console.log(tableOf(["case", ...protocols.map((protocol) => `${protocol}, ms`)], lines));
