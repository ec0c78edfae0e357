/** An operator's shell in a folder of its own, with the commands of the image. It ends the servers that it has started. */
import { notEqual, ok } from "node:assert/strict";
import { mkdirSync, symlinkSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { Host } from "../../support/host.ts";
import { freePorts, SYNOD, SYNODCTL } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";

const SERVERS_MAX = 6;

/** `$C1` and `$P1` are the addresses of server 1 for clients and for peers, and so on. The stdout of a line includes its stderr. */
export class Desk extends Host {
  readonly cwd = this.folder;

  static async create(): Promise<Desk> {
    const folder = temporaryFolder();
    const desk = new Desk({ folder, env: { HOME: folder }, shell: (line) => ["bash", "--norc", "-ec", `exec 2>&1; ${line}`] });
    const bin = join(desk.cwd, "bin");
    mkdirSync(bin);
    for (const name of ["etcd", "etcdctl", "etcdutl"]) {
      symlinkSync(SYNOD, join(bin, name));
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

  /** Kills all at once, so that no server sees another fail. */
  async stopAll(): Promise<void> {
    await Promise.all(this.started.splice(0).map((running) => running.status("SIGKILL")));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stopAll();
  }
}
