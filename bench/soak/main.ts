/** `npm run bench -- soak`: memory and disk of a small store under hours of light load, on Synod and etcd at the same time. */
import { parseArgs } from "node:util";
import { MICROS_A_SECOND } from "../../src/base/time.ts";
import { flagsOf, numberOf } from "../../test/support/flags.ts";
import { HARDWARE_TEXT, writeResult } from "../../test/support/page.ts";
import { ROOT } from "../../test/support/processes.ts";
import type { Servers } from "../../test/support/stores.ts";
import { cpuSince, diskBytes, residentBytes } from "../../test/support/usage.ts";
import { pauseUntil } from "../../test/support/wait.ts";
import { etcdIfAny, inProduction, type System, start, synodAt } from "../common/systems.ts";
import { fullName } from "../common/text.ts";
import { SoakLoad } from "./load.ts";
import { type Sample, type Series, soakChart, soakTable } from "./report.ts";

const SAMPLES = 240;
const MS_A_MINUTE = 60_000;
const MIB = 2 ** 20;
const HELP = `Usage: npm run bench -- soak [options]

  --minutes N   its length; default 120
  --speed N     does everything N times as often, to see the growth of hours in minutes
  --node PATH   the Node.js on which Synod runs
  --chart       also draw bench/results/soak.svg`;

const flag = { type: "boolean", default: false } as const;
const text = (usual: string) => ({ type: "string", default: usual }) as const;
const options = { minutes: text("120"), speed: text("1"), node: text(process.execPath), chart: flag, help: flag } as const;
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- soak --help");
if (flags.help) {
  console.log(HELP);
  process.exit(0);
}
const minutes = numberOf("minutes", flags.minutes, { min: 0.01, max: 7 * 24 * 60, isWhole: false });
const speed = numberOf("speed", flags.speed, { min: 1, max: 1000, isWhole: false });
const synod = synodAt(ROOT, { node: flags.node });
const systems = [synod, ...etcdIfAny()];

async function sample(name: string, { cluster, pids }: Servers): Promise<Series> {
  const [from, usedMicros] = [performance.now(), cpuSince(pids)];
  const samples: Sample[] = [];
  for (let at = 0; at <= SAMPLES; at++) {
    const minute = (minutes * at) / SAMPLES;
    await pauseUntil(from + minute * MS_A_MINUTE);
    cluster.assertNoCrash();
    const residentMiB = Math.max(...pids.map(residentBytes)) / MIB;
    const diskMiB = Math.max(...cluster.servers.map(({ dataDir }) => diskBytes(dataDir))) / MIB;
    samples.push({ minute, residentMiB, diskMiB, cpuSeconds: usedMicros() / MICROS_A_SECOND });
    if (at % (SAMPLES / 12) === 0) {
      console.error(`${name}, minute ${minute.toFixed(1)}: ${residentMiB.toFixed(0)} MiB of memory, ${diskMiB.toFixed(0)} MiB on disk`);
    }
  }
  return { name, samples };
}

async function soak(system: System): Promise<Series> {
  const servers = await start(inProduction(system), 3);
  try {
    const load = new SoakLoad(servers.endpoints);
    await load.fill();
    const [series] = await Promise.all([sample(system.name, servers), load.run(minutes * MS_A_MINUTE, speed)]);
    for (const failure of new Set(load.failures)) {
      console.error(`FAILED on ${system.name}: ${failure}`);
      process.exitCode = 1;
    }
    return series;
  } finally {
    await servers.close();
  }
}

const all = await Promise.all(systems.map(soak));
console.log(`${systems.map(fullName).join(" and ")}, Node ${synod.node?.version}.\n${HARDWARE_TEXT}.\n\n${soakTable(all)}`);
if (flags.chart && process.exitCode === undefined) {
  writeResult("soak.svg", soakChart(all));
}
