// Only in a full run.
/**
 * Servers with etcd's flags on one data directory. Two mounts by bindfs stand for two machines with one network volume: file locks pass
 * between them, and Unix sockets do not. Each case ends with a new start, which must have every write that any server has acknowledged.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readdirSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Service } from "../../client/etcd/start/service.ts";
import { etcdFlags } from "../../support/etcd.ts";
import { askHttp } from "../../support/http-ask.ts";
import { networkTest } from "../../support/own-network.ts";
import { ending, freePorts, ROOT, SYNOD_SCRIPT, synod } from "../../support/processes.ts";
import { type Build, buildOf } from "../../support/release.ts";
import { until, within } from "../../support/wait.ts";

const LACKS_BINDFS = (spawnSync("bindfs", ["--version"]).status !== 0 || !existsSync("/dev/fuse")) && "needs bindfs and /dev/fuse";
const WAITS = /This server waits, because the data directory \S+ is in use/;
const LISTENS = /Clients connect to/;
const LOST = /the lock of the data directory was lost/;
const WRITES = 20;
/** A release without a file lock. The runs below `unshare` have no network to build it, so they are told where it is. */
const { TEST_EARLIER_PROGRAM: given } = process.env;
const earlier: Build = given === undefined ? await buildOf("c451f8e7") : { program: given };
process.env["TEST_EARLIER_PROGRAM"] = earlier.program ?? "";

type Server = Service & { readonly address: string };

class Volume {
  readonly folder = mkdtempSync(join(tmpdir(), "synod-volume-"));
  /** The store's files, as the volume's own machine sees them. */
  readonly store = join(this.folder, "volume", "member");
  private readonly processes: Service[] = [];
  private readonly acknowledged: string[] = [];
  private sent = 0;

  async mount(machines: readonly string[], ...flags: readonly string[]): Promise<void> {
    mkdirSync(join(this.folder, "volume"), { recursive: true });
    for (const path of machines.map((machine) => join(this.folder, machine))) {
      mkdirSync(path);
      this.processes.push(
        new Service(["bindfs", "-f", "--multithreaded", "--enable-lock-forwarding", ...flags, join(this.folder, "volume"), path]),
      );
      await until("the mount", () => assert.equal(spawnSync("mountpoint", [path]).status, 0));
    }
  }

  /** All servers are the same member, and each listens on ports of its own. */
  async start(machine: string, { program = SYNOD_SCRIPT, env = {}, under = [] as string[] } = {}): Promise<Server> {
    const [address = "", peerAddress = ""] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const member = { index: 0, dataDir: join(this.folder, machine), clientAddress: address, peerAddress, advertised: ["127.0.0.1:2380"] };
    const server = Object.assign(new Service([...under, process.execPath, program, "server", ...etcdFlags(member, [])], { env }), {
      address,
    });
    this.processes.push(server);
    return server;
  }

  /** Writes to the server until `stop` is called, whether it answers or not. */
  load(server: Server) {
    const load = { count: 0, isOver: false };
    const writing = (async () => {
      while (!load.isOver && server.child.exitCode === null && server.child.signalCode === null) {
        const key = btoa(`key ${this.sent++}`);
        const answer = await askHttp(server.address, "/v3/kv/put", JSON.stringify({ key })).catch(() => null);
        if (answer?.status === 200) {
          this.acknowledged.push(key);
          load.count++;
        }
      }
    })();
    return {
      count: () => load.count,
      more: (from = load.count) => until("writes", () => load.count >= from + WRITES || null),
      stop: () => {
        load.isOver = true;
        return writing;
      },
    };
  }

  async write(server: Server): Promise<void> {
    await server.prints(LISTENS);
    const load = this.load(server);
    await load.more().finally(load.stop);
  }

