/** `make-mirror --exact`: its flags, signals and metrics. */
import { destinationOf } from "../connect/destination.js";
import { serveMetrics } from "../follow/metrics.js";
import { badArgument } from "../frame/errors.js";
import { camelCase, parseTimeout, textFlag } from "../frame/flags.js";
import { interruption } from "../frame/processes.js";
import type { Job } from "../job.js";
import { note, print } from "../output/print.js";
import { mirrorExactly } from "./exact.js";
import { PACE } from "./mirror.js";
import { realPorts } from "./ports.js";
import { mirrorMetrics, newMirrorStatus } from "./status.js";

const PLAIN_FLAGS = ["prefix", "dest-prefix", "no-dest-prefix", "rev", "max-txn-ops", "dry-run"];

export async function runExactMirror(job: Job): Promise<void> {
  const other = PLAIN_FLAGS.find((name) => job.flags[camelCase(name)]);
  if (other !== undefined) {
    throw badArgument(`--exact copies every revision of the whole store, and excludes --${other}`, "the command with one of them");
  }
  const wait = textFlag(job.flags, "restartWait");
  const pace = wait === undefined ? PACE : { ...PACE, restartMs: parseTimeout(wait, "--restart-wait", 15_000) };
  // The mirror waits by itself.
  await using target = await destinationOf({ ...job, connection: { ...job.connection, waitForStartMs: 0 } });
  const ports = realPorts(job.caller, target);
  const status = newMirrorStatus();
  const address = textFlag(job.flags, "metrics");
  const server = address === undefined ? undefined : await serveMetrics(address, () => mirrorMetrics(status, ports.clock.steadyMs()));
  const signal = interruption();
  const say = (line: string): void => (/^(Warning|Waiting)/.test(line) ? note(line) : void print([line]));
  try {
    await mirrorExactly({ ...ports, status, pace, signal, say });
  } finally {
    server?.close().closeAllConnections();
  }
}
