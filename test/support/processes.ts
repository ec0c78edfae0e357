/**
 * The processes of a test: `synod` commands run to their end, and servers that stay. It must never signal a process that it did
 * not start, and leaves none behind: whatever still runs when the test process ends is killed by its pid.
 */
import assert from "node:assert/strict";
import { type ChildProcess, type ChildProcessWithoutNullStreams, type SpawnOptions, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, openSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { commandTimeouts } from "./timeouts.ts";

/** The checkout. */
export const ROOT = fileURLToPath(new URL("../..", import.meta.url));
/** With `SYNOD_EXECUTABLE`, the tests run that file, and the link `synodctl` beside it, in place of the npm packages. */
const EXECUTABLE = process.env["SYNOD_EXECUTABLE"] || undefined;
/** The command as users run it. It gives Node a larger heap than `SYNOD_SCRIPT` alone has. */
export const SYNOD = EXECUTABLE ?? join(ROOT, "bin", "synod");
/** The file that `SYNOD` has `node` run. */
export const SYNOD_SCRIPT = scriptOf(ROOT);
/** The words that start the command. */
const START = EXECUTABLE ? [EXECUTABLE] : [process.execPath, SYNOD_SCRIPT];
/** The command line of the client's package. */
export const SYNODCTL = join(EXECUTABLE ? dirname(EXECUTABLE) : join(ROOT, "packages", "client", "bin"), "synodctl");
/** Below the range from which the system takes the ports of outgoing connections: a server that is down finds its port free again. */
const PORT_FIRST = 11_000;
const PORT_BLOCK = 20;
const PORT_BLOCKS = 1000;
const RUN_PATIENCE_MS = 60_000;

const running = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of running) {
    // `synod up` has servers of its own, which it ends when it is asked to end and could not when killed.
    child.kill(child.spawnargs.includes("up") ? "SIGTERM" : "SIGKILL");
  }
});
for (const signal of ["SIGTERM", "SIGINT", "SIGHUP"] as const) {
  process.once(signal, () => process.exit(1));
}

/** The file by which `node` starts the command of the checkout at `root`. Up to 0.8.0 that is the launcher itself. */
export function scriptOf(root: string): string {
  const script = join(root, "bin", "synod.cjs");
  return existsSync(script) ? script : join(root, "bin", "synod");
}

/** Makes of `node SCRIPT ARGS` the same command through the launcher, which sizes the heap as it does for users. */
export function throughLauncher(command: readonly string[]): readonly string[] {
  const [program, script = "", ...args] = command;
  return program === EXECUTABLE ? command : [script.replace(/\.cjs$/, ""), ...args];
}

/** The secret of all clusters of tests, as the text of its file: a test leaves none at home. */
export const SECRET = "5ec7e7".padEnd(64, "0");

/** Shuts out the user's AWS profiles, and the role of the machine that runs the tests. */
export const NO_AWS = { AWS_EC2_METADATA_DISABLED: "true", AWS_CONFIG_FILE: "/no/config", AWS_SHARED_CREDENTIALS_FILE: "/no/credentials" };

/** Settings from the user's environment or the test runner must not reach the command. */
function environment(extra: Readonly<Record<string, string>> = {}): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(
    ([name]) => !/^(SYNOD_|ETCDCTL_|AWS_|NODE_TEST_CONTEXT$|NODE_OPTIONS$|NODE_COMPILE_CACHE$|FORCE_COLOR$)/.test(name),
  );
  const usual = { NO_COLOR: "1", XDG_CONFIG_HOME: "/no/contexts", SYNOD_SECRET: SECRET, SYNOD_FOUNDING_WAIT_MS: "0" };
  return { ...Object.fromEntries(kept), ...usual, ...NO_AWS, ...commandTimeouts(), ...extra };
}

function tracked<T extends ChildProcess>(child: T): T {
  running.add(child);
  child.once("exit", () => running.delete(child));
  child.once("error", () => running.delete(child));
  return child;
}

/** How a process ended. */
export type Ending = { readonly status: number | null; readonly signal: NodeJS.Signals | null };

/** Resolves with how `child` ended, also if it has. */
export async function ending(child: ChildProcess): Promise<Ending> {
  if (child.exitCode === null && child.signalCode === null) {
    await once(child, "exit");
  }
  return { status: child.exitCode, signal: child.signalCode };
}

