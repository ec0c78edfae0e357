/** Counts the false advice of Synod's logs, `synod status` and the console, on a day on which no link is bad for more than a moment. */

import { gatherStatus, runs } from "../../../src/api/operator/gather.ts";
import { judge } from "../../../src/api/operator/health.ts";
import { explain } from "../../../src/api/operator/verdict.ts";
import { AdminClient } from "../../../src/connect/admin-client.ts";
import { askerOf } from "../../../src/tools/status/status.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { pause } from "../../support/wait.ts";

const ASK_EVERY_MS = 250;

export class AdviceWatch {
  private isLimited = false;
  private readonly found = new Set<string>();
  private readonly watching: Promise<void>;
  private isOver = false;

  constructor(servers: readonly ServerProcess[]) {
    this.watching = this.watch(servers);
  }

  /** From now on a server has a CPU limit, so advice that names the CPU is true. */
  expectCpu(): void {
    this.isLimited = true;
  }

  /** Resolves to the distinct sentences that were false. */
  async stop(): Promise<readonly string[]> {
    this.isOver = true;
    await this.watching;
    return [...this.found];
  }

  private async watch(servers: readonly ServerProcess[]): Promise<void> {
    const endpoints = servers.map(({ clientAddress }) => clientAddress);
    let logs = servers.map(() => "");
    const answered = new Set<number | undefined>();
    const isUp = (server: ServerProcess): boolean => server.isMeantToRun && answered.has(server.pid);
    while (!this.isOver) {
      using client = new AdminClient({ endpoints });
      const lengths = logs.map(({ length }) => length);
      logs = servers.map(({ log }) => log);
      const pids = servers.map(({ pid }) => pid);
      const rows = await gatherStatus(askerOf(client), endpoints);
      const { summary, members, notes } = judge(rows);
      const lines = logs.flatMap((log, at) => log.slice(lengths[at]).split("\n"));
      const running = servers.filter(isUp);
      for (const text of [summary, ...members, ...notes, explain(rows).remedy, ...lines].filter((one) => this.isFalse(one, running))) {
        this.found.add(text.replace(/^.*"msg":"([^"]*)".*$/, "$1"));
      }
      for (const row of rows.filter(runs)) {
        answered.add(pids[endpoints.indexOf(row.endpoint)]);
      }
      await pause(ASK_EVERY_MS);
    }
  }

  /** `running` has the servers that answered before the text was made, and were not stopped since. Their silence is no excuse. */
  private isFalse(text: string, running: readonly ServerProcess[]): boolean {
    const [, named = ""] = /\b(?:start|bring back) (.*?)(\. |\.?"|$)/i.exec(text) ?? [];
    const subject = /^(it|them)\b/.test(named) ? text : named;
    return (
      running.some(({ clientAddress, paxosAddress }) => subject.includes(clientAddress) || subject.includes(paxosAddress)) ||
      /(?<!, or )check the network/i.test(text) ||
      (/bandwidth/i.test(text) && !(this.isLimited && /CPU/.test(text)))
    );
  }
}
