/**
 * The servers of one `synod up`: starts, kills, pauses and stops them by number, and reports unexpected exits. It must never start a server
 * that the user has not asked for.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { present } from "../../base/assert.ts";
import { messageOf } from "../../base/errors.ts";
import { EXIT_STATUS } from "../../core/server/lifecycle/exit-status.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { DIRECTORY_MODE } from "../../main/adapters/node-file-system.ts";
import type { Traced } from "../../main/supervisor.ts";
import { asTyped } from "../../terminal/as-typed.ts";
import { badInput, fileFailure } from "../../terminal/errors.ts";
import { makeDirectories } from "./directories.ts";
import { FaultPlan } from "./faults.ts";
import type { PlannedServer, UpPlan } from "./plan.ts";
import { type AnswerTrial, describeEnding, type Ending, ServerProcess } from "./server-process.ts";
import { unlockUp, writeEndpoints, writeUpFile } from "./state.ts";
import type { WarningListener } from "./warnings.ts";

/** How long a server may take to stop gracefully before it is killed. Milliseconds. */
export const STOP_MS_MAX = 10_000;

/** Called for each server that ends unexpectedly. */
export type DeathListener = (server: ServerProcess, ending: Ending) => void;

/** The servers, by number. */
export class Cluster {
  readonly plan: UpPlan;
  /** Change it through `changeFaults`, which informs the servers. */
  readonly faults: FaultPlan;
  /**
   * The id of each server by its number, as it last told it. A founder's id is its number. Only the id identifies a member: the addresses
   * of a removed server may be given to a new one.
   */
  readonly ids: Map<number, number>;
  /** Answers the web page's requests that servers pass on to this process. */
  answer: AnswerTrial = async () => ({ status: GRPC_STATUS.UNAVAILABLE, text: "`synod up` is still starting. Try again." });
  /** Hears the warnings and errors that the servers log. */
  onWarning: WarningListener = () => {};
  /** Hears the lines that `--trace` shows, with the number of their server. */
  onTraced: (number: number, line: Traced) => void = () => {};
  private readonly processes = new Map<number, ServerProcess>();
  private readonly onDeath: DeathListener;

  constructor(plan: UpPlan, onDeath: DeathListener) {
    this.plan = plan;
    this.faults = new FaultPlan(plan.servers);
    this.ids = new Map(plan.servers.map(({ number }) => [number, number]));
    this.onDeath = onDeath;
    // Runs at every exit except SIGKILL. Otherwise a paused server would stay behind.
    process.once("exit", () => {
      for (const server of this.running) {
        server.resume();
      }
    });
  }

  /** The servers that run now. */
  get running(): readonly ServerProcess[] {
    return [...this.processes.values()].filter((server) => server.isRunning);
  }

  /** `scheme` tells clients in the same directory whether to use TLS. */
  startAll(scheme: "" | "https://" = ""): void {
    writeEndpoints(
      this.plan.dataDir,
      this.plan.servers.map((server) => `${scheme}${server.clientAddress}`),
    );
    for (const planned of this.plan.servers) {
      this.launch(planned);
    }
  }

  /** Starts server `number`. Throws `CliError` if it is running. */
  start(number: number): void {
    const process = this.processOf(number);
    if (process !== undefined) {
      throw badInput(`server ${number} is already running (process ${process.record.pid})`, `STOP ${number}, or KILL ${number}`);
    }
    this.launch(present(this.plan.servers[number - 1], "the server is planned"));
  }

  /** Ends server `number` at once, as a crash would. */
  async kill(number: number): Promise<Ending> {
    const server = this.runningServer(number);
    server.send("SIGKILL");
    return server.ended;
  }

  /** Stops server `number` gracefully; kills it if that takes too long. */
  async stop(number: number): Promise<Ending> {
    return stopOne(this.runningServer(number));
  }

  /** Changes the injected faults, and sends them to the servers. */
  changeFaults(change: (faults: FaultPlan) => void): void {
    change(this.faults);
    for (const server of this.running) {
      server.changeFaults(this.faults.of(server.planned.number));
    }
  }

  /** Stops all servers, then unlocks the data directory. `hurry` (a second Ctrl-C) kills those that are left. */
  async stopAll(hurry: AbortSignal): Promise<void> {
    const killAll = (): void => {
      for (const server of this.running) {
        server.send("SIGKILL");
      }
    };
    hurry.addEventListener("abort", killAll);
    await Promise.all(this.running.map(stopOne));
    hurry.removeEventListener("abort", killAll);
    unlockUp(this.plan.dataDir);
  }

