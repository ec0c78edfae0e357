/** `npm run bench -- console`: how soon the web console shows a large, busy store, and what an open page costs its server. It prints a table. */
import { parseArgs } from "node:util";
import type { Page } from "playwright-core";
import { fail, flagsOf, numberOf } from "../../test/support/flags.ts";
import { MACHINE_TEXT, tableOf } from "../../test/support/page.ts";
import { ROOT } from "../../test/support/processes.ts";
import type { Servers } from "../../test/support/stores.ts";
import { cpuMeter } from "../../test/support/usage.ts";
import { pause, pauseUntil, until } from "../../test/support/wait.ts";
import { LACKS_BROWSER, tokenOf, withPages } from "../../test/tools/console/browser.ts";
import { clientOf } from "../../test/tools/console/keys-page.ts";
import { spread } from "../common/statistics.ts";
import { start, synodAt } from "../common/systems.ts";
import { fullName } from "../common/text.ts";

const KEYS = 100_000;
const WRITES_A_SECOND = 500;
const WRITES_AT_ONCE = 5;
/** Loading the page is not part of its steady cost. */
const SETTLE_MS = 1500;
const HEADS = ["the page shows", "ms until it does", "% of a core without the page", "% more with it", "range"];

const keyAt = (index: number): string => `app/pods/team-${index % 100}/pod-${index}`;

/** `address` is the page's fragment, and `ready` a selector of what the page then shows. */
type View = { readonly name: string; readonly address: string; readonly ready: string; readonly search?: string };

const VIEWS: readonly View[] = [
  { name: "the tree", address: "keys", ready: ".rows .name" },
  { name: "a key, three folders deep", address: `keys=${keyAt(77_777)}`, ready: ".rows [aria-selected=true]" },
  { name: "a folder of all keys", address: "keys=app/pods/", ready: ".rows [aria-selected=true]" },
  { name: "a search", address: "keys", search: "pod-7777", ready: ".rows mark" },
  { name: "Cluster", address: "cluster", ready: "main h1" },
  { name: "Clients", address: "clients", ready: "main table" },
];

const options = {
  seconds: { type: "string", default: "5" },
  rounds: { type: "string", default: "3" },
} as const;
const flags = flagsOf(() => parseArgs({ options }).values, "npm run bench -- console --seconds 2 --rounds 1");
const measureMs = 1000 * numberOf("seconds", flags.seconds, { min: 1, max: 60, isWhole: false });
const rounds = numberOf("rounds", flags.rounds, { min: 1, max: 9, isWhole: true });

/** Overwrites keys at a fixed rate, however long the answers take. */
async function writeSteadily(servers: Servers, signal: AbortSignal): Promise<void> {
  const client = servers.cluster.client();
  const begunAt = performance.now();
  const writes = new Set<Promise<unknown>>();
  for (let count = 0; !signal.aborted; count++) {
    if (count % WRITES_AT_ONCE === 0) {
      await pauseUntil(begunAt + (1000 * count) / WRITES_A_SECOND);
    }
    const write = client.put(keyAt((count * 7919) % KEYS), `${count}`).finally(() => writes.delete(write));
    writes.add(write);
  }
  await Promise.all(writes);
}

/** The CPU time of the page's server, in percent of one core. */
async function usageOf(servers: Servers): Promise<number> {
  await pause(SETTLE_MS);
  const percent = cpuMeter(servers.pids.slice(0, 1));
  await pause(measureMs);
  return percent();
}

/** Loads the page anew in each round. Between two rounds the tab is blank. */
async function measure(servers: Servers, page: Page, { name, address, search, ready }: View): Promise<string[]> {
  const all: Array<{ readonly openMs: number; readonly without: number; readonly more: number }> = [];
  for (let round = 0; round < rounds; round++) {
    await page.goto("about:blank");
    const without = await usageOf(servers);
    const begunAt = performance.now();
    await page.goto(`http://${servers.endpoint(0)}/#${address}`, { waitUntil: "commit" });
    await (search !== undefined && page.getByRole("searchbox").fill(search));
    await until(name, async () => (await page.locator(ready).count()) || null);
    all.push({ openMs: performance.now() - begunAt, without, more: (await usageOf(servers)) - without });
  }
  const [openMs, without, more] = [
    spread(all.map((one) => one.openMs)),
    spread(all.map((one) => one.without)),
    spread(all.map((one) => one.more)),
  ];
  return [
    name,
    openMs.median.toFixed(0),
    without.median.toFixed(1),
    more.median.toFixed(1),
    `${more.min.toFixed(1)} to ${more.max.toFixed(1)}`,
  ];
}

if (LACKS_BROWSER !== false) {
  fail(LACKS_BROWSER);
}
const synod = synodAt(ROOT);
const servers = await start(synod, 3);
const stopped = new AbortController();
const rows: string[][] = [];
try {
  await clientOf(servers).putAll(Array.from({ length: KEYS }, (_, index) => keyAt(index)));
  const writing = writeSteadily(servers, stopped.signal);
  await withPages(async (visit) => {
    const page = await visit(`http://${servers.endpoint(0)}/#token=${await tokenOf(servers.cluster)}`, { moves: true });
    await page.locator("header .state").waitFor();
    await pause(measureMs); // lets V8 compile the servers' code
    for (const view of VIEWS) {
      rows.push(await measure(servers, page, view));
      console.error(rows.at(-1)?.join(" | "));
    }
  });
  stopped.abort();
  await writing;
} finally {
  stopped.abort();
  await servers.close();
}
console.log(`${fullName(synod)}.\n${MACHINE_TEXT}\n\n${tableOf(HEADS, rows)}`);
