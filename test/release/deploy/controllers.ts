/**
 * `npm run check -- chart`: the chart under Kubernetes' own controller manager and scheduler, on made-up nodes (docs/internals/testing.md).
 * It begins with the released chart. Each step builds on the one before.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fail } from "../../support/flags.ts";
import { freePorts, ROOT, startLogged } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { startKubernetes } from "./kubernetes.ts";
import { BAD_IMAGE, isReady, MadeUpNodes, type Pod } from "./made-up-nodes.ts";
import { CHART, missing, output, step } from "./tools.ts";

/** Its chart lets servers share a node, and has no check before an upgrade. */
const RELEASE = "63da72f3";
const CONTROLLERS =
  "statefulset,job,disruption,persistentvolume-binder,pvc-protection,serviceaccount,garbagecollector,nodelifecycle,resourcequota";
const SERVERS = "app.kubernetes.io/instance=synod,app.kubernetes.io/component=server";

const lacking = (["helm", "kubectl", "kube-apiserver"] as const).map(missing).filter(Boolean);
if (lacking.length > 0) {
  fail(lacking.join("\n"));
}
const folder = mkdtempSync(join(tmpdir(), "synod-chart-"));
const [port = 0] = await freePorts(1);
const nodes = new MadeUpNodes(await startKubernetes(folder, port));
const manager = ["kube-controller-manager", `--controllers=${CONTROLLERS}`, "--node-monitor-grace-period=1h"]; // no node sends heartbeats
for (const command of [manager, ["kube-scheduler"]]) {
  const flags = [`--kubeconfig=${join(folder, "kubeconfig")}`, "--secure-port=0", "--leader-elect=false"];
  const child = startLogged([...command, ...flags], join(folder, `${command[0]}.log`));
  process.on("exit", () => child.kill("SIGKILL"));
}
process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
process.on("SIGINT", () => process.exit(1)).on("SIGTERM", () => process.exit(1));
void nodes.run();

const kubectl = (line: string): Promise<string> => output(["kubectl", ...line.split(" ")]);
const helm = (line: string, ...more: readonly string[]): Promise<string> => output(["helm", ...line.split(" "), ...more]);
const upgrade = (values: string, ...flags: readonly string[]): Promise<string> =>
  helm(`upgrade --reuse-values --timeout=2m --set=${values} synod`, CHART, ...flags);
const nodesOf = (pods: readonly Pod[]): number => new Set(pods.flatMap(({ spec }) => spec.nodeName ?? [])).size;
const uids = async (): Promise<readonly string[]> => (await nodes.servers()).map(({ metadata }) => metadata.uid);

/** Waits until the servers have these tags, in brackets if they are not ready. */
function awaitServers(wanted: string): Promise<readonly Pod[]> {
  return until(`the servers to be ${wanted}`, async () => {
    const pods = await nodes.servers();
    const tags = pods.map((pod) => pod.spec.containers[0].image.replace(/synod:(.*)/, isReady(pod) ? "$1" : "($1)")).join(" ");
    assert.ok(tags === wanted, `they are ${tags}`);
    return pods;
  });
}

async function breakPod(ordinal: number): Promise<void> {
  nodes.broken.add((await uids())[ordinal] ?? "");
}

async function keepingQuorum(work: () => Promise<unknown>): Promise<string> {
  nodes.fewestWorking = 3;
  await work();
  assert.equal(nodes.fewestWorking, 2);
  return "two servers worked at all times";
}

await step("the released chart on one node", async () => {
  await nodes.addNode("a");
  await nodes.addVolumes();
  await output(["sh", "-c", `git archive ${RELEASE} deploy/chart | tar -x -C "$0"`, folder], { cwd: ROOT });
  await helm("install --set=image=synod:1 synod", join(folder, "deploy/chart"));
  await awaitServers("1 1 1");
  await assert.rejects(upgrade("image=synod:2"), /synod-0 and synod-1 share the node a\..*shareNodes=true/);
  await upgrade("image=synod:2,shareNodes=true");
  await awaitServers("2 2 2");
  return "it upgrades only with shareNodes";
});

await step("two more nodes", async () => {
  await Promise.all(["b", "c"].map((name) => nodes.addNode(name)));
  await keepingQuorum(async () => {
    await upgrade("image=synod:3,shareNodes=false,skipUpgradeCheck=3");
    assert.equal(nodesOf(await awaitServers("3 3 3")), 3);
  });
  return "each server has its own";
});

await step("upgrade with a pod down", async () => {
  await breakPod(0);
  await awaitServers("(3) 3 3");
  const before = await helm("history synod");
  await assert.rejects(upgrade("image=synod:4"), /Not ready: synod-0\..*skipUpgradeCheck=4/);
  assert.equal(await helm("history synod"), before);
  return "refused, although the last upgrade skipped the check";
});

await step("mend that pod by an upgrade", () =>
  keepingQuorum(async () => {
    await upgrade("image=synod:4,updateStrategy.type=OnDelete");
    await until("the controller to see it", async () => {
      const { metadata, status } = JSON.parse(await kubectl("get statefulset synod -o json"));
      return status.observedGeneration === metadata.generation || null;
    });
    await kubectl("delete pod --wait=false synod-0");
    await awaitServers("4 3 3");
    await upgrade("updateStrategy.type=RollingUpdate");
    await awaitServers("4 4 4");
  }),
);

