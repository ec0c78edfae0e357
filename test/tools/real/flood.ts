/**
 * `npm run check -- flood`: Events flood a real kube-apiserver. On Synod their prefix has a quota, and the control plane must go on. etcd is
 * the control: it has the same quota for the store, and must stop there.
 */
import assert from "node:assert/strict";
import { ApiServer } from "../../support/api-server.ts";
import { freePorts, synod } from "../../support/processes.ts";
import { runScenario, type Stage, versionOf } from "./scenario.ts";
import { eventually, type Store } from "./store.ts";

const STORE_BYTES = 32 * 2 ** 20;
const EVENTS = { prefix: "/registry/events/", bytes: 8 * 2 ** 20 };
const MESSAGE = "Back-off restarting failed container. ".repeat(220);
/** Enough to fill the store twice. */
const FLOOD_EVENTS = Math.ceil((2 * STORE_BYTES) / MESSAGE.length);
const CLIENTS = 8;
const FULL = "etcdserver: mvcc: database space exceeded";
const LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases";
const DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments";

type Tally = { done: number; refused: number };

/** Counts a write. Any failure but that of a full store ends the run. */
async function write(tally: Tally, api: ApiServer, request: Parameters<ApiServer["ask"]>): Promise<void> {
  const { status, text } = await api.ask(...request);
  assert.ok(status < 300 || text.includes(FULL), `${request[0]} ${request[1]}: ${status} ${text}`);
  tally[status < 300 ? "done" : "refused"]++;
}

const eventOf = (name: string) => ({ metadata: { name }, involvedObject: { namespace: "default" }, message: MESSAGE });

function deploymentOf(name: string) {
  const template = { metadata: { labels: { name } }, spec: { containers: [{ name, image: "none" }] } };
  return { metadata: { name }, spec: { selector: { matchLabels: { name } }, template } };
}

/** What a kubelet and an operator do: renew a Lease, and create a Deployment. */
async function work(api: ApiServer, tally: Tally, round: string): Promise<void> {
  const lease = await api.call("GET", `${LEASES}/node`);
  await write(tally, api, ["PUT", `${LEASES}/node`, { ...lease, spec: { holderIdentity: round } }]);
  await write(tally, api, ["POST", DEPLOYMENTS, deploymentOf(round)]);
}

async function flood(api: ApiServer, isSynod: boolean): Promise<string> {
  const [events, others, last] = [0, 1, 2].map(() => ({ done: 0, refused: 0 })) as [Tally, Tally, Tally];
  let sent = 0;
  const senders = Array.from({ length: CLIENTS }, async () => {
    while (sent < FLOOD_EVENTS) {
      const name = `n${sent++}`;
      await write(events, api, ["POST", "events", eventOf(name)]);
      if (name.endsWith("00")) {
        await write(others, api, ["POST", DEPLOYMENTS, deploymentOf(name)]);
      }
    }
  });
  for (let round = 0; sent < FLOOD_EVENTS && round < 200; round++) {
    await work(api, others, `round-${round}`);
  }
  await Promise.all(senders);
  await work(api, last, "last");
  assert.ok(events.done > 0 && events.refused > 0, "the flood has met a quota");
  assert.deepEqual([others.refused > 0, last.refused], isSynod ? [false, 0] : [true, 2], "refused writes of Leases and Deployments");
  const [done, refused] = [others.done + last.done, others.refused + last.refused];
  return `${events.done} Events stored, ${events.refused} refused; ${done} writes of Leases and Deployments done, ${refused} refused`;
}

async function readAlarms({ servers }: Store, isSynod: boolean): Promise<string> {
  const { alarms = [] } = await servers.ask<{ alarms?: readonly { alarm: string }[] }>(0, "maintenance/alarm", {});
  const names = [...new Set(alarms.map(({ alarm }) => alarm))];
  assert.deepEqual(names, isSynod ? [] : ["NOSPACE"]);
  return names.join() || "none";
}

async function play({ store, folder, step }: Stage): Promise<void> {
  const { servers } = store;
  const isSynod = servers.kind === "Synod";
  const [port = 0] = await freePorts(1);
  const api = new ApiServer(folder, port);
  await step("start the API server", async () => {
    await api.start([`--etcd-servers=${servers.endpoints.map((address) => `http://${address}`).join()}`]);
    await api.call("POST", LEASES, { metadata: { name: "node" } });
    return "ready";
  });
  if (isSynod) {
    await step("limit the Events", async () => {
      const { status, stdout, stderr } = await synod([
        "quota",
        "set",
        EVENTS.prefix,
        `${EVENTS.bytes}`,
        "--endpoints",
        servers.endpoint(0),
      ]);
      assert.equal(status, 0, stderr);
      return stdout.trim();
    });
  }
  await step("flood", () => flood(api, isSynod));
  await step("alarms", () => readAlarms(store, isSynod));
  if (isSynod) {
    await step("delete the Events", async () => {
      await api.call("DELETE", "events");
      await eventually("room for an Event", async () => (await api.ask("POST", "events", eventOf("after"))).status === 201 || null);
      return "new ones are stored again";
    });
  }
}

const version = versionOf("kube-apiserver", "install it from kubernetes.io or conda-forge (kubernetes-server), and add it to PATH");
await runScenario({ name: "flood", versions: `kube-apiserver ${version}`, etcdFlags: [`--quota-backend-bytes=${STORE_BYTES}`], play });
