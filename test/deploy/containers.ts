/**
 * Runs the files of an image as a container runtime would: as process 1, under a given uid, with a read-only root, no /tmp to write to,
 * and a network card of its own. It sets no limits and no seccomp filter. Must run below `unshare --net --mount`.
 */
import { type ChildProcess, execFileSync } from "node:child_process";
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { CutNetwork } from "../support/cut-network.js";
import { type Ending, ending, startLogged } from "../support/processes.js";
import type { Image } from "./image.js";
import { output } from "./tools.js";

const HOSTS = 6;
/** The host of jobs. Servers have the others. */
export const JOB_HOST = HOSTS - 1;

export type Container = {
  readonly name: string;
  readonly host: number;
  /** Also the gid. */
  readonly uid: number;
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly mounts: ReadonlyArray<{ readonly from: string; readonly to: string; readonly isReadOnly?: boolean | undefined }>;
};

export class Containers {
  readonly network = new CutNetwork(HOSTS);
  readonly image: Image;
  readonly folder: string;
  private readonly running = new Map<string, ChildProcess>();

  constructor(image: Image, folder: string) {
    this.image = image;
    this.folder = folder;
    writeFileSync(join(folder, "hosts"), "127.0.0.1 localhost\n");
  }

  /** Lets a name resolve from now on. */
  publish(name: string, host: number): void {
    appendFileSync(join(this.folder, "hosts"), `${this.network.addressOf(host)} ${name}\n`);
  }

  start(container: Container): void {
    this.running.set(container.name, startLogged(this.commandOf(container), join(this.folder, `${container.name}.log`)));
  }

  /** Runs `command` beside the container's own, as `exec` does, and returns its output. */
  run(container: Container, command = container.command): Promise<string> {
    return output(this.commandOf({ ...container, command }));
  }

  /** Sends process 1 the signal, if one is given, and waits for its end. */
  async end(name: string, signal?: NodeJS.Signals): Promise<Ending> {
    const child = this.running.get(name) as ChildProcess;
    this.running.delete(name);
    if (signal !== undefined && child.exitCode === null) {
      process.kill(Number.parseInt(readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8"), 10), signal);
    }
    return await ending(child);
  }

  async endAll(): Promise<void> {
    await Promise.all([...this.running.keys()].map((name) => this.end(name, "SIGKILL")));
  }

  private commandOf({ host, uid, command, env, mounts }: Container): readonly string[] {
    const root = mkdtempSync("/run/root-");
    const given = [
      { from: join(this.folder, "hosts"), to: "/etc/hosts", isReadOnly: true },
      { from: "/dev/null", to: "/dev/null" },
    ];
    execFileSync("mount", ["--bind", "--make-private", "-o", "ro", this.image.root, root]);
    mkdirSync(join(this.image.root, "proc"), { recursive: true });
    for (const { from, to, isReadOnly } of [...given, ...mounts]) {
      const isFolder = statSync(from).isDirectory();
      mkdirSync(join(this.image.root, isFolder ? to : dirname(to)), { recursive: true });
      isFolder || appendFileSync(join(this.image.root, to), "");
      execFileSync("mount", ["--bind", "-o", isReadOnly ? "ro" : "rw", from, join(root, to)]);
    }
    const pairs = Object.entries({ ...this.image.env, ...env }).map((pair) => pair.join("="));
    const unshare = ["unshare", "--pid", "--kill-child", "--mount-proc", "-R", root, "-w", this.image.cwd, "-S", `${uid}`, "-G", `${uid}`];
    return this.network.commandOn(host, [...unshare, "/usr/bin/env", "-i", ...pairs, ...command]);
  }
}