await step("a bad image, mended by a rollback and by an upgrade", () =>
  keepingQuorum(async () => {
    await upgrade(`image=${BAD_IMAGE}`);
    await awaitServers("4 4 (bad)");
    await helm("rollback synod");
    await awaitServers("4 4 4");
    await upgrade(`image=${BAD_IMAGE}`);
    await awaitServers("4 4 (bad)");
    await upgrade("image=synod:5");
    await awaitServers("5 5 5");
  }),
);

await step("skip the check with a pod down", async () => {
  await breakPod(0);
  await awaitServers("(5) 5 5");
  await upgrade(`image=${BAD_IMAGE},skipUpgradeCheck=true`);
  await awaitServers("(5) (5) (bad)");
  return "the quorum is lost, as the check foretold";
});

await step("upgrade a cluster that is down", async () => {
  await upgrade("image=synod:6,skipUpgradeCheck=false");
  await until("the last pod to be replaced", async () => (await nodes.servers())[2]?.spec.containers[0].image === "synod:6" || null);
  await kubectl(`delete pod --wait=false -l ${SERVERS}`);
  await awaitServers("6 6 6");
  return "not refused";
});

await step("drain", () =>
  keepingQuorum(async () => {
    const [first, second] = (await nodes.servers()).map(({ spec }) => spec.nodeName);
    await kubectl(`drain ${first}`);
    await until("the scheduler to find no node", async () => {
      assert.match(await kubectl("get pod synod-0 -o jsonpath={.status}"), /anti-affinity/);
      return true;
    });
    await assert.rejects(kubectl(`drain ${second} --timeout=3s`), /disruption budget/);
    await kubectl(`uncordon ${first} ${second}`);
    assert.equal(nodesOf(await awaitServers("6 6 6")), 3);
  }),
);

await step("--wait with backups", async () => {
  await upgrade("backup.schedule=@yearly", "--wait");
  assert.match(await kubectl("get pvc synod-backups"), /Bound/);
  await upgrade("image=synod:7", "--wait");
  await awaitServers("7 7 7");
  return "the claim is bound before the first backup, and the next upgrade works";
});

await step("grow the storage", async () => {
  const before = await uids();
  await assert.rejects(upgrade("storage.size=16Gi"), /Forbidden/);
  for (const ordinal of [0, 1, 2]) {
    await kubectl(`patch pvc data-synod-${ordinal} -p {"spec":{"resources":{"requests":{"storage":"16Gi"}}}}`);
  }
  await kubectl("delete statefulset synod --cascade=orphan");
  await upgrade("storage.size=16Gi", "--wait");
  assert.deepEqual(await uids(), before);
  return "no pod restarts";
});

await step("a new release, with --wait and backups", async () => {
  await helm("uninstall synod");
  await kubectl("delete pvc --all");
  await helm("install --wait --timeout=2m --set=image=synod:8,backup.schedule=@yearly synod", CHART);
  assert.equal(nodesOf(await awaitServers("8 8 8")), 3);
  return "three servers on three nodes";
});

await step("from the released chart straight to OnDelete", async () => {
  await helm("uninstall synod");
  await helm("install --set=image=synod:9 synod", join(folder, "deploy/chart"));
  await upgrade("updateStrategy.type=OnDelete", ...(/^v3/.test(await helm("version --short")) ? [] : ["--server-side=false"]));
  return "without server-side apply";
});

await step("the founded mark, under a quota on CPU", async () => {
  await helm("uninstall synod");
  await kubectl("create quota cpu --hard=limits.cpu=10");
  await until("the quota to count", async () => (await kubectl("get quota cpu -o jsonpath={.status.used}")) || null);
  const isHelm3 = /^v3/.test(await helm("version --short"));
  await helm("install --set=image=synod:10,resources.limits.cpu=1 synod", CHART, ...(isHelm3 ? [] : ["--server-side=false"]));
  await awaitServers("10 10 10");
  const keys = async () => {
    const { data, binaryData } = JSON.parse(await kubectl("get configmap synod-founded -o json"));
    return Object.keys({ ...data, ...binaryData });
  };
  const jobs = new Set<string>();
  // These nodes run no container, so the check sets the mark for each job that has got its pod.
  const runJob = async (): Promise<void> => {
    const [name = ""] = /synod-founded-\w+/.exec(await helm("get manifest synod")) ?? [];
    assert.ok(!jobs.has(name), "a job that has ended does not run again");
    jobs.add(name);
    await until("the job's pod", async () => (await kubectl(`get pod -l job-name=${name} -o name`)) || null);
    await kubectl('patch configmap synod-founded -p {"data":{"founded":"yes"}}');
  };
  assert.deepEqual(await keys(), []);
  await runJob();
  await upgrade("image=synod:10", isHelm3 ? "--force" : "--force-replace");
  assert.deepEqual(await keys(), ["kept"]);
  await runJob();
  await helm("rollback synod 1");
  assert.deepEqual(await keys(), ["founded"]);
  return "it outlasts a forced upgrade and a rollback";
});

console.log("All checks passed.");
process.exit(0);
