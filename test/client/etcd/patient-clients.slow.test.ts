// Only in a full run.
/** A loss of quorum that outlasts the request timeout many times: etcdctl waits it out, and Synod's own client is refused at once. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { connect, type StoreError } from "../../../src/client/index.ts";
import { withCluster } from "../../support/cluster.ts";
import { RawChannel } from "../../support/grpc-call.ts";
import { askHttp } from "../../support/http-ask.ts";
import { CHEAP_LOGINS, ROOT_PASSWORD, testOnBoth, withServers } from "../../support/stores.ts";
import { pause, until } from "../../support/wait.ts";
import { Etcdctl, LACKS_ETCDCTL } from "./etcdctl.ts";

const REQUEST_TIMEOUT_MS = 1000;
/** The length of the outage. Go's client makes 100 attempts, which take 5 s if each is refused at once. */
const OUTAGE_TIMEOUTS = 7;
/** A RangeRequest for the key `k`. */
const RANGE = Uint8Array.of(0x0a, 1, 0x6b);

test("patient clients outlast a loss of quorum, and their writes are applied once", { skip: LACKS_ETCDCTL }, async () => {
  await withCluster({ size: 3, settings: { quorum: "majority", request_timeout_ms: REQUEST_TIMEOUT_MS } }, async (cluster) => {
    const left = cluster.server(await cluster.awaitCoordinator());
    const others = cluster.others(left.index);
    const etcdctl = new Etcdctl(left.clientAddress);
    const patient = (words: string) => etcdctl.run({ words: `--command-timeout=90s ${words}` });
    const options = { timeoutMs: 90_000, failsFast: true }; // it asks once, as the commands do
    await using db = connect(left.clientAddress, options);
    await db.put("k", "v");
    const [, lease = "none"] = /lease (\w+) granted/.exec(await patient("lease grant 600")) ?? [];
    const before = (await cluster.awaitEqual()).revision;

    await Promise.all(others.map((server) => server.kill()));
    const early = patient("put early 1"); // most likely proposed before the coordinator steps down
    const channel = new RawChannel(left.clientAddress);
    const read = async () => (await channel.call("/etcdserverpb.KV/Range", RANGE, 90_000)).code;
    assert.equal(await read(), "UNAVAILABLE", "a read ends before its deadline, so that its client can try another server");
    const late = [patient("put late 1"), patient("get k --print-value-only"), patient("role add r")];

    // Our client is refused sooner than a call that came before it. Meanwhile etcdctl has time for all its attempts, were it refused too.
    for (let round = 0; round < OUTAGE_TIMEOUTS; round++) {
      const theirs = read();
      const ours = db.get("k").catch((error: StoreError) => error.code);
      assert.equal(await Promise.race([theirs, ours]), "unavailable");
      assert.equal(await theirs, "UNAVAILABLE");
    }
    channel.close();
    assert.match(await patient("lease list"), new RegExp(`found 1 leases\n${lease}\n`), "as on etcd, that needs no quorum");

    cluster.start(...others.map(({ index }) => index));
    const outputs = await Promise.all([early, ...late]);
    assert.deepEqual(
      outputs.map((output) => output.split("\n").slice(1).join(" ")),
      ["OK [0] ", "OK [0] ", "v [0] ", "Role r created [0] "],
    );
    assert.equal(Number((await cluster.awaitEqual()).revision - before), 2);
  });
});

/** Without a leader for this long, a server has had time to end a stream, and then to fail a login. */
const OUTAGE_MS = 12_000;

for (const users of LACKS_ETCDCTL ? [] : (["on", "off again", "unused"] as const)) {
  const options = { ...CHEAP_LOGINS, size: 3, byEtcdFlags: true };
  testOnBoth(`a Go client with a password keeps its watch through a loss of quorum, with users ${users}`, options, async (servers) => {
    const at = ((await servers.leader()) + 1) % 3;
    const others = servers.cluster.others(at).map(({ index }) => index);
    const put = (value: string) => until("a put", () => servers.ask(at, "kv/put", { key: btoa("job/1"), value: btoa(value) }));
    await (users !== "unused" && servers.enableUsers());
    if (users === "off again") {
      await servers.ask(at, "auth/disable");
      servers.token = "";
    }
    await put("first");
    // `etcdctl watch` would require a leader.
    const observer = new Etcdctl(servers.endpoint(at)).start("elect -l job", `root:${ROOT_PASSWORD}`);
    await observer.prints("first");
    await put("second");
    await observer.prints("second");
    others.forEach(servers.pause, servers);
    const metrics = async () => (await askHttp(servers.endpoint(at), "/metrics", "", { method: "GET" })).text;
    await until("the server to miss its leader", async () => /^etcd_server_has_leader 0$/m.test(await metrics()) || null);
    await pause(OUTAGE_MS);
    others.forEach(servers.resume, servers);
    await put("third");
    await observer.prints("third");
    await observer.end("SIGKILL");
  });
}

test("a Go client keeps its watch when its login uses up all attempts at a server that restarts alone", { skip: LACKS_ETCDCTL }, () =>
  withServers("Synod", { ...CHEAP_LOGINS, size: 3, byEtcdFlags: true }, async (servers) => {
    const put = (value: string) => until("a put", () => servers.ask(0, "kv/put", { key: btoa("job/1"), value: btoa(value) }));
    await servers.enableUsers();
    await put("first");
    const observer = new Etcdctl(servers.endpoint(0)).start("elect -l job", `root:${ROOT_PASSWORD}`);
    await observer.prints("first");
    await put("second");
    await observer.prints("second");
    await Promise.all([servers.kill(1), servers.kill(2)]);
    await servers.stop(0);
    servers.restart(0);
    // The client logs each attempt. All of them take longer than one call of `prints` waits.
    for (const attempt of [1, 25, 50, 75, 99]) {
      await observer.prints(`"attempt":${attempt},`);
    }
    servers.restart(1);
    await put("third");
    await observer.prints("third");
    await observer.end("SIGKILL");
  }),
);
