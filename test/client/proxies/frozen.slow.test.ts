// Only in a full run.
/**
 * A server freezes behind each proxy of the manual. At first the proxy reaches no other server, so all streams are at that one.
 * Unlike a killed server, it resets none of them.
 */
import { equal } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { askHttp } from "../../support/http-ask.ts";
import { freePorts } from "../../support/processes.ts";
import { Relay } from "../../support/relay.ts";
import { type Servers, withServers } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";
import { LACKS_ETCDCTL } from "../etcd/etcdctl.ts";
import { eventually, patient } from "../library/faults/cast.ts";
import { watchStreamsAt } from "../library/faults/stream-counts.ts";
import { CA, documented, lacksProgram, type Program, TLS, withProxy } from "./proxy.ts";
import { COMMANDS, ETCDCTL, PROGRAMS, type Site, type User } from "./users.ts";

const USERS = [...PROGRAMS, ...COMMANDS];
const CLUSTER = { size: 3, byEtcdFlags: true, ca: CA, etcdFlags: ["--cert-file", TLS.cert, "--key-file", TLS.key] };

/** A `backup` gets no calls once the others are up. So no call fails, and only the streams themselves can show that it is frozen. */
const SILENT_HAPROXY = documented("haproxy")
  .replace("on-marked-down shutdown-sessions", "")
  .replace(/server s1 .*/, "$& backup");

type SetUp = readonly [title: string, program: Program, config: string, users?: readonly User[]];

const SET_UPS: readonly SetUp[] = [
  ["HAProxy", "haproxy", documented("haproxy"), LACKS_ETCDCTL ? USERS : [...USERS, ETCDCTL]],
  ["a HAProxy that ends no streams", "haproxy", SILENT_HAPROXY],
  ["nginx", "nginx", documented("nginx")],
  ["Caddy", "caddy", documented("caddy")],
];

/** Adds the servers that answer through the proxy to `members`, until it has `count`. */
async function reaches(proxy: string, members: Set<string>, count: number): Promise<void> {
  await eventually(`${count} servers behind the proxy`, async () => {
    const { text } = await askHttp(proxy, "/v3/maintenance/status", "{}", { ca: CA });
    return members.add(JSON.parse(text).header.member_id).size === count;
  });
}

async function freezeBehind(t: TestContext, servers: Servers, [, program, config, users = USERS]: SetUp): Promise<void> {
  const streams = users.reduce((sum, user) => sum + user.streams, 0);
  const leader = await servers.leader();
  const frozen = (leader + 1) % CLUSTER.size;
  const [healthy, { folder }] = [servers.endpoint(leader), servers.cluster];
  const latePorts = await freePorts(CLUSTER.size - 1);
  const endpoints = [servers.endpoint(frozen), ...latePorts.map((port) => `127.0.0.1:${port}`)];
  await using direct = patient(healthy, { tls: { ca: CA } });
  await withProxy(program, config, { folder, endpoints }, (proxy) =>
    t.test("its users go on", { concurrency: true }, async (all) => {
      const site: Site = { t: all, proxy, healthy, direct, folder };
      const members = new Set<string>();
      await reaches(proxy, members, 1);
      const checks = [];
      for (const { title, begin } of users) {
        checks.push({ title, check: await begin(site) });
      }
      for (const [index, endpoint] of servers.endpointsWithout(frozen).entries()) {
        const relay = await Relay.to(endpoint, latePorts[index]);
        all.after(() => relay.close());
      }
      await reaches(proxy, members, CLUSTER.size);
      await until("all streams at one server", async () =>
        equal((await watchStreamsAt(servers.endpoint(frozen), { ca: CA })).open, streams),
      );
      servers.pause(frozen);
      await Promise.all(checks.map(({ title, check }) => all.test(title, async () => void (await check()))));
    }),
  );
}

for (const setUp of SET_UPS) {
  const [title, program] = setUp;
  test(`a server freezes behind ${title}`, { skip: lacksProgram(program) }, (t) =>
    withServers("Synod", CLUSTER, (servers) => freezeBehind(t, servers, setUp)),
  );
}
