// Only in a full run.
/** Every lasting command stays connected through the runbooks of docs/operate/members.md, until none of its addresses is left. */
import { equal } from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import type { Cluster } from "../../support/cluster.ts";
import { freePorts, runProgram, SYNOD_SCRIPT, SYNODCTL } from "../../support/processes.ts";
import { awaitProbe } from "../../support/runbook.ts";
import { until } from "../../support/wait.ts";
import { Fleet, type Outcome } from "./fleet.ts";
import { Site } from "./site.ts";

const NO_CONNECTION = /no connection to 127\.0\.0\.1:\d+/;

/** Repeats a command until the cluster takes it, and gives its output. */
function operate(cluster: Cluster, program: string, line: string): Promise<string> {
  return until(line, async () => {
    const { status, stdout, stderr } = await runProgram(process.execPath, [
      program,
      ...line.split(" "),
      `--endpoints=${cluster.endpoints}`,
    ]);
    equal(status, 0, stderr);
    return stdout;
  });
}

/** Starts a server with an empty directory, and waits until it votes. */
async function join(cluster: Cluster, index: number): Promise<void> {
  const server = cluster.server(index);
  const members = cluster.servers.filter(({ running }) => running).map(({ paxosAddress }) => paxosAddress);
  rmSync(server.dataDir, { recursive: true, force: true });
  server.start({}, members);
  await awaitProbe(server.clientAddress, ["/readyz"]);
}

async function remove(cluster: Cluster, index: number, line: string): Promise<void> {
  cluster.server(index).mayEnd(true);
  await operate(cluster, SYNOD_SCRIPT, line);
  await cluster.server(index).ended();
}

async function replace(cluster: Cluster, old: number, fresh: number): Promise<void> {
  await join(cluster, fresh);
  await remove(cluster, old, `member replace ${cluster.server(old).paxosAddress} ${cluster.server(fresh).paxosAddress}`);
}

async function idOf(cluster: Cluster, index: number): Promise<string> {
  const lines = (await operate(cluster, SYNODCTL, "member list")).split("\n");
  return lines.find((line) => line.includes(cluster.server(index).clientAddress))?.split(",")[0] ?? "";
}

async function move(cluster: Cluster, index: number): Promise<void> {
  const [server, address] = [cluster.server(index), `127.0.0.1:${(await freePorts(1))[0]}`];
  await operate(cluster, SYNOD_SCRIPT, `member update ${await idOf(cluster, index)} ${address}`);
  await server.stop();
  server.start({ my_paxos: address }, [cluster.server(0).paxosAddress]);
  await awaitProbe(server.clientAddress, ["/readyz"]);
}

/** An address that does not answer may come back, so a command waits for it as etcdctl does, and says so. `top` finds the members. */
function withoutAddresses(name: string): Outcome {
  switch (name) {
    case "top":
      return "works";
    case "lock":
    case "elect":
      return { exits: /No server is available.*was lost/s };
    case "lease keep-alive":
      return { exits: NO_CONNECTION };
    default:
      return { says: NO_CONNECTION };
  }
}

test("the commands of a cluster whose members change", async (t) => {
  await using site = await Site.start({ size: 6, founders: 3 });
  await using fleet = new Fleet(site);
  const { cluster } = site;
  await fleet.start([{ name: "three addresses", program: "synodctl", flags: [], destinationFlags: [] }]);
  await fleet.follow(t, "move the coordinator", () => operate(cluster, SYNOD_SCRIPT, "handover"));
  await fleet.follow(t, "add a server", () => join(cluster, 3));
  await fleet.follow(t, "lose a data directory", async () => {
    await cluster.server(0).kill();
    await join(cluster, 0);
  });
  await fleet.follow(t, "move a server", () => move(cluster, 1));
  await fleet.follow(t, "remove a server, with etcd's tools", async () => {
    cluster.server(1).mayEnd(true);
    await operate(cluster, SYNODCTL, `member remove ${await idOf(cluster, 1)}`);
    await cluster.server(1).ended();
  });
  await fleet.follow(t, "replace a server", () => replace(cluster, 0, 4));
  await fleet.follow(t, "replace the last server that the commands were given", () => replace(cluster, 2, 5), withoutAddresses);
  await fleet.follow(t, "bring a removed machine back", () => join(cluster, 0));
});
