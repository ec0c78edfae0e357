/** A user of `synodctl` with one real server, shared by the tests of a file. It must never touch the real user's home. */
import { equal } from "node:assert/strict";
import { delimiter, dirname } from "node:path";
import { after } from "node:test";
import { type Client, connect } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster.ts";
import { type RunOptions, type RunResult, runProgram, SYNODCTL, spawnProgram } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";

/** Words in a list, or in one text with spaces between them. */
type Words = string | readonly string[];

/** Runs commands with the server's address in the environment, and `synodctl` on the PATH. */
export class User {
  readonly cluster: Cluster;
  /** The same store through the library, to prepare and check data. */
  readonly db: Client;
  private readonly env: Readonly<Record<string, string>>;

  private constructor(cluster: Cluster) {
    const { folder, endpoints } = cluster;
    const PATH = dirname(SYNODCTL) + delimiter + process.env["PATH"];
    this.cluster = cluster;
    this.db = connect(endpoints, { timeoutMs: 30_000 });
    this.env = {
      PATH,
      HOME: folder,
      XDG_CONFIG_HOME: folder,
      TMPDIR: folder,
      ETCDCTL_ENDPOINTS: endpoints.join(),
      ETCDCTL_COMMAND_TIMEOUT: "30s",
    };
  }

  /** Starts the server, which ends after the last test of the file. */
  static async create(): Promise<User> {
    const user = new User(await Cluster.create({ size: 1 }));
    after(() => user.db.close().then(() => user.cluster.close()));
    user.cluster.start();
    await user.cluster.awaitCoordinator();
    return user;
  }

  /** Runs `synodctl` to its end. */
  run(words: Words, options: RunOptions = {}): Promise<RunResult> {
    return runProgram(SYNODCTL, listOf(words), { ...options, env: { ...this.env, ...options.env } });
  }

  /** The stdout of a run that must succeed. */
  async output(words: Words, options: RunOptions = {}): Promise<string> {
    const { status, stdout, stderr } = await this.run(words, options);
    equal(status, 0, stderr);
    return stdout;
  }

  /** The stdout of a line of bash. */
  async shell(line: string): Promise<string> {
    return (await runProgram("bash", ["-c", line], { env: this.env })).stdout;
  }

  /** Starts `synodctl` with pipes. */
  start(words: Words): Running {
    return new Running(spawnProgram(SYNODCTL, listOf(words), { env: this.env }));
  }

  /** Starts a line of the shell in the terminal of util-linux's `script`. */
  inTerminal(line: string): Running {
    const env = { ...this.env, SHELL: "/bin/sh", TERM: "vt100" };
    return new Running(spawnProgram("script", ["-qec", `stty cols 200 rows 50; ${line}`, "/dev/null"], { env, cwd: this.cluster.folder }));
  }

  /** Stores the values in order, and gives the last revision. */
  async fill(values: Readonly<Record<string, string>>): Promise<number> {
    for (const [key, value] of Object.entries(values)) {
      await this.db.put(key, value);
    }
    return await this.db.revision();
  }

  /** The values under a prefix, by the rest of their keys. */
  async stored(prefix: string): Promise<Record<string, string>> {
    return Object.fromEntries(await this.db.namespace(prefix).getAll());
  }
}

function listOf(words: Words): readonly string[] {
  return typeof words === "string" ? words.split(" ") : words;
}