  async verify(program = SYNOD_SCRIPT): Promise<void> {
    const server = await this.start("volume", { program });
    await this.write(server);
    const { text } = await askHttp(server.address, "/v3/kv/range", '{"key":"AA==","range_end":"AA=="}');
    const keys = new Set((JSON.parse(text) as { kvs: { key: string }[] }).kvs.map(({ key }) => key));
    assert.deepEqual(this.acknowledged.filter((key) => !keys.has(key)).map(atob), [], "acknowledged, and lost");
    await server.stop();
    assert.deepEqual(
      readdirSync(this.store).filter((name) => name.startsWith("lock.")),
      [],
    );
  }

  async close(): Promise<string> {
    for (const { child } of this.processes.toReversed()) {
      child.kill("SIGKILL");
      await ending(child);
    }
    return this.processes.map(({ output }) => output).join("\n");
  }
}

function volumeTest(title: string, body: (volume: Volume) => Promise<void>, lack?: string): Promise<void> {
  return networkTest(import.meta.url, title, { timeout: 180_000, skip: LACKS_BINDFS || (lack ?? false) }, async () => {
    spawnSync("ip", ["link", "set", "lo", "up"]);
    const volume = new Volume();
    try {
      await volume.mount(["a", "b"]);
      await body(volume);
    } catch (error) {
      console.error(await volume.close());
      throw error;
    }
    await volume.close();
  });
}

/** A server on machine a, in the middle of its writes. */
async function busyServer(volume: Volume, program = SYNOD_SCRIPT) {
  const old = await volume.start("a", { program });
  await old.prints(LISTENS);
  const load = volume.load(old);
  await load.more();
  return { old, load };
}

async function assertWaits(server: Server): Promise<void> {
  await server.prints(new RegExp(`${WAITS.source}|${LISTENS.source}`));
  assert.doesNotMatch(server.output, LISTENS, "two servers run on one directory");
  const ask = (path: string) => askHttp(server.address, path, "", { method: "GET" });
  await until("the probe of liveness", async () => assert.equal((await ask("/livez")).status, 200));
  assert.equal((await ask("/readyz")).status, 503);
  assert.match((await ask("/health")).text, /waits for the lock/);
}

async function assertLost(server: Server): Promise<void> {
  assert.equal((await within("the server without a lock to end", ending(server.child))).status, 74);
  await server.prints(LOST);
}

for (const [fate, signals] of [
  ["runs, and stops", ["SIGCONT", "SIGTERM"]],
  ["runs, and is killed", ["SIGCONT", "SIGKILL"]],
  ["is paused, goes on, and stops", ["SIGSTOP", "SIGTERM"]],
  ["is paused, and is killed", ["SIGSTOP", "SIGKILL"]],
] as const) {
  await volumeTest(`a successor waits while the old server ${fate}`, async (volume) => {
    const { old, load } = await busyServer(volume);
    const [first, last] = signals;
    old.child.kill(first);
    const next = await volume.start("b");
    await assertWaits(next);
    if (first === "SIGCONT" || last === "SIGTERM") {
      old.child.kill("SIGCONT");
      await load.more();
    }
    old.child.kill(last);
    await volume.write(next);
    await load.stop();
    await next.stop();
    await volume.verify();
  });
}

await volumeTest("a lone server serves where its secret file would be open to all; others are told to set SYNOD_SECRET", async (volume) => {
  await volume.mount(["share"], "--perms=0777", "--chmod-ignore");
  const HOME = join(volume.folder, "share");
  const env = { HOME, SYNOD_SECRET: "", SYNOD_SECRET_FILE: "" };
  for (let start = 0; start < 2; start++) {
    const server = await volume.start("share", { env });
    await volume.write(server);
    await server.prints(/runs without a secret/);
    await server.stop();
  }
  await volume.verify();
  const line = "my_addr:'127.0.0.1:2379' my_paxos:'127.0.0.1:2380' replica:'127.0.0.1:2380' replica:'127.0.0.1:2381'";
  const { status, stderr } = await synod(["server", line, "--data-dir", join(HOME, "second")], { env });
  assert.notEqual(status, 0);
  assert.match(stderr, /ignores the rights of a new file.*the same SYNOD_SECRET=/s);
  assert.equal(existsSync(join(HOME, ".synod_secret")), false);
});

