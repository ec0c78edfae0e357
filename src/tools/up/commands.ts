/** The commands that the prompt of `synod up` has besides those of the store: SERVERS, STATUS, KILL, STOP, START. */

import { type Asker, gatherStatus, probing, type ServerRow } from "../../api/operator/gather.ts";
import { judge } from "../../api/operator/health.ts";
import { hasServerCode } from "../../client/calls/call-error.ts";
import { hasCode } from "../../client/checks.ts";
import { insist } from "../../client/waiting.ts";
import type { AdminClient } from "../../connect/admin-client.ts";
import { isServerAway } from "../../connect/refusals.ts";
import { type CliError, refusal } from "../../terminal/errors.ts";
import type { Painted } from "../../terminal/output/print.ts";
import { stdoutPainter, terminalColumns } from "../../terminal/output/screen.ts";
import type { ReplCommand } from "../prompt/interpreter.ts";
import { renderStatus } from "../status/view.ts";
import { type Cluster, describeFailedStart, describeServerEnding } from "./cluster.ts";
import { describeNumbers, findServer } from "./naming.ts";
import { paxosOf } from "./plan.ts";
import type { ServerProcess } from "./server-process.ts";
import type { Trial } from "./trial/trial.ts";

/** How long START waits for the server to answer. Milliseconds. */
const START_MS_MAX = 10_000;

/** The commands over `cluster`, in the order of HELP. */
export function clusterCommands(cluster: Cluster, client: AdminClient, trial: Trial): readonly ReplCommand[] {
  const byNumber = (name: string, summary: string, run: (number: number, signal: AbortSignal) => Promise<string>): ReplCommand => ({
    name,
    usage: `${name} server`,
    summary,
    wordsMin: 1,
    wordsMax: 1,
    run: async ([text = ""], signal) => run(await findServer(text, cluster, () => rowsOf(cluster, client, trial)), signal),
  });
  return [
    {
      name: "STATUS",
      usage: "STATUS",
      summary: "show every server and whether the cluster is healthy",
      wordsMin: 0,
      wordsMax: 0,
      run: () => statusText(cluster, client, trial),
    },
    {
      name: "SERVERS",
      usage: "SERVERS",
      summary: "show addresses and processes",
      wordsMin: 0,
      wordsMax: 0,
      run: async () => cluster.describe(),
    },
    byNumber("KILL", "crash a server (kill -9): KILL 1, or KILL coordinator", async (number) => {
      await trial.cause("kill", [number]);
      return `server ${number} is killed. START ${number} starts it again`;
    }),
    byNumber("STOP", "stop a server cleanly (SIGTERM)", async (number) => {
      const server = cluster.processOf(number);
      await trial.cause("stop", [number]);
      const ending = await server?.ended;
      const how = ending === undefined || ending.code === 0 ? "" : ` (${ending.signal ?? `status ${ending.code}`})`;
      return `server ${number} is stopped${how}. START ${number} starts it again`;
    }),
    byNumber("START", "start a server again", async (number, signal) => {
      await trial.cause("start", [number]);
      const server = cluster.processOf(number);
      return server === undefined ? `server ${number} ended right after its start` : startedText(server, client, signal);
    }),
  ];
}

/** The prompt has its own words for what a shell's user does with `synod status`. */
export function adviceAtPrompt(cluster: Cluster, { lookout }: Trial, error: CliError): CliError {
  const stopped = cluster.plan.servers.filter(({ number }) => cluster.processOf(number) === undefined && !lookout.isRemoved(number));
  const starts = stopped.map(({ number }) => `START ${number}`).join(", ");
  const hint = stopped.length === 0 ? "STATUS" : `${starts}\neach on a line of its own; STATUS shows every server`;
  const { cause } = error;
  const isAboutServers = isServerAway(cause) || hasCode(cause, "unavailable", "internal") || hasServerCode(cause, "disk-full");
  return isAboutServers ? error.with({ hint }) : error;
}

async function startedText(server: ServerProcess, client: AdminClient, signal: AbortSignal): Promise<string> {
  const { number } = server.planned;
  // A server that was joined by hand may have the address. Ours then ends.
  const ask = async () => (await client.status({ endpoint: server.planned.clientAddress })).breakable || (await server.ended);
  const answered = insist(ask, { endsAt: performance.now() + START_MS_MAX, signal }, () => true).catch(() => false);
  const first = await Promise.race([answered, server.ended]);
  if (typeof first === "object") {
    throw refusal(`${describeServerEnding(server, first)} when it started:\n${server.tail()}`, describeFailedStart(server.planned, first));
  }
  return first
    ? `server ${number} is running (process ${server.record.pid})`
    : `server ${number} is started but does not answer yet; its log is ${server.planned.logFile}`;
}

/** A removed server that has ended is not missing. */
async function rowsOf(cluster: Cluster, client: Asker, { lookout }: Trial): Promise<readonly ServerRow[]> {
  await lookout.look();
  const expected = cluster.plan.servers.filter(({ number }) => cluster.processOf(number) !== undefined || !lookout.isRemoved(number));
  const endpoints = expected.map(({ clientAddress }) => clientAddress);
  return await gatherStatus(client, endpoints, paxosOf(cluster.plan));
}

async function statusText(cluster: Cluster, client: AdminClient, trial: Trial): Promise<Painted> {
  const rows = await rowsOf(cluster, probing(client), trial);
  const view = { format: "table", columns: terminalColumns(), paint: stdoutPainter() } as const;
  return { painted: `${renderStatus(rows, judge(rows), view)}${describeNumbers(cluster, rows)}`.trimEnd() };
}
