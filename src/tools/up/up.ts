/**
 * `synod up`: several servers on this machine and a prompt to use and break them; without a terminal it runs the commands on stdin.
 * It must never leave a server running when it ends, and never remove data.
 */

import { judge } from "../../api/operator/health.ts";
import { counted } from "../../base/quantities.ts";
import type { AdminOptions } from "../../connect/admin-client.ts";
import { dataDirFlag } from "../../connect/local-cluster.ts";
import { browserNeeds, webAddress } from "../../main/web-address.ts";
import { asTyped } from "../../terminal/as-typed.ts";
import { CliError, EXIT, refusal, renderError } from "../../terminal/errors.ts";
import { isSet } from "../../terminal/flags.ts";
import { note, print, printText } from "../../terminal/output/print.ts";
import { isTerminal } from "../../terminal/output/screen.ts";
import { onStdoutFailure } from "../../terminal/output/stdout.ts";
import { renderTable } from "../../terminal/output/table.ts";
import { harmless } from "../../terminal/output/text.ts";
import { HAS_TERMINAL } from "../../terminal/signals.ts";
import { readLine } from "../../terminal/stdin.ts";
import type { Job } from "../frame/command.ts";
import { Interpreter } from "../prompt/interpreter.ts";
import { runPiped } from "../prompt/piped.ts";
import { Prompt } from "../prompt/prompt.ts";
import { openStore } from "../prompt/store.ts";
import { type Access, clientFlags, hasUsers, prepareAccess, secretOptions } from "./access.ts";
import { firstMemberOf, waitForAgreement } from "./agreement.ts";
import { Cluster, describeReady, describeReturn, describeServerEnding } from "./cluster.ts";
import { adviceAtPrompt, clusterCommands } from "./commands.ts";
import { consoleCommand } from "./console-command.ts";
import { clusterFileOf, keptText, paxosOf, planUp, type UpPlan, upDataDir } from "./plan.ts";
import { checkPortsFree } from "./ports.ts";
import { lockUp, readClusterFile, refuseForeign, refuseIfRunning, writeClusterFile } from "./state.ts";
import { Trace } from "./trace.ts";
import { Trial } from "./trial/trial.ts";
import { warningsOnce } from "./warnings.ts";

/** How long to wait for a coordinator before the prompt opens anyway. Milliseconds. */
const AGREE_MS_MAX = 15_000;
/** The timeout of one status call. It is short because the call is repeated. Milliseconds. */
const STATUS_MS = 1000;

/** Where news of the servers go. A prompt takes both over, so that they do not break the line that is being typed. */
type Reports = Record<"announce" | "warn", (text: string) => void>;
const PLAIN_REPORTS: Readonly<Reports> = {
  announce: (text) => void print([text]),
  warn: note,
};

/** Requests to stop: the first is graceful, the second immediate. */
type Stops = { readonly asked: AbortController; readonly hurry: AbortController; isTerminalGone: boolean; isPipeClosed: boolean };

