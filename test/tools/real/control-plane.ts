/**
 * The three store servers of a kubeadm control plane, each in a network namespace. The real kubeadm makes their certificates and manifests,
 * so this file must never add a flag of its own.
 */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { CutNetwork } from "../../support/cut-network.ts";
import { ending, runProgram, startLogged } from "../../support/processes.ts";
import { Hopeless, until } from "../../support/wait.ts";

export const NODES = [0, 1, 2] as const;
/** What kubeadm renews when it upgrades the store. */
const RENEWED = ["etcd-server", "etcd-peer", "etcd-healthcheck-client"];

/** The words that start a store's server, and those that run its `snapshot restore`. */
export type Programs = { readonly name: string; readonly server: readonly string[]; readonly tool: string };

/** The output of a command that must succeed. */
export async function run([command = "", ...args]: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<string> {
  const { status, stdout, stderr } = await runProgram(command, args, { env });
  assert.equal(status, 0, `${command} ${args.join(" ")}\n${stderr}`);
  return stdout;
}

/** `etcd` is the path of that program, with etcdctl beside it. The nodes are three hosts of `network`, from `firstHost` on. */
type Place = { readonly folder: string; readonly etcd: string; readonly network: CutNetwork; readonly firstHost: number };

export class ControlPlane {
  private readonly place: Place;
  private readonly manifests: (readonly string[])[] = [];
  private servers: ChildProcess[] = [];

  constructor(place: Place) {
    this.place = place;
  }

  /** Runs the phases of `kubeadm init` that concern the store, for each node. They share the CA of host 0. */
  async prepare(): Promise<void> {
    for (const node of NODES) {
      const config = this.pathOf(node, "kubeadm.json");
      mkdirSync(this.pathOf(node, "pki/etcd"), { recursive: true });
      writeFileSync(config, this.configOf(node));
      for (const name of this.hostOf(node) === 0 ? [] : ["pki/etcd/ca.crt", "pki/etcd/ca.key"]) {
        cpSync(join(this.place.folder, "node0", name), this.pathOf(node, name));
      }
      for (const certificate of ["etcd-ca", ...RENEWED, "apiserver-etcd-client"]) {
        await run(["kubeadm", "init", "phase", "certs", certificate, "--config", config]);
      }
      this.manifests.push(await this.flagsOf(node));
    }
  }

  /** After `kubeadm join`, a manifest lists only the members up to its own. */
  flagsFor(node: number, { name }: Programs, state: "new" | "joined" = "joined"): readonly string[] {
    // kubeadm writes for etcd 3.6, and 3.5 lacks two of those flags.
    const unfit = name === "etcd" ? /^--(initial-cluster|feature-gates|watch-progress-notify-interval)=/ : /^--initial-cluster=/;
    return [
      ...(this.manifests[node] ?? []).filter((flag) => !unfit.test(flag)),
      `--initial-cluster=${this.listOf(state === "new" ? NODES : NODES.slice(0, node + 1))}`,
      ...(state === "joined" && node > 0 ? ["--initial-cluster-state=existing"] : []),
    ];
  }

  commandOn(node: number, command: readonly string[]): readonly string[] {
    return this.place.network.commandOn(this.hostOf(node), command);
  }

  /** Starts three servers, and waits until each is healthy. */
  async start(programs: Programs, state: "new" | "joined"): Promise<void> {
    const { name, server } = programs;
    this.servers = NODES.map((node) =>
      startLogged(this.commandOn(node, [...server, ...this.flagsFor(node, programs, state)]), this.logOf(node, name)),
    );
    await until(`three healthy servers of ${name}`, () => {
      if (this.servers.some(({ exitCode }) => exitCode !== null)) {
        throw new Hopeless(`a server of ${name} has exited`);
      }
      return run([...this.etcdctlOf(this.endpoints), "endpoint", "health"]);
    });
  }

  /** As `kubeadm upgrade` with `local` in its configuration: node by node, new certificates and a manifest that lists that node alone. */
  async upgrade({ name, server }: Programs, local: object): Promise<void> {
    for (const [node, old] of this.servers.entries()) {
      const config = this.pathOf(node, "kubeadm.json");
      writeFileSync(config, this.configOf(node, local));
      for (const certificate of RENEWED) {
        await run(["kubeadm", "certs", "renew", certificate, "--config", config, "--kubeconfig", this.pathOf(node, "none")]);
      }
      const command = this.commandOn(node, [...server, ...(await this.flagsOf(node))]);
      await (old.kill("SIGTERM") && ending(old));
      this.servers[node] = startLogged(command, this.logOf(node, name));
      await until(`node ${node} to be healthy`, () => this.etcdctl(node, "endpoint", "health"));
    }
  }

  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    await Promise.all(this.servers.map((server) => server.kill(signal) && ending(server)));
  }

  /** Sets the data directory of each stopped server aside, and restores `file` in its place. */
  async restore({ tool }: Programs, file: string, ...flags: readonly string[]): Promise<void> {
    for (const node of NODES) {
      const dataDir = this.pathOf(node, "data");
      if (existsSync(dataDir)) {
        renameSync(dataDir, `${dataDir}-${Date.now()}`);
      }
      const member = [`--name=node${node}`, `--initial-advertise-peer-urls=${this.urlOf(node, 2380)}`, ...flags];
      await run([tool, "snapshot", "restore", file, `--data-dir=${dataDir}`, `--initial-cluster=${this.listOf(NODES)}`, ...member]);
    }
  }

  /** The output of etcdctl, which asks one node from outside it, with the API server's certificate. */
  etcdctl(node: number, ...args: readonly string[]): Promise<string> {
    return run([...this.etcdctlOf(this.urlOf(node, 2379)), ...args]);
  }

  /** The files of the API server's certificate. */
  get access() {
    const pki = this.pathOf(0, "pki");
    return { ca: `${pki}/etcd/ca.crt`, cert: `${pki}/apiserver-etcd-client.crt`, key: `${pki}/apiserver-etcd-client.key` };
  }

  get tlsFlags(): readonly string[] {
    const { ca, cert, key } = this.access;
    return [`--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`];
  }

  get endpoints(): string {
    return NODES.map((node) => this.urlOf(node, 2379)).join();
  }

  addressOf(node: number, port = 2379): string {
    return `${this.place.network.addressOf(this.hostOf(node))}:${port}`;
  }

  etcdctlOf(endpoints: string): readonly string[] {
    return [join(dirname(this.place.etcd), "etcdctl"), `--endpoints=${endpoints}`, ...this.tlsFlags];
  }

  /** The store's flags in the manifest that kubeadm makes. A dry run writes it to the node's folder, and nothing to /etc. */
  private async flagsOf(node: number): Promise<readonly string[]> {
    const env = { KUBEADM_INIT_DRYRUN_DIR: this.pathOf(node, "manifests") };
    await run(["kubeadm", "init", "phase", "etcd", "local", "--dry-run", "--config", this.pathOf(node, "kubeadm.json")], env);
    return readFileSync(this.pathOf(node, "manifests/etcd.yaml"), "utf8").match(/(?<=^ +- )--.*/gm) ?? [];
  }

  private configOf(node: number, local: object = {}): string {
    const apiVersion = "kubeadm.k8s.io/v1beta4";
    const init = {
      localAPIEndpoint: { advertiseAddress: this.place.network.addressOf(this.hostOf(node)) },
      nodeRegistration: { name: `node${node}`, criSocket: `unix://${this.pathOf(node, "no-runtime")}` },
    };
    // Without a version, kubeadm would ask the internet for the newest.
    const cluster = {
      kubernetesVersion: "v1.34.0",
      certificatesDir: this.pathOf(node, "pki"),
      etcd: { local: { ...local, dataDir: this.pathOf(node, "data") } },
    };
    return [
      { apiVersion, kind: "InitConfiguration", ...init },
      { apiVersion, kind: "ClusterConfiguration", ...cluster },
    ]
      .map((document) => JSON.stringify(document))
      .join("\n---\n");
  }

  private listOf(nodes: readonly number[]): string {
    return nodes.map((node) => `node${node}=${this.urlOf(node, 2380)}`).join();
  }

  private urlOf(node: number, port: number): string {
    return `https://${this.addressOf(node, port)}`;
  }

  private pathOf(node: number, name: string): string {
    return join(this.place.folder, `node${this.hostOf(node)}`, name);
  }

  private logOf(node: number, name: string): string {
    return join(this.place.folder, `${name}${this.hostOf(node)}.log`);
  }

  private hostOf(node: number): number {
    return this.place.firstHost + node;
  }
}
