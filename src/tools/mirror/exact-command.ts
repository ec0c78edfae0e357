/** `make-mirror --exact`: its flags, signals and metrics. */
import { asksForTls, splitAddresses } from "../../base/address.ts";
import type { Caller } from "../../client/calls/caller.ts";
import { keepAlive } from "../../client/waiting.ts";
import { flagsAgain } from "../../connect/flags-again.ts";
import { type ConnectionOptions, flagLookup, type Lookup, settingLookup } from "../../connect/options.ts";
import { serveMetrics } from "../../follow/metrics.ts";
import { mirrorExactly } from "../../mirror/exact.ts";
import { PACE } from "../../mirror/mirror.ts";
import { realPorts } from "../../mirror/ports.ts";
import { mirrorMetrics, newMirrorStatus } from "../../mirror/status.ts";
import { LIFT_SOURCE, LIFT_TARGET } from "../../mirror/stops.ts";
import { badArgument, CliError } from "../../terminal/errors.ts";
import { camelCase, parseTimeout, textFlag } from "../../terminal/flags.ts";
import { note, print } from "../../terminal/output/print.ts";
import { interruption } from "../../terminal/signals.ts";
import type { StoreJob } from "../frame/command.ts";
import { destinationLookup, destinationOptions } from "../frame/destination.ts";

const PLAIN_FLAGS = ["prefix", "dest-prefix", "no-dest-prefix", "rev", "max-txn-ops", "dry-run"];

export async function runExactMirror(job: StoreJob): Promise<void> {
  const other = PLAIN_FLAGS.find((name) => job.flags[camelCase(name)]);
  if (other !== undefined) {
    throw badArgument(`--exact copies every revision of the whole store, and excludes --${other}`, "the command with one of them");
  }
  const wait = textFlag(job.flags, "restartWait");
  const pace = wait === undefined ? PACE : { ...PACE, restartMs: parseTimeout(wait, "--restart-wait", 15_000) };
  const destination = await destinationOptions(job);
  // The mirror waits by itself.
  const target = job.dial({ ...destination, waitForStartMs: 0 });
  const successor = successorOf(job, destination);
  const ports = realPorts(job.caller, target, successor);
  const status = newMirrorStatus();
  const address = textFlag(job.flags, "metrics");
  const server = address === undefined ? undefined : await serveMetrics(address, () => mirrorMetrics(status, ports.clock.steadyMs()));
  const signal = interruption();
  const say = (line: string): void => void print([line]);
  try {
    await keepAlive(mirrorExactly({ ...ports, status, pace, signal, say, note }));
  } catch (error) {
    throw error instanceof CliError ? error.with({ hint: error.hint && withFlags(error.hint, job, target) }) : error;
  } finally {
    server?.close().closeAllConnections();
  }
}

/** The target has the source's users, so the source's login does, and the target's never goes to an old address. It is not sent without TLS. */
function successorOf({ connection: { endpoints, login }, dial }: StoreJob, { tls, files }: ConnectionOptions): Caller {
  return dial({ endpoints, ...(tls && { tls, files, login }) });
}

/** Completes the commands in a hint. The target's addresses are those that are dialled: they may have got their port from the source. */
function withFlags(hint: string, job: StoreJob, { endpoints }: Caller): string {
  const hasTls = splitAddresses(job.args[0] ?? "").some(asksForTls);
  const dialled = flagLookup({ endpoints: endpoints.join(), insecureTransport: hasTls ? false : undefined });
  const target: Lookup = (name) => dialled(name) ?? destinationLookup(job)(name);
  const liftAt = (lookup: Lookup) => () => `synod fence --lift${flagsAgain(lookup)}`;
  return hint.replace(LIFT_TARGET, liftAt(target)).replace(LIFT_SOURCE, liftAt(settingLookup(job.flags, process.env)));
}