export type RunResult = Ending & { readonly stdout: string; readonly stderr: string };
export type RunOptions = {
  /** The command's stdin; empty by default. */
  readonly input?: string | Uint8Array;
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  /** It is killed after this. */
  readonly withinMs?: number;
};

/** Runs `synod ARGS` to its end. */
export function synod(args: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  return run(spawnSynod(args, options), options);
}

/** Runs another program to its end. */
export function runProgram(command: string, args: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  return run(spawnProgram(command, args, options), options);
}

async function run(child: ChildProcessWithoutNullStreams, options: RunOptions): Promise<RunResult> {
  let stdout = "";
  let stderr = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    stdout += text;
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    stderr += text;
  });
  child.stdin.on("error", () => undefined); // it may end without reading all of it
  child.stdin.end(options.input ?? "");
  const timer = setTimeout(() => child.kill("SIGKILL"), options.withinMs ?? RUN_PATIENCE_MS);
  const [status, signal] = (await once(child, "close")) as [number | null, NodeJS.Signals | null];
  clearTimeout(timer);
  return { status, signal, stdout, stderr };
}

/** Starts `synod ARGS` with pipes. */
export function spawnSynod(args: readonly string[], options: Pick<RunOptions, "env" | "cwd"> = {}) {
  const [program = "", ...words] = [...START, ...args];
  return spawnProgram(program, words, options);
}

/** As `spawnSynod`, through the launcher, which sizes the heap as it does for users. */
export function launchSynod(args: readonly string[], { env }: Pick<RunOptions, "env"> = {}) {
  return spawnProgram(SYNOD, args, { env: { PATH: `${dirname(process.execPath)}:${process.env["PATH"]}`, ...env } });
}

/** Starts another program with pipes. */
export function spawnProgram(command: string, args: readonly string[], { env, cwd }: Pick<RunOptions, "env" | "cwd">) {
  const where = cwd === undefined ? {} : { cwd };
  return tracked(spawn(command, args, { stdio: ["pipe", "pipe", "pipe"], env: environment(env), ...where }));
}

/** Makes of a command line another that runs it elsewhere, as the very process that is started: signals must reach the command. */
export type Elsewhere = (command: readonly string[]) => readonly string[];

/** Starts `synod ARGS` in the background; what it prints is appended to `logPath`. */
export function startSynod(
  args: readonly string[],
  logPath: string,
  elsewhere: Elsewhere = (command) => command,
  env: RunOptions["env"] = {},
): ChildProcess {
  return startLogged(elsewhere([...START, ...args]), logPath, { env: environment(env) });
}

/** Starts a command line in the background; what it prints is appended to `logPath`. */
export function startLogged([command = "", ...args]: readonly string[], logPath: string, options: SpawnOptions = {}): ChildProcess {
  const log = openSync(logPath, "a");
  const child = tracked(spawn(command, args, { stdio: ["ignore", log, log], env: environment(), ...options }));
  closeSync(log);
  return child;
}

/** Starts another program with its output in pipes, and stdin empty. */
export function startProgram(command: string, args: readonly string[], env?: RunOptions["env"]) {
  return tracked(spawn(command, args, { stdio: ["ignore", "pipe", "pipe"], env: env && environment(env) }));
}

/** Listens on a port of the loopback interface; null where another does. */
async function listenOn(port: number): Promise<Server | null> {
  const server = createServer((socket) => socket.destroy()).unref(); // a caller that resets an open socket would end the test
  return new Promise((resolve) => {
    server.once("error", () => resolve(null));
    server.listen(port, "127.0.0.1", () => resolve(server));
  });
}

async function isFree(port: number): Promise<boolean> {
  const server = await listenOn(port);
  if (server !== null) {
    server.close();
    await once(server, "close");
  }
  return server !== null;
}

/**
 * `count` successive ports of the loopback interface that are free, for this process alone: it listens on the port before them until it
 * ends, and test files that run at the same time keep off the whole block.
 */
export async function freePorts(count: number): Promise<readonly number[]> {
  assert.ok(count < PORT_BLOCK);
  for (;;) {
    const claimed = PORT_FIRST + PORT_BLOCK * Math.floor(Math.random() * PORT_BLOCKS);
    const ports = Array.from({ length: count }, (_, i) => claimed + 1 + i);
    const claim = await listenOn(claimed);
    if (claim !== null && (await Promise.all(ports.map(isFree))).every(Boolean)) {
      return ports;
    }
    claim?.close();
  }
}