/** Runs until the user leaves or a signal comes. Resolves to the exit status. */
export async function runUp(job: Job): Promise<number> {
  const { args, flags } = job;
  const { dataDir, shown } = upDataDir(flags);
  refuseIfRunning(dataDir, shown);
  refuseForeign(dataDir, shown);
  const saved = readClusterFile(dataDir);
  const plan = planUp(args[0], flags, saved);
  const access = await prepareAccess(plan, saved?.protection, isSet(flags, "forget"));
  await checkPortsFree(plan);
  writeClusterFile(dataDir, { ...clusterFileOf(plan), protection: access.protection });
  lockUp(dataDir, shown);
  const isResumed = saved !== undefined;
  const stops = listenForStops();
  const reports = { ...PLAIN_REPORTS };
  const ended = new AbortController();
  const cluster = new Cluster(plan, (server, ending) => {
    const back = process.stdin.isTTY ? `. ${asTyped(describeReturn(server.planned, ending))}` : "";
    trial.noteEnd(server, ending);
    reports.announce(`${describeServerEnding(server, ending)}${back}. The last lines of its log:\n${indent(server.tail())}`);
    if (cluster.running.length === 0) {
      ended.abort();
    }
  });
  const options = { endpoints: plan.servers.map((server) => server.clientAddress), ...secretOptions(access) };
  const trial = new Trial(cluster, await job.dialAdmin(options), job.dial(options), access);
  cluster.answer = trial.answer;
  cluster.onWarning = warningsOnce((text) => reports.warn(asTyped(harmless(text))));
  const trace = new Trace(plan);
  cluster.onTraced = (number, line) => trace.take(number, line);
  let endedAlone = false;
  let exitCode: number = EXIT.ok;
  try {
    await printText(`${intro(plan, isResumed)}\n${keptText(plan, flags)}`);
    cluster.startAll(access.scheme === "http" ? "" : "https://");
    await reportAgreement(cluster, { job, options, access, trace }, AbortSignal.any([stops.asked.signal, ended.signal]));
    if (!stops.asked.signal.aborted && !ended.signal.aborted) {
      trace.follow((text) => reports.announce(harmless(text)));
      exitCode = await serve(cluster, options, { job, access, trial, stops, ended: ended.signal, reports });
    }
    endedAlone = ended.signal.aborted && !stops.asked.signal.aborted;
  } finally {
    trial.close();
    trace.follow(() => {});
    await stopCluster(cluster, stops);
  }
  if (stops.isTerminalGone) {
    endHungUp();
  }
  if (endedAlone) {
    throw refusal("no server is left running", `the logs, such as ${plan.servers[0]?.logFile}`);
  }
  return stops.isPipeClosed ? EXIT.io : exitCode;
}

type ServeContext = {
  readonly job: Job;
  readonly access: Access;
  readonly trial: Trial;
  readonly stops: Stops;
  readonly ended: AbortSignal;
  readonly reports: Reports;
};

/** Runs the prompt, or the commands of a pipe. Resolves to the exit status. */
async function serve(cluster: Cluster, options: AdminOptions, context: ServeContext): Promise<number> {
  const stop = AbortSignal.any([context.stops.asked.signal, ...(process.stdin.isTTY ? [] : [context.ended])]);
  using admin = await context.job.dialAdmin(options);
  await using store = openStore(options);
  const interpreter = new Interpreter(store, [...clusterCommands(cluster, admin, context.trial), consoleCommand(admin, context.access)]);
  interpreter.advise = (error) => adviceAtPrompt(cluster, context.trial, error);
  if (!process.stdin.isTTY) {
    return await servePipe(interpreter, stop);
  }
  void print(["Try PUT city Paris, then KILL 1 and GET city. HELP lists all commands. EXIT stops the servers and keeps their data."]);
  const prompt = new Prompt(interpreter);
  const announce = (text: string): void => prompt.announce(text);
  Object.assign(context.reports, { announce, warn: announce });
  stop.addEventListener("abort", () => prompt.close(), { once: true });
  await prompt.done;
  Object.assign(context.reports, PLAIN_REPORTS);
  return EXIT.ok;
}

/** Only EXIT or `stop` ends the servers. The input may be closed or unreadable, as under nohup or a service manager. */
async function servePipe(interpreter: Interpreter, stop: AbortSignal): Promise<number> {
  const stopped = new Promise<number>((resolve) => stop.addEventListener("abort", () => resolve(EXIT.ok), { once: true }));
  await print(["Running. Press Ctrl-C or send SIGTERM to stop."]);
  const nextLine = (): Promise<string | undefined> =>
    readLine().catch((error: unknown) => void (error instanceof CliError && note(renderError(error).trimEnd())));
  const piped = runPiped(interpreter, { nextLine }, stop);
  return await Promise.race([stopped, piped.then(({ isExit, exitCode }) => (isExit ? exitCode : stopped))]);
}

type AgreementOptions = { readonly job: Job; readonly options: AdminOptions; readonly access: Access; readonly trace: Trace };

