/** Programs and commands that use a cluster through a proxy while one of its servers freezes. */
import { equal, ok } from "node:assert/strict";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { type Client, connect } from "../../../src/client/index.ts";
import { ArchiverProcess } from "../../support/archiver.ts";
import { freePorts, SYNOD, spawnProgram, spawnSynod } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import { restoring, runTool } from "../../support/snapshots.ts";
import { pause, within } from "../../support/wait.ts";
import { eventually, patient, queued, Reader } from "../library/faults/cast.ts";
import { CA, TLS } from "./proxy.ts";

/** `proxy` and `healthy` are addresses. `direct` is a client of the healthy server. */
export type Site = {
  readonly t: TestContext;
  readonly proxy: string;
  readonly healthy: string;
  readonly direct: Client;
  readonly folder: string;
};
/** `begin` runs before the freeze, and opens `streams` Watch streams through the proxy. Its result runs after the freeze. */
export type User = { readonly title: string; readonly streams: number; begin(site: Site): Promise<() => Promise<unknown>> };

/** Long enough for a renewal that times out at the frozen server, and for the next one on a busy machine. */
const TTL_SECONDS = 20;
/** Twice the time that the slowest proxy needs to find a server frozen. Until then a call may time out. */
const NOTICED_MS = 12_000;

const flagsFor = (address: string) => [`--endpoints=https://${address}`, `--cacert=${TLS.ca}`, "--command-timeout=5s"];

function client({ t, proxy }: Site): Client {
  const db = connect(proxy, { tls: { ca: CA } });
  t.after(() => db.close());
  return db;
}

function command({ t, proxy }: Site, words: string, address = proxy): Running {
  const running = new Running(spawnSynod([...words.split(" "), ...flagsFor(address)]));
  t.after(() => running.status("SIGKILL"));
  return running;
}

/** Waits until `holds`, and fails with the command's output if that ends first. */
async function whileRunning(running: Running, what: string, holds: () => Promise<boolean>): Promise<void> {
  await eventually(what, async () => running.child.exitCode !== null || (await holds()));
  equal(running.child.exitCode, null, running.output);
}

/** A command that prints each value of `key`. */
async function printsChanges({ direct }: Site, running: Running, key: string) {
  await whileRunning(running, "a first change", () => direct.put(key, "early").then(() => running.output.includes("early")));
  return async () => {
    await direct.put(key, "late");
    await running.prints(/late/);
  };
}

/** A command that waits in the queue `name`, and prints its key when its turn has come. */
async function takesItsTurn(site: Site, name: string, words: string) {
  const holder = await site.direct.lock(name);
  const running = command(site, words);
  await queued(site.direct, name, 2);
  return async () => {
    await holder.release();
    await running.prints(new RegExp(`^${name}/`, "m"));
  };
}

/** A plain mirror from `name/` to `copy-of-name/`. Several writes in a row make one of them meet the frozen server. */
async function mirrors(site: Site, name: string, { from, to }: { readonly from: string; readonly to: string }) {
  const running = command(site, `make-mirror https://${to} --dest-cacert=${TLS.ca} --prefix=${name}/ --dest-prefix=copy-of-${name}/`, from);
  const copies = async (count: number) => {
    for (let value = 1; value <= count; value++) {
      await site.direct.put(`${name}/k`, String(value));
    }
    await whileRunning(running, "the copy", async () => (await site.direct.get(`copy-of-${name}/k`)) === String(count));
  };
  await copies(1);
  return () => copies(20);
}

/** Waits until a follower has a new write. Until then, its lag must not claim that it has all that is as old as this write. */
async function followsHonestly({ direct }: Site, metric: (name: "lag_seconds" | "revision") => Promise<number>): Promise<void> {
  const revision = await direct.put("followed", "");
  const writtenMs = Date.now();
  const claims: number[] = [];
  await eventually(`revision ${revision}`, async () => {
    await pause(250);
    const completeMs = Date.now() - 1000 * (await metric("lag_seconds"));
    const hasIt = (await metric("revision")) >= revision;
    claims.push(hasIt ? 0 : completeMs);
    return hasIt;
  });
  ok(Math.max(...claims) <= writtenMs, "the lag hid a missing write");
}

