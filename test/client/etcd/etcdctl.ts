/** `etcdctl` as a user runs it; and what it prints, without what must differ from server to server. */
import { spawnSync } from "node:child_process";
import { ending, runProgram, SYNODCTL, startProgram } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";

/** Says what is missing, where it is. */
export const LACKS_ETCDCTL = spawnSync("etcdctl", ["version"]).status === 0 ? false : "etcdctl is not installed (Debian: etcd-client)";

/** The reason to skip a test that needs the flags and output of etcdctl 3.7, or false. */
export const LACKS_RECENT_ETCDCTL =
  !/^API version: 3\.([7-9]|\d\d)/m.test(spawnSync("etcdctl", ["version"], { encoding: "utf8" }).stdout ?? "") &&
  "needs etcdctl 3.7 or newer on the PATH";

/** One command line. */
export type Line = {
  /** Words after `etcdctl`, parted by spaces; `''` is an empty one, and LEASE the lease that was granted last. */
  readonly words: string;
  readonly input?: string;
  /** It ends only when interrupted, which is done once it has printed this. */
  readonly until?: string;
};

const PATIENCE_MS = 20_000;

export class Etcdctl {
  private readonly endpoints: readonly string[];
  protected readonly program: string = "etcdctl";
  private lease = "";

  constructor(...endpoints: readonly string[]) {
    this.endpoints = endpoints;
  }

  /** Runs one line; returns what a terminal would show, with the exit status where the command ends by itself. */
  async run({ words, input, until }: Line): Promise<string> {
    if (until !== undefined) {
      const running = this.start(words);
      await running.prints(until);
      await running.end("SIGINT");
      return `$ etcdctl ${words}\n${running.shown}`;
    }
    const { stdout, stderr, status } = await runProgram(this.program, this.argumentsOf(words), { input: input ?? "" });
    this.lease = /^lease ([0-9a-f]+) granted/.exec(stdout)?.[1] ?? this.lease;
    return `$ etcdctl ${words}\n${comparable(stdout + stderr)}[${status}]\n`;
  }

  /** Starts a line that goes on until it is ended. `user`: a name and a password, which may have spaces. */
  start(words: string, user?: string): RunningEtcdctl {
    return new RunningEtcdctl(this.program, [...(user === undefined ? [] : [`--user=${user}`]), ...this.argumentsOf(words)]);
  }

  private argumentsOf(words: string): readonly string[] {
    const list = words.split(" ").map((word) => (word === "''" ? "" : word.replace("LEASE", this.lease)));
    return [`--endpoints=${this.endpoints.join()}`, ...list];
  }
}

/** Our own command line in the place of etcdctl. */
export class Synodctl extends Etcdctl {
  protected override readonly program = SYNODCTL;
}

export class RunningEtcdctl {
  private readonly words: readonly string[];
  private readonly child: ReturnType<typeof startProgram>;
  private output = "";

  constructor(program: string, words: readonly string[]) {
    this.words = words;
    this.child = startProgram(program, words);
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream.setEncoding("utf8").on("data", (text: string) => {
        this.output += text;
      });
    }
  }

  /** Its output until now. */
  get shown(): string {
    return comparable(this.output);
  }

  async prints(text: string): Promise<void> {
    try {
      await until(JSON.stringify(text), () => (this.output.includes(text) ? true : null), PATIENCE_MS);
    } catch (error) {
      await this.end("SIGKILL");
      throw new Error(`etcdctl ${this.words.join(" ")} printed only ${JSON.stringify(this.output)}`, { cause: error });
    }
  }

  async end(signal: NodeJS.Signals): Promise<void> {
    this.child.kill(signal);
    await ending(this.child);
  }
}

/** Ids, terms, versions, sizes, times and addresses become their names. Log lines go: the error that they tell is printed as well. */
const NAMES: ReadonlyArray<readonly [RegExp, string]> = [
  [/^\{"level":.*\n/gm, ""],
  [/\bhttps?:\/\/127\.0\.0\.1:\d+/g, "URL"],
  [/\b127\.0\.0\.1:\d+/g, "ADDRESS"],
  [
    /"(cluster_id|member_id|raft_term|ID|id|leader|raftTerm|raftIndex|raftAppliedIndex|dbSize|dbSizeInUse|dbSizeQuota|hash|lease)":[1-9]\d*/g,
    '"$1":N',
  ],
  [/"(ClusterID|MemberID|RaftTerm|Lease|ID)" : [1-9]\d*/g, '"$1" : N'],
  [/"(version|storageVersion)":"\d+\.\d+\.\d+"/g, '"$1":"VERSION"'],
  [/"name":"[^"]+"/g, '"name":"NAME"'],
  [/^[0-9a-f]+, started, [^, ]+, /gm, "ID, started, NAME, "],
  [
    /, [0-9a-f]+, \d+\.\d+\.\d+, \d+(\.\d+)? [kM]?B, (true|false), (true|false), \d+, \d+, \d+, /g,
    ", ID, VERSION, SIZE, $2, $3, N, N, N, ",
  ],
  [
    /, [0-9a-f]+, [\d.]+, [\d.]+, [\d.]+ \w+, [\d.]+ \w+, \d+%, [\d.]+ \w+, (\w+, \w+), \d+, \d+, \d+, /g,
    ", ID, VERSION, VERSION, SIZE, SIZE, N%, SIZE, $1, N, N, N, ",
  ],
  [/\b[0-9a-f]{10,16}\b/g, "ID"],
  [/(took(?: =)?) [\d.]+[mµ]?s/g, "$1 TIME"],
  [/(received message larger than max) \(\d+/g, "$1 (SIZE"], // the ids in its header vary in length
  [/remaining\(\d+s\)/g, "remaining(TIME)"],
];

export function comparable(output: string): string {
  return NAMES.reduce((text, [form, name]) => text.replace(form, name), output);
}
