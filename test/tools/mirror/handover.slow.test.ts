// Only in a full run.
/** An exact mirror succeeds only if it has seen the fence hold until every old server stopped. */
import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { describe, test } from "node:test";
import { splitAddress } from "../../../src/base/address.ts";
import { ApiClient } from "../../support/api-client.ts";
import { LACKS_ETCD } from "../../support/etcd.ts";
import { freePorts, SYNODCTL, spawnProgram } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import { ROOT_PASSWORD } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";
import { Run } from "./run.ts";
import { DIRECTIONS, Store, withStores } from "./stores.ts";

const [TO_SYNOD, TO_ETCD] = DIRECTIONS;

function command(source: Store, target: Store, ...flags: readonly string[]): Running {
  const words = ["make-mirror", target.servers.endpoint(0), "--exact", `--endpoints=${source.servers.endpoint(0)}`, ...flags];
  return new Running(spawnProgram(SYNODCTL, words, {}));
}

async function identical(source: Store, ...rest: [Store | string, ConstructorParameters<typeof Run>[2]?]): Promise<Run> {
  await source.put("city");
  await source.fence();
  const run = new Run(source, ...rest);
  await run.says(/^Identical/m);
  return run;
}

describe("the end of an exact mirror", { skip: LACKS_ETCD, concurrency: 4 }, () => {
  test("it waits for members that were not given, whether they serve or are silent", () =>
    withStores(TO_SYNOD, { source: { size: 3 } }, async (source, target) => {
      await using run = await identical(source, target);
      await source.servers.kill(0);
      source.servers.pause(1);
      await run.says(/^Waiting for the end of (?=.*member1 at \S+ \(silent\))(?=.*member2 at \S+ \(serves\))(?!.*member0)/m);
      await source.kill();
      await run.ends("done");
    }));

  test("an address at which a member never answered proves nothing", async () => {
    const etcdFlags = [`--advertise-client-urls=http://127.0.0.1:${await freePorts(1)}`];
    await withStores(TO_SYNOD, { source: { size: 2, etcdFlags } }, async (source, target) => {
      await using run = await identical(source, target);
      await source.servers.kill(0);
      await run.says(/^Warning: the member member1 does not answer.*^Waiting for the end of member1 \(never reached\)$/ms);
      await target.put("early");
      await run.ends("early-write");
    });
  });

  test("an etcd that refuses new clients has not stopped while it serves a watch", () =>
    withStores(TO_SYNOD, {}, async (source, target) => {
      const client = new ApiClient(source.servers.endpoint(0));
      const watch = client.watch();
      watch.create({ requestUnion: { case: "createRequest", value: { key: Uint8Array.of(1) } } });
      await watch.until("the watch", ({ created }) => created);
      await using run = await identical(source, target);
      const stopped = source.servers.stop(0);
      equal(await Promise.race([watch.ended().then(() => "watch"), run.ends("done")]).finally(() => client.close()), "watch");
      await Promise.all([stopped, run.ends("done")]);
    }));

  test("a source that ends out of sight is no success, and another run can finish", () =>
    withStores(TO_ETCD, {}, async (source, target) => {
      await using run = await identical(source, target, { unseenMsMax: 500 });
      source.servers.pause(0);
      await run.says(/\(silent\)/);
      await source.kill();
      await run.ends("end-unseen");
      await source.start();
      await using again = new Run(source, target);
      await again.says(/^Identical at 2/m);
      await source.kill();
      await again.ends("done");
    }));

  test("clients may write and end leases once the old servers have stopped", () =>
    withStores(TO_ETCD, {}, async (source, target) => {
      await source.ask("lease/grant", { ID: 1, TTL: 600 });
      const relay = await target.servers.relay();
      await using run = await identical(source, relay.endpoint);
      relay.lose("everything");
      await source.kill();
      await target.put("switched");
      await target.ask("lease/revoke", { ID: 1 });
      await target.ask("lease/grant", { ID: 2, TTL: 100 });
      relay.reset();
      await run.ends("done");
      match(run.output, /^Warning: clients have written/m);
      deepEqual(await target.leases(), { 2: 100 });
    }));

  test("a lease that runs out in the target at the very end is no success", () =>
    withStores(TO_SYNOD, {}, async (source, target) => {
      await source.ask("lease/grant", { ID: 1, TTL: 3 });
      const relay = await target.servers.relay();
      await using run = await identical(source, relay.endpoint);
      relay.lose("everything");
      await source.kill();
      await until("the expiry", async () => (await target.leases())[1] === undefined || null);
      relay.reset();
      await run.ends("target-written", /lease 1 ran out/);
    }));

  for (const kinds of DIRECTIONS) {
    test(`killed members of ${kinds[0]} that a service manager restarts are no success`, () =>
      withStores(kinds, { source: { size: 3 } }, async (source, target) => {
        await source.ask("lease/grant", { ID: 1, TTL: 600 });
        await source.put("lock", "held", 1);
        await source.fence();
        using mirror = command(source, target, "--restart-wait=10m");
        await mirror.prints(/^Identical/m);
        await source.kill();
        await mirror.prints(/: switch the clients within 600 s$/m);
        // The mirror was given only the first member.
        source.servers.restart(1);
        source.servers.restart(2);
        equal(await mirror.status(), 1);
        match(mirror.output, /\(old-server-back\): the old member member[12] runs again at \S+\ntry: stop it now.*keep locks/s);
      }));
  }

  test("an old address that is open and silent again is no success", () =>
    withStores(TO_SYNOD, { source: { size: 2 } }, async (source, target) => {
      await using run = await identical(source, target, { restartMs: 3000 });
      await source.kill();
      await run.says(/switch the clients/);
      await using silent = createServer((socket) => socket.on("error", () => {}).resume());
      await once(silent.listen(splitAddress(source.servers.endpoint(1))), "listening");
      await run.ends("end-unclear", /member1 at \S+ \(silent\)/);
    }));

  test("the new cluster may leave its address for an old one while the mirror still looks", () =>
    withStores(TO_SYNOD, {}, async (source, target) => {
      await source.ask("lease/grant", { ID: 1, TTL: 600 });
      const relay = await target.servers.relay();
      await using run = await identical(source, relay.endpoint, { restartMs: 3000 });
      await source.kill();
      await run.says(/switch the clients/);
      relay.close();
      const forward = createServer((socket) => {
        const upstream = connect(splitAddress(target.servers.endpoint(0)));
        pipeline(socket, upstream, socket, () => {});
      });
      await once(forward.listen(splitAddress(source.servers.endpoint(0))), "listening");
      await target.put("switched");
      await run.ends("done").finally(() => forward.close());
    }));

  test("it outlives its tokens, waits for a source that dies unfenced, and does not call Ctrl-C a success", async () => {
    await using unused = await Store.create("etcd");
    const key = join(unused.servers.cluster.folder, "jwt.key");
    writeFileSync(key, generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({ type: "sec1", format: "pem" }), {
      mode: 0o600,
    });
    const options = { etcdFlags: [`--auth-token=jwt,priv-key=${key},sign-method=ES256,ttl=3s`] };
    await withStores(TO_SYNOD, { source: options, target: options }, async (source, target) => {
      await Promise.all([source.servers.enableUsers(), target.servers.enableUsers()]);
      const logIn = () => Promise.all([source, target].map(({ servers }) => servers.logIn("root", ROOT_PASSWORD)));
      using mirror = command(source, target, `--user=root:${ROOT_PASSWORD}`, `--dest-user=root:${ROOT_PASSWORD}`);
      await mirror.prints(/^Following/m);
      await logIn();
      for (const store of [source, target]) {
        await until("a later token to expire", () => store.revision().then(() => null, String));
      }
      await logIn();
      await source.put("city");
      await until("the copy", async () => (await logIn().then(() => target.revision())) === 2 || null);
      await source.kill();
      await mirror.prints(/^Waiting for the source/m);
      equal(await mirror.status("SIGINT"), 5);
      match(mirror.output, /\(interrupted\): the target has revision 2, and the source may have later ones\ntry: /);
      doesNotMatch(mirror.output, /Identical/);
      using late = command(source, target, "--command-timeout=200ms");
      equal(await late.status(), 2, "without a source it must not renew the target's leases");
    });
  });
});
