/**
 * `npm run check -- patroni`: three PostgreSQL nodes under Patroni on three store servers, through failures of both
 * (docs/internals/testing.md). A step must never report more than it has checked.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { freePorts } from "../../support/processes.ts";
import { pause, until } from "../../support/wait.ts";
import { LEADER_KEY, PatroniNode, STORE_USER, TTL_SECONDS } from "./patroni-node.ts";
import { POSTGRES_BIN, sql, Writer } from "./postgres.ts";
import { runScenario, type Stage, versionOf } from "./scenario.ts";
import { eventually, SERVERS, type Store } from "./store.ts";

type Site = { readonly store: Store; readonly nodes: readonly PatroniNode[]; readonly writer: Writer };
type Roles = { readonly primary: PatroniNode; readonly standby: PatroniNode; readonly timeline: number | undefined };

/** Waits until one of `nodes` streams to all others, of which one is the synchronous standby. */
function awaitRoles(nodes: readonly PatroniNode[]): Promise<Roles> {
  return eventually("a primary that streams to the other nodes", async () => {
    const all = await Promise.all(nodes.map(async (node) => ({ node, ...(await node.status()) })));
    const primary = all.find(({ replication }) => replication?.filter(({ state }) => state === "streaming").length === nodes.length - 1);
    const standby = all.find((status) => status.sync_standby && status !== primary);
    return primary && standby ? { primary: primary.node, standby: standby.node, timeline: primary.timeline } : null;
  });
}

/** Waits until each Patroni has reached the store again. */
async function awaitContact(nodes: readonly PatroniNode[]): Promise<void> {
  const nowSeconds = Date.now() / 1000;
  for (const node of nodes) {
    await eventually(`${node.name} to reach the store`, async () => (await node.status()).dcs_last_seen > nowSeconds || null);
  }
}

async function bootstrap({ nodes, writer }: Site): Promise<string> {
  for (const node of nodes) {
    node.start();
  }
  const { primary } = await awaitRoles(nodes);
  await writer.start();
  await writer.awaitRow();
  return `${primary.name} is the primary, two replicas stream`;
}

async function failOver({ nodes, writer }: Site, { primary, standby }: Roles): Promise<string> {
  await primary.kill();
  const after = await awaitRoles(nodes.filter((node) => node !== primary));
  assert.equal(after.primary.name, standby.name);
  return `${standby.name} took over; no writes for ${await writer.awaitRow()}`;
}

async function rejoin({ nodes }: Site, { primary, standby }: Roles): Promise<string> {
  primary.start();
  assert.equal((await awaitRoles(nodes)).primary.name, standby.name);
  return `${primary.name} streams from ${standby.name}`;
}

async function switchOver({ nodes, writer }: Site): Promise<string> {
  const { primary, standby } = await awaitRoles(nodes);
  assert.match(await primary.patronictl("switchover", "--candidate", standby.name, "--force"), /Successfully switched over/);
  assert.equal((await awaitRoles(nodes)).primary.name, standby.name);
  return `${standby.name} took over; no writes for ${await writer.awaitRow()}`;
}

/** Runs `disturb`, and checks that the primary kept its leader key and lease, and refused no insert. */
async function withoutFailover({ store, nodes, writer }: Site, disturb: () => Promise<void>): Promise<string> {
  const observe = async () => {
    const { primary, timeline } = await awaitRoles(nodes);
    const leaderKey = await until("the leader key", async () => (await store.pair(LEADER_KEY)) ?? null);
    return { primary: primary.name, timeline, leaderKey, failures: writer.failures };
  };
  const before = await observe();
  await disturb();
  await writer.awaitRow();
  assert.deepEqual(await observe(), before);
  return "no failover, no insert failed";
}

async function restartInTurn({ store, nodes }: Site, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
  for (const index of SERVERS) {
    await store.stop(signal, index);
    await awaitContact(nodes);
    await store.start();
  }
}

/** Both servers die at once. Synod would shrink its quorum and go on if they died one after the other (PROTOCOL §4.1). */
async function loseQuorum({ store, nodes }: Site): Promise<string> {
  const coordinator = await store.servers.leader();
  await store.stop("SIGKILL", ...SERVERS.filter((index) => index !== coordinator));
  for (const { name, address } of nodes) {
    await eventually(`${name} to be read-only`, async () => (await sql([address], "SELECT pg_is_in_recovery()")) === "t" || null);
  }
  return "the primary stepped down, all nodes are read-only";
}

async function regainQuorum({ store, nodes, writer }: Site): Promise<string> {
  await store.start();
  const gap = await writer.awaitRow();
  return `${(await awaitRoles(nodes)).primary.name} is the primary; no writes for ${gap}`;
}

async function enableUsers({ servers }: Store): Promise<string> {
  const { username, password, prefix } = STORE_USER;
  await servers.addUser(username, password, prefix);
  await servers.enableUsers();
  return `the user ${username} may use the keys under ${prefix}`;
}

async function play({ store, folder, step, withUsers }: Stage): Promise<void> {
  if (withUsers) {
    await step("turn users on", () => enableUsers(store));
  }
  const { endpoints } = store.servers;
  const nodes = await Promise.all(
    ["pg1", "pg2", "pg3"].map(async (name) => new PatroniNode({ name, folder, endpoints, logsIn: withUsers, ports: await freePorts(2) })),
  );
  const writer = new Writer(nodes.map((node) => node.address));
  const site = { store, nodes, writer };
  await step("start Patroni", () => bootstrap(site));
  const first = await awaitRoles(nodes);
  await step("kill -9 of the primary", () => failOver(site, first));
  await step("start it again", () => rejoin(site, first));
  await step("switchover", () => switchOver(site));
  await step("restart each store server", () => withoutFailover(site, () => restartInTurn(site, "SIGTERM")));
  await step("the same with kill -9", () => withoutFailover(site, () => restartInTurn(site, "SIGKILL")));
  await step("wait longer than the lease", () => withoutFailover(site, () => pause((TTL_SECONDS + 2) * 1000)));
  await step("kill -9 of two store servers", () => loseQuorum(site));
  await step("start them again", () => regainQuorum(site));
  await step("verify", () => writer.verify().then(() => `all ${writer.acknowledged.length} acknowledged rows are on all three nodes`));
}

const remedy = "apt install patroni python3-etcd postgresql";
const versions = `Patroni ${versionOf("patroni", remedy)} and PostgreSQL ${versionOf(join(POSTGRES_BIN, "postgres"), remedy)}`;
await runScenario({ name: "patroni", versions, play, takesUsers: true });
