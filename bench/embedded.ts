/**
 * `npm run bench -- embedded`: how long a unit test waits for a server in memory. Each round is a new process that imports the package, then
 * starts a server, writes one key and stops it, again and again. It must never warm up anything before the first start.
 */
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { connect } from "../src/client/index.js";
import { measuredSynod } from "../test/support/measured.js";
import { MACHINE_TEXT, tableOf, writeResult } from "../test/support/page.js";
import { ROOT } from "../test/support/processes.js";
import { spread } from "./statistics.js";

const ROUNDS = 11;
const STARTS = 10;

type Timing = readonly [step: string, millis: number];

async function round(): Promise<readonly Timing[]> {
  const timings: Timing[] = [];
  const note = (step: string, since: number): void => void timings.push([step, performance.now() - since]);
  const beforeImport = performance.now();
  const { startServer }: typeof import("../src/main/embedded/index.js") = await import(import.meta.resolve("synod"));
  note("import", beforeImport);
  for (let i = 0; i < STARTS; i++) {
    const start = i === 0 ? "first start" : "later start";
    const beforeStart = performance.now();
    const server = await startServer({ inMemory: true });
    note(start, beforeStart);
    const client = connect(server.endpoint);
    await client.put("key", "value");
    note(`${start}, connect and write`, beforeStart);
    await client.close();
    const beforeStop = performance.now();
    await server.stop();
    note("stop", beforeStop);
  }
  return timings;
}

function report(): void {
  const inNewProcess = (): Timing[] => JSON.parse(`${execFileSync(process.execPath, [fileURLToPath(import.meta.url), "--round"])}`);
  const timings = Array.from({ length: ROUNDS }, inNewProcess).flat();
  const rows = [...new Set(timings.map(([name]) => name))].map((step) => {
    const { median, min, max } = spread(timings.flatMap(([name, millis]) => (name === step ? [millis] : [])));
    return [step, ...[median, min, max].map((millis) => millis.toFixed(1))];
  });
  const text = `Synod ${measuredSynod(ROOT).commit}, ${ROUNDS} processes. ${MACHINE_TEXT}\n\n${tableOf(["step", "median, ms", "fastest", "slowest"], rows)}`;
  console.log(text);
  if (process.argv.includes("--write")) {
    writeResult("embedded.md", text);
  }
}

if (process.argv.includes("--round")) {
  console.log(JSON.stringify(await round()));
} else {
  report();
}