async function reportAgreement(cluster: Cluster, { job, options, access, trace }: AgreementOptions, signal: AbortSignal): Promise<void> {
  using client = await job.dialAdmin({ ...options, timeoutMs: STATUS_MS });
  const endpoints = (): readonly string[] => cluster.running.map((server) => server.planned.clientAddress);
  const { coordinator, rows } = await waitForAgreement(client, endpoints, {
    timeoutMs: AGREE_MS_MAX,
    paxosOf: paxosOf(cluster.plan),
    signal,
  });
  if (signal.aborted) {
    return;
  }
  const election = trace.election().map(harmless);
  await printText(election.length === 0 ? "" : `The first election, as its winner saw it:\n${election.join("\n")}\n\n`);
  if (coordinator !== undefined) {
    const { clientAddress, clusterId, access: checks } = firstMemberOf(rows, coordinator);
    const web = webAddress(`${access.scheme}://${clientAddress}`, access.secret, clusterId);
    const flags = clientFlags(cluster.plan, access, await hasUsers(job.dial(options)));
    await printText(`${describeReady(coordinator, web, cluster.plan, flags)}${browserNeeds(checks)}\n`);
    return;
  }
  const health = judge(rows);
  await printText(`Not ready after ${AGREE_MS_MAX / 1000} s: ${health.summary}\n${health.notes.map((line) => `  ${line}\n`).join("")}`);
}

async function stopCluster(cluster: Cluster, stops: Stops): Promise<void> {
  stops.asked.abort();
  const count = cluster.running.length;
  if (count > 0) {
    void printText(`Stopping ${counted(count, "server")} ...\n`);
  }
  await cluster.stopAll(stops.hurry.signal);
  if (count > 0) {
    const { dataDirShown } = cluster.plan;
    const flag = dataDirFlag(dataDirShown);
    await printText(
      asTyped(`Stopped. The data is kept in ${dataDirShown}.\n  Start again:  synod up${flag}\n  Delete it:    synod down --wipe${flag}\n`),
    );
  }
}

/** The first signal asks to stop, any further one to hurry. */
function listenForStops(): Stops {
  const stops: Stops = { asked: new AbortController(), hurry: new AbortController(), isTerminalGone: false, isPipeClosed: false };
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.on(signal, () => (stops.asked.signal.aborted ? stops.hurry : stops.asked).abort());
  }
  // A closed terminal causes SIGHUP and stream errors, in any order. The servers must be stopped in either case.
  const hangUp = (): void => {
    stops.isTerminalGone = true;
    stops.asked.abort();
  };
  if (HAS_TERMINAL) {
    process.on("SIGHUP", hangUp);
  }
  if (process.stdin.isTTY) {
    process.stdin.on("error", hangUp);
  }
  const closePipe = (): void => {
    stops.isPipeClosed = true;
    stops.asked.abort();
  };
  onStdoutFailure(isTerminal() ? hangUp : closePipe);
  return stops;
}

/** Ends the process by SIGHUP. That tells its parent why. */
function endHungUp(): void {
  process.removeAllListeners("SIGHUP");
  process.kill(process.pid, "SIGHUP");
}

function intro(plan: UpPlan, isResumed: boolean): string {
  const rows = plan.servers.map((server) => [String(server.number), server.clientAddress, server.paxosAddress, server.logFileShown]);
  const what = counted(plan.servers.length, "server");
  const how = isResumed ? `Starting ${what} with the data in` : `Starting ${what} with new data in`;
  const failing =
    plan.failRate === undefined ? "" : `, which fail ${Math.round(Number(plan.failRate) * 1000) / 10} % of Prepares and Proposes as a test`;
  return `${how} ${plan.dataDirShown}${failing}\n\n${renderTable(["SERVER", "CLIENTS", "PAXOS", "LOG"], rows)}`;
}

function indent(text: string): string {
  return text
    .split("\n")
    .map((line) => `  ${line}`)
    .join("\n");
}
