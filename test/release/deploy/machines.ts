/**
 * Machines with a running systemd: containers of systemd-nspawn, each on an overlay of this machine's root. They change only their
 * overlay, which is in memory. Only in a `networkTest`.
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { CutNetwork } from "../../support/cut-network.ts";
import { Host, type Variables } from "../../support/host.ts";
import { until } from "../../support/wait.ts";
import { cgroupsNamed, removeCgroup } from "./sandbox.ts";

/** CutNetwork has given this run a /run of its own. */
const SCRATCH = "/run/machines";
const PATH = "/usr/local/bin:/usr/sbin:/usr/bin";
/** The signal on which systemd halts without stopping any service: SIGRTMIN+13. */
const HALT_AT_ONCE = 47;

/** Files that a test puts here are on every machine, at the same path. */
export const DOWNLOADS = `${SCRATCH}/downloads`;

/** The machines have no logins and no mirror. They have this machine's packages, whose services `apt-get` would start. */
export const STAND_INS = `
  scp() { local to=\${!#}; to=\${to#root@}; cp "\${@:1:$#-1}" "/mnt/\${to/:/}"; }
  ssh() { chroot "/mnt/\${1#root@}" sh -c "$2"; }
  apt-get() { shift; dpkg --status "$@" >/dev/null; [[ $1 = lib* ]] || systemctl start "$@"; }
`;

/** Runs in the machine's folder. No service of this machine is to start there, and neither its Node.js nor its Synod is found. */
const MOUNT = `
  mkdir root upper work
  mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work none root
  rm -rf root/etc/systemd/system/* root/etc/rc?.d/* root/etc/fstab root/etc/machine-id root/var/lib/prometheus/metrics2/*
  rm -f root/usr/{,local/}bin/{node,npm,synod,synodctl}
  systemd-id128 new > root/etc/machine-id
  mkdir root/srv/operator`;

/** Follows MOUNT: the Node.js and the npm that run the test. */
const ADD_NODE = `
  cp '${process.execPath}' root/usr/local/bin/node
  ln -s "$(realpath "$(command -v npm)")" root/usr/local/bin/npm`;

export class Machines implements AsyncDisposable {
  private readonly network: CutNetwork;
  private readonly hasNode: boolean;
  private readonly endings: Array<() => Promise<void>> = [];

  constructor(size: number, { hasNode = false } = {}) {
    this.network = new CutNetwork(size, "10.0.0");
    this.hasNode = hasNode;
    mkdirSync(DOWNLOADS, { recursive: true });
  }

  /** The files of each machine in `reaches` are below /mnt/ADDRESS. Root's commands run in the host's folder. */
  async boot(index: number, reaches: readonly Host[] = []): Promise<Host> {
    const address = this.network.addressOf(index);
    const folder = join(SCRATCH, address);
    mkdirSync(folder);
    execFileSync("bash", ["-ec", MOUNT + (this.hasNode ? ADD_NODE : "")], { cwd: folder });
    const binds = reaches.map((other) => `--bind=${SCRATCH}/${other.address}/root:/mnt/${other.address}`);
    const init = await this.startInit(index, [
      `--directory=${folder}/root`,
      `--machine=machine${index}`,
      `--bind-ro=${DOWNLOADS}`,
      ...binds,
    ]);
    const shell = (script: string, variables: Variables): readonly string[] => {
      const pairs = Object.entries(variables).map((pair) => pair.join("="));
      return ["nsenter", "--all", `--target=${init}`, "env", "-i", "--chdir=/srv/operator", ...pairs, "bash", "--norc", "-ec", script];
    };
    const host = new Host({ address, folder: join(folder, "root/srv/operator"), env: { PATH, HOME: "/srv/operator" }, shell });
    await host.repeat("systemctl is-active multi-user.target");
    return host;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.endings.map((end) => end()));
  }

  /** Returns the pid of the machine's systemd. Each needs a cgroup of its own, below which it keeps its services. */
  private async startInit(index: number, flags: readonly string[]): Promise<number> {
    const cgroups = cgroupsNamed(`${basename(tmpdir())}-${index}`).filter(({ mountCommand }) => /cgroup2|name=systemd/.test(mountCommand));
    const enter = [...cgroups.map(({ path }) => `mkdir '${path}'; echo $$ > '${path}/cgroup.procs'`), 'exec "$@"'];
    const apart = ["--register=no", "--keep-unit", "--link-journal=no", "--resolv-conf=off", "--timezone=off", "--console=passive"];
    const network = `--network-namespace-path=/run/netns/host${index}`;
    const nspawn = ["systemd-nspawn", "--quiet", "--boot", `--kill-signal=${HALT_AT_ONCE}`, network, ...apart, ...flags];
    // The signal at the parent's death ends the machine if the test is killed.
    const child = spawn("sh", ["-ec", enter.join("\n"), "sh", "setpriv", "--pdeathsig=TERM", ...nspawn], { stdio: "inherit" });
    const exited = once(child, "exit");
    this.endings.push(async () => {
      child.kill();
      await exited;
      await Promise.all(cgroups.map(({ path }) => removeCgroup(path)));
    });
    return await until(`systemd of machine ${index}`, () => {
      const pid = Number.parseInt(readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8"), 10);
      return readFileSync(`/proc/${pid}/comm`, "utf8") === "systemd\n" ? pid : null;
    });
  }
}
