/**
 * The three store servers of a kubeadm control plane, each in a network namespace. The real kubeadm makes their certificates and manifests,
 * so this file must never add a flag of its own.
 */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { CutNetwork } from "../support/cut-network.js";
import { ending, runProgram, startLogged } from "../support/processes.js";
import { Hopeless, until } from "../support/wait.js";

const NODES = [0, 1, 2] as const;
/** What kubeadm renews when it upgrades the store. */
const RENEWED = ["etcd-server", "etcd-peer", "etcd-healthcheck-client"];

/** The words that start a store's server, and those that run its `snapshot restore`. */
export type Programs = { readonly name: string; readonly server: readonly string[]; readonly tool: string };

async function run([command = "", ...args]: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<string> {
  const { status, stdout, stderr } = await runProgram(command, args, { env });
  assert.equal(status, 0, `${command} ${args.join(" ")}\n${stderr}`);
  return stdout;
}

export class ControlPlane {
  private readonly folder: string;
  private readonly etcdctlPath: string;
  private readonly network = new CutNetwork(NODES.length);
  private readonly manifests: (readonly string[])[] = [];
  private servers: ChildProcess[] = [];

  /** Must run below `unshare`. `etcd` is the path of that program, with etcdctl beside it. */
  constructor(folder: string, etcd: string) {
    this.folder = folder;
    this.etcdctlPath = join(dirname(etcd), "etcdctl");
  }

  /** The flags by which kubeadm's API server finds the store. */
  get apiServerFlags(): readonly string[] {
    const { ca, cert, key, endpoints } = this.access;
    return [`--etcd-servers=${endpoints}`, `--etcd-cafile=${ca}`, `--etcd-certfile=${cert}`, `--etcd-keyfile=${key}`];
  }

  /** Runs the phases of `kubeadm init` that concern the store, for each node. They share the first node's CA. */
  async prepare(): Promise<void> {
    for (const node of NODES) {
      const config = this.pathOf(node, "kubeadm.json");
      mkdirSync(this.pathOf(node, "pki/etcd"), { recursive: true });
      writeFileSync(config, this.configOf(node));
      for (const name of node === 0 ? [] : ["pki/etcd/ca.crt", "pki/etcd/ca.key"]) {
        cpSync(this.pathOf(0, name), this.pathOf(node, name));
      }
      for (const certificate of ["etcd-ca", ...RENEWED, "apiserver-etcd-client"]) {
        await run(["kubeadm", "init", "phase", "certs", certificate, "--config", config]);
      }
      this.manifests.push(await this.flagsOf(node));
    }
  }

  /** Starts three servers, and waits until each is healthy. After `kubeadm join`, a manifest lists only the members up to its own. */
  async start({ name, server }: Programs, state: "new" | "joined"): Promise<void> {
    this.servers = NODES.map((node) => {
      // kubeadm writes for etcd 3.6, and 3.5 lacks two of those flags.
      const unfit = name === "etcd" ? /^--(initial-cluster|feature-gates|watch-progress-notify-interval)=/ : /^--initial-cluster=/;
      const flags = [
        ...(this.manifests[node] ?? []).filter((flag) => !unfit.test(flag)),
        `--initial-cluster=${this.listOf(state === "new" ? NODES : NODES.slice(0, node + 1))}`,
        ...(state === "joined" && node > 0 ? ["--initial-cluster-state=existing"] : []),
      ];
      return startLogged(this.network.commandOn(node, [...server, ...flags]), join(this.folder, `${name}${node}.log`));
    });
    await until(`three healthy servers of ${name}`, () => {
      if (this.servers.some(({ exitCode }) => exitCode !== null)) {
        throw new Hopeless(`a server of ${name} has exited`);
      }
      return run([...this.etcdctlOf(this.access.endpoints), "endpoint", "health"]);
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
      const command = this.network.commandOn(node, [...server, ...(await this.flagsOf(node))]);
      await (old.kill("SIGTERM") && ending(old));
      this.servers[node] = startLogged(command, join(this.folder, `${name}${node}.log`));
      await until(`node ${node} to be healthy`, () => this.etcdctl(node, "endpoint", "health"));
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.kill("SIGTERM") && ending(server)));
  }

  /** Sets the data directory of each stopped server aside, and restores `file` in its place. */
  async restore({ tool }: Programs, file: string): Promise<void> {
    for (const node of NODES) {
      const dataDir = this.pathOf(node, "data");
      renameSync(dataDir, `${dataDir}-${Date.now()}`);
      const member = [`--name=node${node}`, `--initial-advertise-peer-urls=${this.urlOf(node, 2380)}`];
      await run([tool, "snapshot", "restore", file, `--data-dir=${dataDir}`, `--initial-cluster=${this.listOf(NODES)}`, ...member]);
    }
  }

  /** The output of etcdctl, which asks one node from outside it, with the API server's certificate. */
  etcdctl(node: number, ...args: readonly string[]): Promise<string> {
    return run([...this.etcdctlOf(this.urlOf(node, 2379)), ...args]);
  }

  private get access() {
    const [ca, cert, key] = ["etcd/ca.crt", "apiserver-etcd-client.crt", "apiserver-etcd-client.key"].map((name) =>
      this.pathOf(0, `pki/${name}`),
    );
    return { ca, cert, key, endpoints: NODES.map((node) => this.urlOf(node, 2379)).join() };
  }

  private etcdctlOf(endpoints: string): readonly string[] {
    const { ca, cert, key } = this.access;
    return [this.etcdctlPath, `--endpoints=${endpoints}`, `--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`];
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
      localAPIEndpoint: { advertiseAddress: this.network.addressOf(node) },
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
    return `https://${this.network.addressOf(node)}:${port}`;
  }

  private pathOf(node: number, name: string): string {
    return join(this.folder, `node${node}`, name);
  }
}