export const PROGRAMS: readonly User[] = [
  {
    title: "a live map and a watch get a change",
    streams: 1,
    async begin(site) {
      const db = client(site);
      const live = await db.live({ prefix: "live/" });
      const reader = new Reader(db.watch("live/k", { after: live.revision }));
      return async () => {
        await site.direct.put("live/k", "late");
        await eventually("the map to follow", () => live.get("live/k") === "late");
        await reader.sees("the put", ({ value }) => value === "late");
        equal(reader.items.length, 1);
      };
    },
  },
  {
    title: "a waiter gets its lock",
    streams: 1,
    async begin(site) {
      const holder = await site.direct.lock("awaited");
      const waiting = client(site).lock("awaited");
      await queued(site.direct, "awaited", 2);
      return () => within("the lock", Promise.all([waiting, holder.release()]));
    },
  },
  {
    title: "a holder keeps its lock",
    streams: 1,
    async begin(site) {
      const held = await client(site).lock("held", { ttlSeconds: TTL_SECONDS });
      return async () => {
        await pause(TTL_SECONDS * 1000);
        held.signal.throwIfAborted();
        equal(await site.direct.tryLock("held"), undefined);
      };
    },
  },
  {
    title: "all calls succeed once the proxy has noticed",
    streams: 0,
    async begin(site) {
      const db = client(site);
      await db.put("called", "");
      return async () => {
        await pause(NOTICED_MS);
        // For longer than the 10 s after which nginx tries a server again.
        for (let round = 0; round < 60; round++) {
          await db.put("called", String(round));
          equal(await db.get("called"), String(round));
          await pause(200);
        }
      };
    },
  },
];

export const COMMANDS: readonly User[] = [
  { title: "watch", streams: 1, begin: (site) => printsChanges(site, command(site, "watch watched"), "watched") },
  {
    title: "WATCH at the prompt",
    streams: 1,
    begin(site) {
      const running = command(site, "client");
      running.child.stdin.write("WATCH prompted\n");
      return printsChanges(site, running, "prompted");
    },
  },
  { title: "lock", streams: 1, begin: (site) => takesItsTurn(site, "job", "lock job") },
  { title: "elect", streams: 1, begin: (site) => takesItsTurn(site, "office", "elect office me") },
  {
    title: "elect --listen",
    streams: 1,
    async begin(site) {
      await site.direct.put("heard/1", "early", { lease: await site.direct.lease() });
      return await printsChanges(site, command(site, "elect heard --listen"), "heard/1");
    },
  },
  {
    title: "lease keep-alive",
    streams: 0,
    async begin(site) {
      const [, lease] = await command(site, `lease grant ${TTL_SECONDS}`).prints(/lease (\w+) granted/);
      const running = command(site, `lease keep-alive ${lease}`);
      await running.prints(/keepalived/);
      return async () => {
        await pause(TTL_SECONDS * 1000);
        running.output = "";
        await running.prints(/keepalived/);
      };
    },
  },
  { title: "make-mirror from the proxy", streams: 1, begin: (site) => mirrors(site, "out", { from: site.proxy, to: site.healthy }) },
  { title: "make-mirror to the proxy", streams: 0, begin: (site) => mirrors(site, "in", { from: site.healthy, to: site.proxy }) },
  {
    title: "make-mirror --exact",
    streams: 1,
    async begin(site) {
      const file = join(site.folder, "move.db");
      await runTool([SYNOD, "snapshot", "save", file, ...flagsFor(site.healthy)]);
      const { servers: target, command: restore } = await restoring("Synod", file, "etcd");
      site.t.after(() => target.close());
      await runTool([...restore, "--bump-revision=0"]);
      target.restart(0);
      const metrics = `127.0.0.1:${(await freePorts(1))[0]}`;
      const running = command(site, `make-mirror ${target.endpoint(0)} --exact --metrics=${metrics}`);
      const metric = async (name: string): Promise<number> => {
        equal(running.child.exitCode, null, running.output);
        const page = await (await fetch(`http://${metrics}/metrics`)).text();
        return Number(new RegExp(`^synod_mirror_${name} (.+)$`, "m").exec(page)?.[1]);
      };
      await eventually("the mirror to be in step", async () => (await metric("lag_seconds")) >= 0);
      return async () => {
        await followsHonestly(site, metric);
        await using copy = patient(target.endpoints);
        equal(await copy.get("followed"), "");
      };
    },
  },
  {
    title: "archive run",
    streams: 1,
    async begin(site) {
      const archive = join(site.folder, "archive");
      const archiver = (await ArchiverProcess.create([archive, "--every=1s", ...flagsFor(site.proxy)])).start();
      site.t.after(() => archiver.end("SIGKILL"));
      await archiver.caughtUp();
      return async () => {
        await followsHonestly(site, (name) => archiver.metric(name));
        equal(await archiver.metric("timeline"), 1, archiver.log);
        equal(await archiver.end("SIGTERM"), 0, archiver.log);
        await runTool([SYNOD, "archive", "verify", archive]);
      };
    },
  },
];

/** It does not check its stream, so it moves only if the proxy ends that. */
export const ETCDCTL: User = {
  title: "etcdctl watch",
  streams: 1,
  begin(site) {
    const running = new Running(spawnProgram("etcdctl", ["watch", "foreign", "--dial-timeout=20s", ...flagsFor(site.proxy)], {}));
    site.t.after(() => running.status("SIGKILL"));
    return printsChanges(site, running, "foreign");
  },
};
