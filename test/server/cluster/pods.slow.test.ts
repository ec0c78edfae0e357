// Only in a full run.
/**
 * Members that restart as pods do: at an IP address that is new or was a sibling's, and that their name follows seconds later. Each address
 * is a network namespace, and one without a member is silent. The members are listed by name, and two advertise their IP address.
 */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pick, range, shuffled } from "../../../sim/scenario/random.ts";
import { KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { nextInt, seedPrng } from "../../../src/base/prng.ts";
import { SEED } from "../../../src/base/testing/run-settings.ts";
import { ApiCalls } from "../../support/api-client.ts";
import { CutNetwork } from "../../support/cut-network.ts";
import { type DnsServer, startDnsServer } from "../../support/dns-server.ts";
import { LACKS_ETCD } from "../../support/etcd.ts";
import { networkTest } from "../../support/own-network.ts";
import { ending, SYNOD_SCRIPT, startLogged } from "../../support/processes.ts";
import { pause, until } from "../../support/wait.ts";
import { Writer } from "../bad-days/writer.ts";

const MEMBERS = range(3);
const HOSTS = range(5);
const RESTARTS = 50;
const STALE_MS_MAX = 3000;
const SERVES_WITHIN_MS = 5000;
const COMMANDS = { etcd: ["etcd"], Synod: [process.execPath, SYNOD_SCRIPT, "server"] };

const nameOf = (member: number) => `n${member}.db.test`;

class Pods {
  readonly running = new Map<number, { readonly host: number; readonly child: ChildProcess }>();
  private readonly network = new CutNetwork(HOSTS.length);
  private readonly command: readonly string[];
  private dns?: DnsServer;

  constructor(command: readonly string[]) {
    this.command = command;
  }

  async found(): Promise<this> {
    this.network.pullAll();
    this.dns = await startDnsServer(
      Object.fromEntries(MEMBERS.map((i) => [nameOf(i), [this.network.addressOf(i)]])),
      this.network.ownAddress,
    );
    await Promise.all(MEMBERS.map((member) => this.start(member, member)));
    await this.serve(MEMBERS);
    return this;
  }

  /** Resolves once the member has said that it `listens`. */
  async start(member: number, host: number, listens = /listening|serving peer traffic/i): Promise<void> {
    const ip = this.network.addressOf(host);
    const flags = [
      ...[`--name=n${member}`, `--data-dir=${this.dataOf(member)}`],
      `--initial-cluster=${MEMBERS.map((other) => `n${other}=http://${nameOf(other)}:2380`)}`,
      ...[`--listen-peer-urls=http://${ip}:2380`, `--initial-advertise-peer-urls=http://${member === 0 ? nameOf(member) : ip}:2380`],
      ...[`--listen-client-urls=http://${ip}:2379`, `--advertise-client-urls=http://${nameOf(member)}:2379`],
    ];
    const log = `${this.dataOf(member)}.log`;
    rmSync(log, { force: true });
    this.network.plug(host);
    this.running.set(member, { host, child: startLogged(this.network.commandOn(host, [...this.command, ...flags]), log) });
    await until(`n${member} to start`, () => assert.match(readFileSync(log, "utf8"), listens) ?? true);
  }

  async stop(member: number, signal: NodeJS.Signals): Promise<void> {
    const { host, child } = this.running.get(member) ?? assert.fail("it runs");
    child.kill(signal);
    await ending(child);
    this.network.pull(host);
    this.running.delete(member);
  }

  correctNames(): void {
    for (const [member, { host }] of this.running) {
      Object.assign(this.dns?.zone ?? {}, { [nameOf(member)]: [this.network.addressOf(host)] });
    }
  }

  /** Resolves once each of `members` has taken a write. */
  async serve(members: readonly number[]): Promise<void> {
    const put = async (member: number) => {
      const api = new ApiCalls([`${this.network.addressOf(this.running.get(member)?.host ?? -1)}:2379`]);
      return await api.call(0, KV.method.put, { key: Buffer.from("probe") }, 500).finally(() => api.close());
    };
    await Promise.all(members.map((member) => until(`a write at n${member}`, () => put(member))));
  }

  async stopAll(): Promise<void> {
    await Promise.all([...this.running.keys()].map((member) => this.stop(member, "SIGKILL")));
  }

  dataOf(member: number): string {
    return join(tmpdir(), `n${member}`);
  }
}

for (const store of ["Synod", "etcd"] as const) {
  const title = `${RESTARTS} restarts at new and reused addresses lose no write, and all members serve once DNS is right: ${store}`;
  await networkTest(import.meta.url, title, { timeout: 1_200_000, skip: store === "etcd" && LACKS_ETCD }, async () => {
    const prng = seedPrng(SEED);
    const pods = await new Pods(COMMANDS[store]).found();
    const writer = new Writer(MEMBERS.map((member) => `${nameOf(member)}:2379`));
    let longestMs = 0;
    try {
      for (let restarts = 0; restarts < RESTARTS;) {
        const members = shuffled(prng, MEMBERS).slice(0, pick(prng, [1, 2]));
        await Promise.all(members.map((member) => pods.stop(member, pick(prng, ["SIGTERM", "SIGKILL"] as const))));
        if (members.length === 1) {
          await pods.serve([...pods.running.keys()]); // so both of them vote
        }
        const free = shuffled(prng, HOSTS).filter((host) => [...pods.running.values()].every((pod) => pod.host !== host));
        await Promise.all(members.map((member, i) => pods.start(member, free[i] ?? -1)));
        await pause(nextInt(prng, 0, STALE_MS_MAX));
        pods.correctNames();
        const since = performance.now();
        await pods.serve(MEMBERS);
        longestMs = Math.max(longestMs, Math.round(performance.now() - since));
        restarts += members.length;
        await pause(1000);
      }
      await writer.stop();
      const keys = await until("all keys", () => writer.readKeys());
      console.log(`${store}: ${writer.acknowledged.length} of ${writer.calls.length} writes succeeded; all served within ${longestMs} ms`);
      assert.ok(writer.acknowledged.length > RESTARTS);
      assert.deepEqual(
        writer.acknowledged.filter((key) => !keys.has(key)),
        [],
      );
      assert.ok(store === "etcd" || longestMs <= SERVES_WITHIN_MS, `${longestMs} ms`);
    } finally {
      await writer.stop();
      writer.client.close();
      await pods.stopAll();
    }
  });
}

await networkTest(import.meta.url, "a wiped member at a new address waits for its name, and joins", 120_000, async () => {
  const pods = await new Pods(COMMANDS.Synod).found();
  try {
    await pods.stop(2, "SIGKILL");
    rmSync(pods.dataOf(2), { recursive: true });
    await pods.start(2, 4, /It waits up to 30 s/);
    pods.correctNames();
    await pods.serve(MEMBERS);
  } finally {
    await pods.stopAll();
  }
});
