/**
 * Loaded into a server's process to count what it allocates on V8's heap. One SIGUSR2 starts a count, and the next writes it to a file.
 * No code is optimized in between, because one compilation costs as much as hundreds of calls.
 */
import { writeFileSync } from "node:fs";
import { Session } from "node:inspector";
import { GCProfiler, getHeapStatistics, setFlagsFromString } from "node:v8";

const SAMPLING = { samplingInterval: 512, includeObjectsCollectedByMajorGC: true, includeObjectsCollectedByMinorGC: true };
const stem = `${process.env["COUNTS_FOLDER"]}/${process.pid}`;
const inspector = process.env["COUNTS_PROFILE"] === "true" ? new Session() : null;
const collections = new GCProfiler();
let usedBefore = 0;

function start(): void {
  setFlagsFromString("--max-optimized-bytecode-size=0 --no-maglev");
  inspector?.post("HeapProfiler.startSampling", SAMPLING);
  collections.start();
  usedBefore = getHeapStatistics().used_heap_size;
}

function stop(): void {
  let bytes = getHeapStatistics().used_heap_size - usedBefore;
  for (const { beforeGC, afterGC } of collections.stop().statistics) {
    bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  }
  writeFileSync(`${stem}.heap`, `${bytes}`);
  inspector?.post("HeapProfiler.stopSampling", (_, { profile }) => writeFileSync(`${stem}.heapprofile`, JSON.stringify(profile)));
}

let signals = 0;
inspector?.connect();
process.on("SIGUSR2", () => (signals++ % 2 === 0 ? start() : stop()));
