/**
 * A Kubernetes of one node, as `kubeadm init` makes it: containerd, a kubelet, and the control plane in static pods. kube-proxy and CoreDNS
 * run beside the kubelet. Must run in the sandbox.
 */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runProgram, startLogged } from "../../support/processes.ts";
import { pause, until } from "../../support/wait.ts";
import { assemble, pathOf } from "./image.ts";
import { SCRATCH } from "./sandbox.ts";
import { output, run } from "./tools.ts";

export const NODE = "node0";
const ADDRESS = "10.93.0.1";
const POD_SUBNET = "10.94.0.0/24";
const KUBECONFIG = "/etc/kubernetes/admin.conf";
const PAUSE = "localhost/pause:1";
const VOLUMES = 16;

/** No pod gets more protection from the OOM killer than the machine's other processes have. */
const CONTAINERD = `version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${PAUSE}"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "${SCRATCH}/cni" }`;

const KUBELET = {
  apiVersion: "kubelet.config.k8s.io/v1beta1",
  kind: "KubeletConfiguration",
  cgroupDriver: "cgroupfs",
  clusterDNS: [ADDRESS],
  oomScoreAdj: 0,
  maxOpenFiles: 4096,
  failSwapOn: false,
  imageGCHighThresholdPercent: 100,
  evictionHard: { "nodefs.available": "100Mi" },
};

/** As with kubeadm's, an answer can be 30 seconds old. */
const COREFILE = `cluster.local {
  kubernetes {
    kubeconfig ${KUBECONFIG}
    ttl 30
  }
  cache 30
}`;

export const kubectl = (line: string, ...args: readonly string[]): Promise<string> => run(`kubectl ${line}`, ...args);
export const field = (object: string, path: string): Promise<string> => kubectl(`get ${object} -o jsonpath={.${path}}`);
export const folderOf = async (claim: string): Promise<string> => join(SCRATCH, await field(`pvc/${claim}`, "spec.volumeName"));
export const create = (...items: readonly object[]): Promise<string> =>
  output(["kubectl", "create", "-f", "-"], { input: JSON.stringify({ apiVersion: "v1", kind: "List", items }) });
const start = (line: string): unknown => startLogged(line.split(" "), `${line.split(" ")[0]}.log`);

/** Tries until nothing is thrown, at the pace of a kubelet. */
export function eventually<T>(what: string, attempt: () => Promise<T>): Promise<T> {
  return until(what, () => pause(1000).then(attempt), 240_000);
}

/** Hands an image of buildah to containerd. */
export async function importImage(name: string): Promise<void> {
  await run(`buildah push ${name} docker-archive:image.tar:${name}`);
  await run("ctr --namespace=k8s.io images import image.tar");
  rmSync("image.tar");
}

/** Makes an image of a Go program of this machine, with the libraries that it needs, and returns its name. */
export async function importProgram(program: string, tag: string): Promise<string> {
  const name = `localhost/${program}:${tag}`;
  const file = await pathOf(program);
  // For a program without libraries, ldd fails or leaves out the loader. It names that for `sh`.
  const { stdout } = await runProgram("ldd", ["/bin/sh", file]);
  const libraries = [...stdout.matchAll(/\/\S+(?= \()/g)].map(([path]) => [path, realpathSync(path)]);
  await assemble(name, "scratch", { ...Object.fromEntries(libraries), [`/bin/${program}`]: file }, "--env=PATH=/bin");
  await importImage(name);
  return name;
}

export async function startContainerd(): Promise<void> {
  await run(`hostname ${NODE}`);
  for (const line of [
    "link add eth0 up type veth",
    "link set veth0 up",
    `address add ${ADDRESS}/24 dev eth0`,
    "route add default dev eth0",
  ]) {
    await run(`ip ${line}`);
  }
  const ipam = { type: "host-local", subnet: POD_SUBNET };
  const plugins = [{ type: "bridge", isDefaultGateway: true, hairpinMode: true, ipam }];
  mkdirSync("cni");
  writeFileSync("cni/pods.conflist", JSON.stringify({ cniVersion: "1.0.0", name: "pods", plugins }));
  writeFileSync("containerd.toml", CONTAINERD);
  start("containerd --config=containerd.toml");
  await assemble(PAUSE, "scratch", { "/pause": await pathOf("catatonit") }, '--entrypoint=["/pause","-P"]');
  await until("containerd", () => run("ctr version"));
  await importImage(PAUSE);
}

/** `etcd` is that part of kubeadm's ClusterConfiguration. */
export async function initCluster(etcd: object): Promise<void> {
  const version = await run("kubeadm version -o short");
  for (const program of ["kube-apiserver", "kube-controller-manager", "kube-scheduler"]) {
    await importProgram(program, version);
  }
  const apiVersion = "kubeadm.k8s.io/v1beta4";
  const documents = [
    { apiVersion, kind: "InitConfiguration", localAPIEndpoint: { advertiseAddress: ADDRESS }, nodeRegistration: { taints: [] } },
    { apiVersion, kind: "ClusterConfiguration", kubernetesVersion: version, imageRepository: "localhost", etcd },
    KUBELET,
  ];
  writeFileSync("kubeadm.yaml", documents.map((document) => `---\n${JSON.stringify(document)}\n`).join(""));
  const startKubelet = async (config: string): Promise<void> => {
    await until("kubeadm to configure the kubelet", () => existsSync(config) || null);
    start(`kubelet --config=${config} --kubeconfig=/etc/kubernetes/kubelet.conf --node-ip=${ADDRESS}`);
  };
  // Those two phases pull images.
  await Promise.all([
    run("kubeadm init --config=kubeadm.yaml --skip-phases=preflight,addon"),
    startKubelet("/var/lib/kubelet/config.yaml"),
  ]);
  process.env["KUBECONFIG"] = KUBECONFIG;
  writeFileSync("Corefile", COREFILE);
  start("coredns");
  start(`kube-proxy --kubeconfig=${KUBECONFIG} --cluster-cidr=${POD_SUBNET} --conntrack-max-per-core=0 --oom-score-adj=0`);
  await eventually("the controllers", () => kubectl("get serviceaccount default"));
}

/** Local volumes that belong to root, as new disks do. */
export async function addVolumes(): Promise<void> {
  const required = { nodeSelectorTerms: [{ matchExpressions: [{ key: "kubernetes.io/hostname", operator: "In", values: [NODE] }] }] };
  const spec = { capacity: { storage: "64Gi" }, accessModes: ["ReadWriteOnce"], nodeAffinity: { required } };
  const volumes = Array.from({ length: VOLUMES }, (_, index) => {
    const name = `volume-${index}`;
    mkdirSync(join(SCRATCH, name, "lost+found"), { recursive: true });
    return { apiVersion: "v1", kind: "PersistentVolume", metadata: { name }, spec: { ...spec, local: { path: join(SCRATCH, name) } } };
  });
  await create(...volumes);
}

/** kill -9, and waits until the kubelet has started the container again and finds it ready. */
export async function killContainer(pod: string): Promise<void> {
  const status = async () => JSON.parse(await field(pod, "status.containerStatuses[0]"));
  const before = await status();
  await run(`ctr --namespace=k8s.io tasks kill --signal=SIGKILL ${before.containerID.replace("containerd://", "")}`);
  await eventually(`${pod} to restart`, async () => {
    const { restartCount, ready, lastState } = await status();
    assert.deepEqual([restartCount, ready, lastState.terminated?.exitCode], [before.restartCount + 1, true, 137]);
  });
}
