/** Lines of bash without a terminal, as cron runs them. Each script has a folder and keys of its own, at a server that all share. */
import { equal } from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, readdirSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { delimiter, dirname, join } from "node:path";
import { Transform } from "node:stream";
import { splitAddress } from "../../../src/base/address.ts";
import { ROOT, type RunResult, runProgram, SYNOD, SYNODCTL, spawnProgram } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import { until } from "../../support/wait.ts";
import type { User } from "../commands/user.ts";

/** `$P` is a prefix, and `$V` a value. Neither is UTF-8. */
const PRELUDE = String.raw`set -eo pipefail; P=$N$'\xe9/' V=$'caf\xe9';`;
let count = 0;

export class Script {
  /** `$N`, which no other script has. */
  readonly name = `s${++count}x`;
  readonly cwd: string;
  readonly env: Record<string, string>;

  constructor({ cluster: { folder, endpoints } }: User) {
    this.cwd = join(folder, `${this.name} folder`);
    mkdirSync(this.cwd);
    this.env = {
      N: this.name,
      ROOT,
      HOME: this.cwd,
      XDG_CONFIG_HOME: join(this.cwd, "out"),
      PATH: [dirname(SYNOD), dirname(SYNODCTL), process.env["PATH"]].join(delimiter),
      LC_ALL: "C",
      ETCDCTL_ENDPOINTS: endpoints.join(),
      ETCDCTL_COMMAND_TIMEOUT: "60s",
      ETCDCTL_DIAL_TIMEOUT: "60s",
    };
  }

  /** The drafts of files in its folder. */
  get drafts(): readonly string[] {
    return readdirSync(this.cwd, { recursive: true, encoding: "utf8" }).filter((name) => /\.(part|tmp|lock)$|synod-edit-/.test(name));
  }

  run(line: string, wrapper: readonly string[] = []): Promise<RunResult> {
    return runProgram("env", [...wrapper, "bash", "--norc", "-c", PRELUDE + line], this);
  }

  /** The stdout of a line that must succeed. */
  async output(line: string): Promise<string> {
    const { status, stdout, stderr } = await this.run(line);
    equal(status, 0, `${line}\n${stdout}${stderr}`);
    return stdout;
  }

  /** The line must `exec` its command, if that is to get signals. */
  start(line: string, endpoint?: string): Running {
    const env = { ...this.env, ...(endpoint && { ETCDCTL_ENDPOINTS: endpoint }) };
    return new Running(spawnProgram("bash", ["--norc", "-c", PRELUDE + line], { cwd: this.cwd, env }));
  }

  /** Starts a command, and resolves when the server has sent it `bytes`. The rest comes after `resume`. */
  async startHeld(line: string, bytes = 0): Promise<Running & { resume(): void }> {
    let [left, resume] = [bytes, (): void => {}];
    const resumed = new Promise<void>((resolve) => {
      resume = resolve;
    });
    const transform: Transform["_transform"] = (piece, _, done) => {
      left -= piece.length;
      void (left < 0 ? resumed : Promise.resolve()).then(() => done(null, piece));
    };
    const relay = (near: Socket): void => {
      const far = connect(splitAddress(this.env["ETCDCTL_ENDPOINTS"] ?? "")).on("error", () => near.destroy());
      near.on("error", () => {}).on("close", () => far.destroy());
      near.pipe(far).pipe(new Transform({ transform })).pipe(near);
    };
    const server = createServer(relay).listen(0, "127.0.0.1");
    await once(server, "listening");
    const running = this.start(line, `127.0.0.1:${(server.address() as AddressInfo).port}`);
    running.child.on("exit", () => server.close());
    await until("the server's answer", () => left < 0 || running.child.exitCode);
    equal(running.child.exitCode, null, running.output);
    return Object.assign(running, { resume });
  }
}
