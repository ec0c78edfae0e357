/** `synod top`: picks the best source that the store and the user's rights allow, and shows its samples. */

import { setTimeout as pause } from "node:timers/promises";
import { ORDERS } from "../../api/operator/traffic.ts";
import type { Caller } from "../../client/calls/caller.ts";
import { hasCode } from "../../client/checks.ts";
import { NEVER, within } from "../../client/waiting.ts";
import { badArgument, CliError, EXIT } from "../../terminal/errors.ts";
import { type Flags, numberFlag, oneOf, parseTimeout, textFlag, variable } from "../../terminal/flags.ts";
import { print } from "../../terminal/output/print.ts";
import { isTerminal } from "../../terminal/output/screen.ts";
import { interruption } from "../../terminal/signals.ts";
import type { StoreJob } from "../frame/command.ts";
import { Counters, TRAFFIC } from "./counters.ts";
import { depthOf, wantsJson } from "./flags.ts";
import { Screen, terminalSize } from "./screen.ts";
import type { Source } from "./source.ts";
import { sampleJson, sampleLines, type View } from "./view.ts";
import { Watched } from "./watched.ts";

const INTERVAL_MS = { usual: 1000, min: 100, max: 300_000 };
/** Somebody is waiting in front of an empty screen. */
const FIRST_SAMPLE_MS = 500;

type Options = Pick<View, "by" | "order"> & { readonly depth: number; readonly intervalMs: number; readonly count: number | undefined };

export async function runTop({ flags, connection, dial }: StoreJob): Promise<number> {
  const options = optionsOf(flags);
  const caller = dial(connection); // the job's own would write its remarks across the screen
  const stop = new AbortController();
  try {
    const source = await openSource(caller, options, stop.signal);
    if (source.kind === "watch" && options.order !== "load" && options.order !== "writes" && options.order !== "in") {
      throw new CliError(`There is no column to sort by. ${source.notes[0]}`, { exitCode: EXIT.serverError, hint: "--sort writes" });
    }
    interruption().addEventListener("abort", () => stop.abort());
    return await showSamples(source, { ...options, isJson: wantsJson(flags) }, stop);
  } catch (error) {
    if (stop.signal.aborted) {
      return options.count === undefined ? EXIT.ok : EXIT.unhealthy;
    }
    throw error;
  } finally {
    stop.abort();
  }
}

function optionsOf(flags: Flags): Options {
  const by = oneOf(textFlag(flags, "by") ?? "prefix", "--by", ["prefix", "caller"]);
  if (by === "caller" && flags["depth"] !== undefined) {
    throw badArgument("--depth is for prefixes, not for callers", "synod top --by caller");
  }
  const interval = textFlag(flags, "interval");
  const intervalMs = interval === undefined ? INTERVAL_MS.usual : parseTimeout(interval, "--interval", INTERVAL_MS.usual);
  if (intervalMs < INTERVAL_MS.min || intervalMs > INTERVAL_MS.max) {
    throw badArgument(`--interval is '${interval}'; expected 100ms to 5m`, "--interval 1s");
  }
  const order = oneOf(textFlag(flags, "sort") ?? "load", "--sort", ORDERS);
  return { by, order, intervalMs, depth: by === "caller" ? 0 : depthOf(flags, 1), count: numberFlag(flags, "count", 1) };
}

async function openSource(caller: Caller, { by, depth, intervalMs }: Options, signal: AbortSignal): Promise<Source> {
  const watch = async (why: string, hint?: string): Promise<Source> => {
    if (by === "caller") {
      throw new CliError(`The callers are not known: ${why}.`, { exitCode: EXIT.serverError, hint });
    }
    const watched = new Watched(caller, { depth, why, signal });
    await watched.begin();
    return watched;
  };
  const request = { depth, keepMs: Math.ceil(2 * intervalMs), withCertificates: by === "caller" };
  const counters = new Counters(caller, request);
  // Both at once: a server under load takes long for each answer. If the first counts fail, the probe says why.
  const first = counters.begin();
  first.catch(() => undefined);
  const refusal = await failureOf(caller.read(TRAFFIC, request), "unsupported", "permission-denied");
  if (hasCode(refusal, "permission-denied")) {
    return watch("only root may see the servers' counts", "synod top --by caller --user root\nor with --secret-file FILE");
  }
  if (refusal !== undefined) {
    return watch("etcd does not count them", "synod top --by prefix");
  }
  // The first counts also fail if the probe had to wait for the servers to start.
  await first.catch(() => counters.begin());
  return counters;
}

/** The error of `call` if it has one of the codes. Any other is thrown. */
function failureOf(call: Promise<unknown>, ...codes: ReadonlyArray<"unsupported" | "permission-denied">): Promise<unknown> {
  return call.then(
    () => undefined,
    (error: unknown) => (hasCode(error, ...codes) ? error : Promise.reject(error)),
  );
}

async function showSamples(source: Source, options: Options & { readonly isJson: boolean }, stop: AbortController): Promise<number> {
  const { by, order, intervalMs, count = Number.POSITIVE_INFINITY, isJson } = options;
  const { signal } = stop;
  const view = { by, order, kind: source.kind, notes: source.notes };
  const isLive = isTerminal() && variable(process.env, "TERM") !== "dumb" && !isJson && options.count === undefined;
  using screen = isLive ? new Screen(() => stop.abort()) : undefined;
  await screen?.show(async () => ["Taking the first sample."]);
  const size = { columns: isTerminal() ? terminalSize().columns : Number.POSITIVE_INFINITY, rows: Number.POSITIVE_INFINITY };
  let isComplete = true;
  for (let taken = 0; taken < count; taken++) {
    await pause(isLive && taken === 0 ? Math.min(intervalMs, FIRST_SAMPLE_MS) : intervalMs, undefined, { signal });
    const sample = await within(source.sample(), { endsAt: NEVER, signal }, "a sample");
    const time = new Date();
    isComplete &&= sample.missing.length === 0;
    if (screen !== undefined) {
      await screen.show((whole) => sampleLines(sample, view, time, whole));
    } else {
      await print(
        isJson ? [sampleJson(sample, view, time)] : [...(taken > 0 ? [""] : []), ...(await sampleLines(sample, view, time, size))],
      );
    }
  }
  return isComplete ? EXIT.ok : EXIT.unhealthy;
}
