/** Loaded into a server by `--profile`. One SIGUSR2 starts a CPU profile, and the next writes it to the folder that WIDE_PROFILES names. */
import { renameSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector";

const path = `${process.env["WIDE_PROFILES"]}/${process.pid}`;
const inspector = new Session();

function start(): void {
  inspector.post("Profiler.enable");
  inspector.post("Profiler.setSamplingInterval", { interval: 250 });
  inspector.post("Profiler.start");
}

function stop(): void {
  inspector.post("Profiler.stop", (_, { profile }) => {
    writeFileSync(`${path}.part`, JSON.stringify(profile));
    renameSync(`${path}.part`, path);
  });
}

let signals = 0;
inspector.connect();
process.on("SIGUSR2", () => (signals++ % 2 === 0 ? start() : stop()));
