/** Synod as the store of kubeadm's control plane, as docs/etcd/migration.md configures it. Must run in the sandbox. */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { isAtLeast } from "../../support/etcd.ts";
import { ROOT, SYNOD } from "../../support/processes.ts";
import { chartSteps } from "./chart-steps.ts";
import { IMAGE } from "./image.ts";
import { eventually, field, importImage, importProgram, initCluster, killContainer, kubectl, NODE, startContainerd } from "./node.ts";
import { output, run, step } from "./tools.ts";

const STORE = `--namespace=kube-system pod/etcd-${NODE}`;
const MANIFEST = "/etc/kubernetes/manifests/etcd.yaml";
const API_MANIFEST = "/etc/kubernetes/manifests/kube-apiserver.yaml";
const PKI = "/etc/kubernetes/pki/etcd";
const TLS = `--cacert=${PKI}/ca.crt --cert=${PKI}/server.crt --key=${PKI}/server.key`;

const manual = readFileSync(join(ROOT, "docs/etcd/migration.md"), "utf8").replaceAll("YOUR_REGISTRY", "localhost");
const { etcd: ON_SYNOD } = parse(/```yaml\n( *etcd:[^`]*)/.exec(manual)?.[1] ?? "");
const [, ROOT_DOCKERFILE = "", ROOT_IMAGE = ""] = /printf '(.*)' \| docker build -t (\S+)/.exec(manual) ?? [];

/** A new Kubernetes on Synod, and the chart in it. */
export async function kubeletSteps(archive: string): Promise<void> {
  await step("the image for root", () => loadImages(archive));
  await step("kubeadm init on Synod", () => init(ON_SYNOD, ROOT_IMAGE));
  await importImage(IMAGE);
  await chartSteps();
}

/** A running Kubernetes moves from etcd to Synod, and back. */
export async function kubeadmSteps(archive: string): Promise<void> {
  const onEtcd = { local: { imageTag: /\d\S+/.exec(await run("etcd --version"))?.[0] ?? "" } };
  assert.ok(isAtLeast(onEtcd.local.imageTag, "3.5.11"), "kubeadm probes /readyz: put etcd 3.5.11 or later first on the PATH");
  await step("the image for root", () => loadImages(archive));
  const etcdImage = await importProgram("etcd", onEtcd.local.imageTag);
  await step("kubeadm init on etcd", () => init(onEtcd, etcdImage));
  await step("move to Synod", async () => {
    await configure(ON_SYNOD);
    return move("synod", ROOT_IMAGE);
  });
  await step("kill the store", async () => {
    await killContainer(STORE);
    await awaitStore(ROOT_IMAGE);
    return "the kubelet starts it again, with its data";
  });
  await step("kubeadm upgrade apply", upgrade);
  await step("move back", async () => {
    await configure(onEtcd);
    return move("etcd", etcdImage);
  });
}

async function init(etcd: object, image: string): Promise<string> {
  await initCluster(etcd);
  await kubectl("create configmap city --from-literal=name=Paris");
  await awaitStore(image);
  return `${image} serves Kubernetes ${await field(`node/${NODE}`, "status.nodeInfo['kubeletVersion','containerRuntimeVersion']")}`;
}

async function configure(etcd: object): Promise<void> {
  const config = "--namespace=kube-system configmap/kubeadm-config";
  const text = stringify({ ...parse(await field(config, "data.ClusterConfiguration")), etcd });
  await kubectl(`patch ${config} --patch`, JSON.stringify({ data: { ClusterConfiguration: text } }));
}

/** `synod migrate` runs on the node, beside the kubelet. */
async function move(to: "synod" | "etcd", image: string): Promise<string> {
  const manifest = parse(readFileSync(MANIFEST, "utf8"));
  const [container] = manifest.spec.containers;
  container.image = image;
  container.command = container.command.filter((word: string) => to === "synod" || !word.startsWith("--experimental-"));
  const migrate = (name: string): Promise<string> =>
    output([SYNOD, "migrate", name, `--to=${to}`, ...TLS.split(" "), "--", ...container.command.slice(1)], {
      env: { SYNOD_SECRET: "" },
    });
  const before = await kubectl("get configmaps -o json");
  const id = (await field(STORE, "status.containerStatuses[0].containerID")).replace("containerd://", "");
  await migrate("check");
  const begun = performance.now();
  await migrate("copy");
  await assert.rejects(kubectl("create configmap late"), /etcdserver/);
  // An API server without a store hangs, and the kubelet would wait for it before it starts the new store.
  const apiServer = readFileSync(API_MANIFEST);
  rmSync(API_MANIFEST);
  rmSync(MANIFEST);
  await eventually("the store to stop", async () => assert.ok(!(await run("ctr --namespace=k8s.io tasks list")).includes(id)));
  await migrate("switch");
  writeFileSync(MANIFEST, stringify(manifest));
  writeFileSync(API_MANIFEST, apiServer);
  await eventually("a write", () => kubectl(`label --overwrite namespace default store=${to}`));
  const seconds = (performance.now() - begun) / 1000;
  await migrate("verify");
  await awaitStore(image);
  assert.deepEqual(await kubectl("get configmaps -o json"), before);
  await kubectl(`create configmap on-${to}`);
  return `verified; the API server took writes again after ${seconds.toFixed(0)} s`;
}

/** To the same version, which still writes the store's manifest anew. */
async function upgrade(): Promise<string> {
  const certificate = (): string => readFileSync(`${PKI}/server.crt`, "utf8");
  const before = certificate();
  await run(`kubeadm upgrade apply ${await run("kubeadm version -o short")} --yes --skip-phases=preflight,addon`);
  assert.ok(readFileSync(MANIFEST, "utf8").includes(ROOT_IMAGE));
  await awaitStore(ROOT_IMAGE);
  assert.notEqual(certificate(), before);
  return "it keeps Synod's image, and renews its certificate";
}

async function loadImages(archive: string): Promise<string> {
  await startContainerd();
  await run("buildah from", `docker-archive:${archive}`);
  await run(`buildah tag ${IMAGE} synod`);
  mkdirSync("root");
  writeFileSync("root/Dockerfile", await run("printf", ROOT_DOCKERFILE));
  await run(`buildah bud --pull-never -t ${ROOT_IMAGE} root`);
  await importImage(ROOT_IMAGE);
  return ROOT_IMAGE;
}

/** Waits until the store passes kubeadm's probes. etcd's etcdctl and Synod's must both find the data. */
async function awaitStore(image: string): Promise<void> {
  await eventually("the store to be ready", async () => {
    const { spec, status } = JSON.parse(await kubectl(`get ${STORE} -o json`));
    assert.deepEqual([spec.containers[0].image, status.containerStatuses[0].ready], [image, true]);
  });
  const get = `etcdctl --endpoints=https://127.0.0.1:2379 ${TLS} get /registry/configmaps/default/city`;
  assert.match(await run(get), /Paris/);
  if (image === ROOT_IMAGE) {
    assert.match(await kubectl(`exec ${STORE} -- ${get}`), /Paris/);
  }
}
