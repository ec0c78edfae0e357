/** An operator's shell in a folder of its own, with the commands of the image. It ends the servers that it has started. */
import { equal, notEqual, ok } from "node:assert/strict";
import { chmodSync, copyFileSync, mkdirSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.js";
import { freePorts, ROOT, runProgram, SYNOD, SYNODCTL, spawnProgram } from "../../support/processes.js";
import { Running } from "../../support/running.js";
import { until } from "../../support/wait.js";

const SERVERS_MAX = 6;

export class Desk {
  readonly cwd = temporaryFolder();
  /** `$C1` and `$P1` are the addresses of server 1 for clients and for peers, and so on. */
  readonly env: Record<string, string> = { HOME: this.cwd };
  private readonly started: Running[] = [];

  static async create(): Promise<Desk> {
    const desk = new Desk();
    const bin = join(desk.cwd, "bin");
    mkdirSync(bin);
    for (const name of ["etcd", "etcdctl", "etcdutl"]) {
      copyFileSync(join(ROOT, "deploy", "etcd"), join(bin, name));
      chmodSync(join(bin, name), 0o755);
    }
    for (const [at, port] of (await freePorts(2 * SERVERS_MAX)).entries()) {
      desk.env[`${at < SERVERS_MAX ? "C" : "P"}${(at % SERVERS_MAX) + 1}`] = `127.0.0.1:${port}`;
    }
    desk.env["PATH"] = [bin, dirname(SYNOD), dirname(SYNODCTL), process.env["PATH"]].join(delimiter);
    desk.env["ETCDCTL_ENDPOINTS"] = desk.at("C1");
    return desk;
  }

  at(name: string): string {
    return String(this.env[name]);
  }

  /** All that a line prints, which must succeed. */
  async run(line: string): Promise<string> {
    const { status, stdout } = await this.attempt(line);
    equal(status, 0, `${line}\n${stdout}`);
    return stdout;
  }

  async fails(line: string): Promise<string> {
    const { status, stdout } = await this.attempt(line);
    notEqual(status, 0, `${line}\n${stdout}`);
    return stdout;
  }

  /** Repeats a line until it prints `pattern`. */
  shows(line: string, pattern: RegExp): Promise<RegExpExecArray> {
    return until(`${line} to show ${pattern}`, async () => {
      const { stdout } = await this.attempt(line);
      ok(pattern.test(stdout), stdout);
      return pattern.exec(stdout);
    });
  }

  start(command: string): Running {
    const running = new Running(spawnProgram("bash", ["--norc", "-c", `exec ${command}`], this));
    this.started.push(running);
    return running;
  }

  async stopAll(): Promise<void> {
    await Promise.all(this.started.splice(0).map((running) => running.status("SIGKILL")));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stopAll();
  }

  private attempt(line: string) {
    return runProgram("bash", ["--norc", "-ec", `exec 2>&1; ${line}`], this);
  }
}