await volumeTest("a waiting server can be stopped, and commands refuse at once, on either machine", async (volume) => {
  const { old, load } = await busyServer(volume);
  for (const [machine, who] of [
    ["a", `process ${old.child.pid}`],
    ["b", "another process, perhaps on another machine"],
  ] as const) {
    const next = await volume.start(machine);
    await assertWaits(next);
    next.child.kill();
    await within("the waiting server to end", ending(next.child));
    const [dataDir, to] = [join(volume.folder, machine), join(volume.folder, "recovered")];
    for (const words of [
      ["server", "my_addr:'127.0.0.1:2379' my_paxos:'127.0.0.1:2380' replica:'127.0.0.1:2380'", "--data-dir", dataDir],
      ["recover", "--from", dataDir, "--to", to, "--address", "127.0.0.1:2380", "--yes"],
    ]) {
      assert.match((await synod(words)).stderr, new RegExp(`in use by ${who}`));
    }
  }
  await load.more().finally(load.stop);
  await old.stop();
  await volume.verify();
});

// Without its file the lock is free for others, as when a network file system has let its lease run out.
for (const state of ["idle", "busy", "paused"] as const) {
  await volumeTest(`a server that is ${state} when it loses its lock acknowledges nothing more`, async (volume) => {
    const { old, load } = await busyServer(volume);
    await (state === "idle" && load.stop());
    old.child.kill(state === "paused" ? "SIGSTOP" : "SIGCONT");
    rmSync(join(volume.store, "lock.file"), { force: true });
    const next = await volume.start("b");
    await volume.write(next);
    const before = load.count();
    old.child.kill("SIGCONT");
    await assertLost(old);
    assert.ok(load.count() <= before + 1, "only an answer that was ready may still leave");
    assert.ok(existsSync(join(volume.store, "lock.file")), "the successor keeps its lock");
    await volume.write(next);
    await next.stop();
    await volume.verify();
  });
}

await volumeTest("writes of the old machine that arrive after the takeover do no harm", async (volume) => {
  const { old } = await busyServer(volume);
  const store = join(volume.folder, "a", "member");
  const segments = readdirSync(store).flatMap((name) => (name.startsWith("wal-") ? openSync(join(store, name), "r+") : []));
  old.child.kill("SIGKILL");
  const next = await volume.start("b");
  await volume.write(next);
  await next.stop();
  for (const segment of segments) {
    writeSync(segment, Buffer.alloc(1024 * 1024, "late"));
    closeSync(segment);
  }
  await volume.verify();
});

await volumeTest("a successor that may not lock files warns and starts, and the old server ends", async (volume) => {
  const { old } = await busyServer(volume);
  const next = await volume.start("b", { under: ["python3", join(ROOT, "test/client/etcd/start/harden.py"), "SystemCallFilter=~flock"] });
  await next.prints(/has no file lock \(EPERM: operation not permitted, flock\)/);
  await volume.write(next);
  await assertLost(old);
  await next.stop();
  await volume.verify();
});

await volumeTest(
  "this release and an earlier one exclude each other on one machine, in both orders",
  async (volume) => {
    const { program = "" } = earlier;
    const { old } = await busyServer(volume, program);
    const next = await volume.start("a");
    await assertWaits(next);
    await old.stop();
    await volume.write(next);
    await (await volume.start("a", { program })).prints(new RegExp(`in use by process ${next.child.pid}`));
    await volume.write(next);
    await next.stop();
    await volume.verify();
  },
  earlier.lack,
);

await volumeTest(
  "an earlier release on another machine does not wait, so this one ends; it then refuses the directory",
  async (volume) => {
    const { old } = await busyServer(volume);
    await (await volume.start("b", { program: earlier.program ?? "" })).prints(/written in format/);
    await assertLost(old);
    await volume.verify();
  },
  earlier.lack,
);
