/** `synod archive run` as a process of its own, observed through its metrics. */
import assert from "node:assert/strict";
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { ending, freePorts, launchSynod } from "./processes.ts";
import { Hopeless, until, within } from "./wait.ts";

export class ArchiverProcess {
  /** All that it has printed, in all its lives. */
  log = "";
  private child: ChildProcessWithoutNullStreams | undefined;
  /** Of its metrics. */
  readonly address: string;
  private readonly args: readonly string[];
  private readonly env: Readonly<Record<string, string>>;

  private constructor(address: string, args: readonly string[], env: Readonly<Record<string, string>>) {
    this.address = address;
    this.args = args;
    this.env = env;
  }

  /** `args` follow `synod archive run`. Nothing is started. */
  static async create(args: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<ArchiverProcess> {
    return new ArchiverProcess(`127.0.0.1:${(await freePorts(1))[0]}`, args, env);
  }

  get pid(): number {
    return this.child?.pid ?? assert.fail("the archiver does not run");
  }

  start(...more: readonly string[]): this {
    this.child = launchSynod(["archive", "run", ...this.args, ...more, "--metrics", this.address], { env: this.env });
    this.child.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.log += text;
    });
    return this;
  }

  /** The value of `synod_archive_NAME`. */
  async metric(name: string): Promise<number> {
    if (this.child?.exitCode !== null) {
      throw new Hopeless(`the archiver has ended:\n${this.log}`);
    }
    const page = await (await fetch(`http://${this.address}/metrics`)).text();
    return Number(new RegExp(`^synod_archive_${name} (.+)$`, "m").exec(page)?.[1] ?? assert.fail(`no metric ${name}`));
  }

  /** Waits until the archive can restore all that was written before now. */
  async caughtUp(withinMs?: number): Promise<void> {
    const sinceMs = Date.now();
    const ask = async (): Promise<true | null> => {
      const askedMs = Date.now();
      const isRecent = askedMs - 1000 * (await this.metric("lag_seconds")) > sinceMs;
      return isRecent && (await this.metric("revision")) > 0 ? true : assert.fail(this.log);
    };
    await until("the archiver to catch up", ask, withinMs);
  }

  /** Gives the exit status. */
  async end(signal: "SIGTERM" | "SIGKILL"): Promise<number | null> {
    this.child?.kill(signal);
    return this.child === undefined ? null : (await within("the archiver's end", ending(this.child))).status;
  }
}