  /** The process of server `number`, if it runs. */
  processOf(number: number): ServerProcess | undefined {
    const server = this.processes.get(number);
    return server?.isRunning === true ? server : undefined;
  }

  /** Lines for SERVERS. */
  describe(): string {
    return this.plan.servers
      .map((planned) => {
        const server = this.processOf(planned.number);
        const state = server === undefined ? "not running" : `process ${server.record.pid}${server.isPaused ? ", paused" : ""}`;
        return `${planned.number}  ${planned.clientAddress}  ${planned.paxosAddress}  ${state}`;
      })
      .join("\n");
  }

  private launch(planned: PlannedServer): void {
    // Founders get their directories together. So a server without one has lost it, may have been removed too, and needs `join`.
    if (!this.plan.servers.some(hasDirectory)) {
      this.plan.servers.forEach(makeDirectory);
    }
    const argument = hasDirectory(planned) ? planned.argument : planned.joinArgument;
    const server = new ServerProcess({ ...planned, argument }, this.faults.of(planned.number), {
      answer: (method, message) => this.answer(method, message),
      onWarning: (warning) => this.onWarning(planned.number, warning),
      onTraced: (line) => this.onTraced(planned.number, line),
    });
    this.processes.set(planned.number, server);
    this.save();
    server.ended
      .then((ending) => {
        if (!ending.wasAsked) {
          this.onDeath(server, ending);
        }
        this.save();
      })
      .catch((error: unknown) =>
        this.onWarning(planned.number, {
          kind: "warning",
          code: "end-not-recorded",
          text: `Its end was not recorded: ${messageOf(error)}`,
        }),
      );
  }

  private save(): void {
    const servers = this.running.map((server) => ({ number: server.planned.number, ...server.record }));
    writeUpFile(this.plan.dataDir, servers);
  }

  private runningServer(number: number): ServerProcess {
    const server = this.processOf(number);
    if (server === undefined) {
      throw badInput(`server ${number} is not running`, `START ${number}`);
    }
    return server;
  }
}

async function stopOne(server: ServerProcess): Promise<Ending> {
  server.send("SIGTERM");
  const timer = setTimeout(() => server.send("SIGKILL"), STOP_MS_MAX);
  const ending = await server.ended;
  clearTimeout(timer);
  return ending;
}

/** `server 3 (127.0.0.1:8002) was ended by SIGKILL`. */
export function describeServerEnding(server: ServerProcess, ending: Ending): string {
  return `server ${server.planned.number} (${server.planned.clientAddress}) ${describeEnding(ending)}`;
}

/** The remedy for a server that ended by itself. A removed or damaged server would end again on the same data. */
export function describeReturn({ number, dataDir }: PlannedServer, { code }: Ending): string {
  return code === EXIT_STATUS.halted
    ? `Its data cannot be used any more. Move ${dataDir} away, then START ${number} adds it as a new member`
    : `START ${number} starts it again`;
}

/** The remedy for a failed START. It points to the log, because a second try would probably fail too. */
export function describeFailedStart(server: PlannedServer, ending: Ending): string {
  const log = `its log, ${server.logFile}`;
  return ending.code === EXIT_STATUS.halted ? `${describeReturn(server, ending)}; or see ${log}` : log;
}

/** The lines that say how to reach the cluster from outside: `web` is the address of its web page, and commands need `flags`. */
export function describeReady(coordinator: string, web: string, { servers }: UpPlan, flags: string): string {
  const server = servers.find(({ paxosAddress }) => paxosAddress === coordinator);
  const who = server === undefined ? coordinator : `server ${server.number}`;
  const commands = ["synod put city Paris", "synod status"].map((command) => `  ${asTyped(command)}${flags}\n`);
  return `Ready. The coordinator is ${who}.\nIn a browser:\n  ${web}\nIn another terminal, in this directory:\n${commands.join("")}`;
}

function hasDirectory({ dataDir }: PlannedServer): boolean {
  return existsSync(join(dataDir, "data"));
}

function makeDirectory({ dataDir }: PlannedServer): void {
  try {
    makeDirectories(join(dataDir, "data"), DIRECTORY_MODE);
  } catch (error) {
    throw fileFailure(`${dataDir} cannot be written`, error, "another --data-dir");
  }
}
