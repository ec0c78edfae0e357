/** The programs that judge the files of deploy/. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { ROOT, type RunOptions, runProgram } from "../../support/processes.ts";

export const DEPLOY = join(ROOT, "deploy");
export const CHART = join(DEPLOY, "chart");
export const ALERTS = join(CHART, "alerts.yaml");
export const ARCHIVE_ALERTS = join(CHART, "archive-alerts.yaml");
export const BACKUP_ALERTS = join(DEPLOY, "backup-alerts.yaml");
export const DASHBOARD = join(CHART, "dashboard.json");

const SOURCES = {
  buildah: "Debian: buildah",
  skopeo: "Debian: skopeo",
  "docker-registry": "Debian: docker-registry",
  gh: "Debian: gh",
  mmdebstrap: "Debian: mmdebstrap",
  catatonit: "Debian: catatonit",
  podman: "Debian: podman",
  "/usr/lib/podman/aardvark-dns": "Debian: netavark and aardvark-dns",
  runc: "Debian: runc",
  containerd: "Debian: containerd",
  "/usr/lib/cni/bridge": "Debian: containernetworking-plugins",
  ip: "Debian: iproute2",
  jq: "Debian: jq",
  logrotate: "Debian: logrotate",
  iptables: "Debian: iptables",
  etcd: "scripts/build-etcd.sh",
  etcdctl: "Debian: etcd-client",
  prometheus: "Debian: prometheus",
  promtool: "Debian: prometheus",
  "systemd-analyze": "Debian: systemd",
  "systemd-nspawn": "Debian: systemd-container",
  "prometheus-node-exporter": "Debian: prometheus-node-exporter",
  helm: "conda-forge: kubernetes-helm",
  kubectl: "conda-forge: kubernetes-client",
  "kube-apiserver": "conda-forge: kubernetes-server",
  kubelet: "conda-forge: kubernetes-node",
  kubeadm: "conda-forge: kubernetes-node",
  coredns: "conda-forge: coredns",
  "docker-compose": "conda-forge: docker-compose",
};
export type Tool = keyof typeof SOURCES;

/** A sentence that says where to get the program, or false if it is there. */
export function missing(tool: Tool): string | false {
  return spawnSync("sh", ["-c", `command -v ${tool}`]).status !== 0 && `${tool} is NOT INSTALLED (${SOURCES[tool]})`;
}

/** The output of a command that must succeed. */
export async function output([command = "", ...args]: readonly string[], options: RunOptions = {}): Promise<string> {
  const { status, stdout, stderr } = await runProgram(command, args, { withinMs: 600_000, ...options });
  assert.equal(status, 0, `${command} ${args.join(" ")}\n${stdout}${stderr}`);
  return stdout;
}

/** The same, trimmed, for the words of `line` and then arguments that may hold spaces. */
export async function run(line: string, ...args: readonly string[]): Promise<string> {
  return (await output([...line.split(" "), ...args])).trim();
}

/** Runs one step of a check, and prints its time and what it found. */
export async function step(title: string, body: () => Promise<string>): Promise<void> {
  const begun = performance.now();
  const finding = await body();
  console.log(`${((performance.now() - begun) / 1000).toFixed(1).padStart(5)} s  ${title}: ${finding}`);
}
