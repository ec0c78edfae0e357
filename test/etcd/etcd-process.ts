/** Servers of the installed etcd, which tests start, signal and kill as they do Synod's. */
import { type ChildProcess, spawnSync } from "node:child_process";
import type { Machines } from "../support/cluster.js";
import { ending, startProgram } from "../support/processes.js";

/** The reason to skip a test that needs etcd, or false. */
export const LACKS_ETCD = spawnSync("etcd", ["--version"]).status === 0 ? false : "etcd is not installed (Debian: etcd-server)";

const LOG_CHARS_KEPT = 8000;

/** One founding member. Addresses are `host:port`. */
export type EtcdOptions = {
  readonly index: number;
  readonly clientAddress: string;
  /** The peer addresses of all members, this one's at `index`. */
  readonly peerAddresses: readonly string[];
  readonly dataDir: string;
  /** With `--cert-file` among them, clients are served by TLS. */
  readonly flags?: readonly string[] | undefined;
  readonly machines?: Machines | undefined;
};

/** One etcd server. It keeps its data from one start to the next. */
export class EtcdProcess {
  /** The end of what it printed. */
  log = "";
  private readonly command: readonly string[];
  private child: ChildProcess | undefined;

  constructor({ index, clientAddress, peerAddresses, dataDir, flags = [], machines }: EtcdOptions) {
    const client = `${flags.some((flag) => flag.startsWith("--cert-file")) ? "https" : "http"}://${clientAddress}`;
    const peer = `http://${peerAddresses[index]}`;
    const command = [
      ...["etcd", "--name", `etcd${index}`, "--data-dir", dataDir, "--logger", "zap", "--log-level", "error"],
      ...["--listen-client-urls", client, "--advertise-client-urls", client],
      ...["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer],
      ...["--initial-cluster", peerAddresses.map((address, member) => `etcd${member}=http://${address}`).join()],
      ...flags,
    ];
    this.command = machines?.commandOn(index, command) ?? command;
  }

  /** The id of the process, while it runs. */
  get pid(): number | undefined {
    return this.child?.exitCode === null && this.child.signalCode === null ? this.child.pid : undefined;
  }

  /** Starts the process and does not wait for it. */
  start(): void {
    const [program = "", ...args] = this.command;
    const child = startProgram(program, args);
    child.stdout.resume();
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.log = (this.log + text).slice(-LOG_CHARS_KEPT);
    });
    this.child = child;
  }

  signal(signal: NodeJS.Signals): void {
    this.child?.kill(signal);
  }

  /** kill -9, and waits for the end. */
  async kill(): Promise<void> {
    if (this.child !== undefined) {
      this.child.kill("SIGKILL");
      await ending(this.child);
    }
  }
}
