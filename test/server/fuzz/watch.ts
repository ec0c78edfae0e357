/**
 * Looks after the servers of a cluster, from its start to the end of each round: whether all run, their logs name a bug, and their memory
 * went back to what it was at the beginning. A problem is a sentence, not an exception: a round that fails still tells all of it.
 */
import type { Cluster } from "../../support/cluster.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/wait.ts";

const MIB = 1024 * 1024;
/** How much more memory a server may keep once the noise is over. The garbage collector gives back late, and some of it never. */
const GROWN_MIB_MAX = 160;
/** How long memory may take to go back. */
const SETTLE_MS = 30_000;
/** A line of a log that no operator should ever see: a bug, or a warning of Node itself. */
const BUG = /"level":60|"code":"assertion-failed"|AssertionFailure|^\(node:\d+\)|^\s+at .*:\d+:\d+\)?$/;
/** The most that the log of one server may grow in a round: strangers must not fill its disk. */
const LOGGED_KIB_MAX = 256;
const LINE_CHARS = 600;
const BUGS_SHOWN = 5;

export type Watched = { readonly cluster: Cluster; readonly watch: Watch };

export class Watch {
  private readonly cluster: Cluster;
  /** For each server: its memory at the beginning, and how much of its log was read. */
  private readonly memory: readonly number[];
  private readonly read = new Map<ServerProcess, number>();

  private constructor(cluster: Cluster, memory: readonly number[]) {
    this.cluster = cluster;
    this.memory = memory;
  }

  static async begin(cluster: Cluster): Promise<Watch> {
    return new Watch(cluster, await memoryOf(cluster));
  }

  /** By how many MiB the memory of the worst server has grown, once it had time to go back; and all that is wrong since the last look. */
  async look(): Promise<{ readonly grownMib: number; readonly problems: readonly string[] }> {
    let grownMib = 0;
    const hasSettled = async (): Promise<true | null> => {
      const now = await memoryOf(this.cluster);
      grownMib = Math.round(Math.max(...now.map((bytes, i) => bytes - (this.memory[i] ?? 0))) / MIB);
      return grownMib <= GROWN_MIB_MAX ? true : null;
    };
    await until("memory to go back", hasSettled, SETTLE_MS).catch(() => undefined);
    const growth = `a server has ${grownMib} MiB more than when it had started; ${GROWN_MIB_MAX} are allowed`;
    const problems = this.cluster.servers.flatMap((server) => this.problemsOf(server));
    return { grownMib, problems: grownMib > GROWN_MIB_MAX ? [...problems, growth] : problems };
  }

  private problemsOf(server: ServerProcess): readonly string[] {
    const { crash, index } = server;
    const log = server.log.slice(this.read.get(server) ?? 0);
    this.read.set(server, server.log.length);
    const bugs = log
      .split("\n")
      .filter((line) => BUG.test(line))
      .slice(0, BUGS_SHOWN);
    const loggedKib = Math.round(log.length / 1024);
    const growth = `the log of server ${index} has grown by ${loggedKib} KiB in a round; ${LOGGED_KIB_MAX} are allowed`;
    const problems = [...(crash === null ? [] : [crash]), ...(loggedKib > LOGGED_KIB_MAX ? [growth] : [])];
    return [...problems, ...bugs.map((line) => `server ${index} logged: ${line.slice(0, LINE_CHARS)}`)];
  }
}

/** Resident memory of each server, bytes; 0 for one that has ended. */
function memoryOf(cluster: Cluster): Promise<readonly number[]> {
  return Promise.all(
    cluster.servers.map(async (server) => (server.running ? Number((await cluster.statusOf(server.index)).memoryBytes) : 0)),
  );
}
