// Only in a full run.
/**
 * Each kind of start of the server m1, while its list names a peer m2 that is empty, stray or misconfigured. Both stores get the same
 * flags. Synod must serve wherever etcd does, unless that endangers data.
 */
import { equal, match } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { etcdWithAllChecks } from "../../support/etcd.ts";
import { Desk } from "../../tools/advice/desk.ts";

const TWO = "--initial-cluster m1=http://$P1,m2=http://$P2";
const THREE = `${TWO},m3=http://$P3`;
const EXISTING = "--initial-cluster-state existing";
const alone = (number: number) => `--initial-cluster m${number}=http://$P${number}`;

function command(program: string, number: number, flags: string, scheme = "http"): string {
  const [client, peer] = [`http://$C${number}`, `${scheme}://$P${number}`];
  const urls = `--listen-client-urls ${client} --advertise-client-urls ${client} --listen-peer-urls ${peer} --initial-advertise-peer-urls ${peer}`;
  return `${program} --name m${number} ${urls} ${flags}`;
}

/** The misconfigured one lacks Synod's secret, and has other TLS settings than its peers on etcd. */
const PEERS = {
  empty: (program: string, list: string) => command(program, 2, `${list} ${EXISTING}`),
  stray: (program: string) => command(program, 2, alone(2)),
  misconfigured: (program: string, list: string) =>
    program === "etcd"
      ? command(`env SYNOD_SECRET=${"1".repeat(64)} etcd`, 2, `${list} ${EXISTING}`)
      : command(program, 2, `${list.replace("m2=http", "m2=https")} --peer-auto-tls`, "https"),
};

type Start = {
  /** How many servers had the key `k` before. m2 has lost its directory since, and m3 runs. */
  readonly before: 0 | 1 | 3;
  readonly flags: string;
  /** What m1 prints if it does not serve. */
  readonly refusal?: RegExp;
  /** Why Synod refuses although etcd serves. */
  readonly danger?: string;
};

const STARTS: Readonly<Record<string, Start>> = {
  "a lone member": { before: 1, flags: alone(1) },
  "a lone member with a longer list and the state existing": { before: 1, flags: `${TWO} ${EXISTING}` },
  "a lone member with a longer list and the state new": {
    before: 1,
    flags: TWO,
    refusal: /holds a cluster of one server/,
    danger: "if each listed server has such a directory, each serves a store of its own",
  },
  "a member of three": { before: 3, flags: THREE },
  "a member of three with --force-new-cluster": { before: 3, flags: `${THREE} --force-new-cluster` },
  "an empty server that lists itself": { before: 0, flags: alone(1) },
  "an empty server with the state new": { before: 0, flags: TWO, refusal: /is bootstrapping|only joins|has no member at/ },
  "an empty server with the state existing": { before: 0, flags: `${TWO} ${EXISTING}`, refusal: /joins a cluster/ },
};

const real = etcdWithAllChecks();
/** In a Desk, `etcd` is Synod. So etcd is named by its path. */
const path = real && execFileSync("sh", ["-c", 'command -v "$0"', real.program], { encoding: "utf8" }).trim();
const STORES = [
  { name: "Synod", program: "etcd", skip: false },
  { name: "etcd", program: path ?? "", skip: path === undefined && "it needs etcd 3.5.30 or later" },
];

async function prepare(desk: Desk, program: string, { before, flags }: Start): Promise<void> {
  for (let number = 1; number <= before; number++) {
    desk.start(command(program, number, before === 1 ? alone(1) : THREE));
  }
  if (before > 0) {
    await desk.shows("etcdctl put k v", /^OK/);
    await desk.shows("etcdctl get k", /^k\nv/);
    await desk.run("etcdctl put synced v"); // a killed etcd may not have stored that its last entry is committed
    await desk.stopAll();
    await desk.run("rm -rf m2.etcd");
  }
  if (before === 3 && flags === THREE) {
    desk.start(command(program, 3, THREE));
  }
}

for (const { name, program, skip } of STORES) {
  for (const [title, start] of Object.entries(STARTS)) {
    for (const [kind, peer] of Object.entries(PEERS)) {
      // Synod needs no `member add`, so an empty server with the state existing joins the stray's cluster.
      const joins = name === "Synod" && start.before === 0 && start.flags.endsWith(EXISTING) && kind === "stray";
      const serves = start.refusal === undefined || joins || (name === "etcd" && start.danger !== undefined);
      test(`${name}: ${title} ${serves ? "serves" : "does not serve"} beside a peer that is ${kind}`, { skip }, async () => {
        await using desk = await Desk.create();
        await prepare(desk, program, start);
        await desk.start(peer(program, start.before === 3 ? THREE : TWO)).prints(/./);
        const server = desk.start(command(program, 1, start.flags));
        if (serves) {
          await desk.shows("etcdctl put first v", /^OK/);
          await desk.run("sleep 2; etcdctl put second v");
          equal(await desk.run("etcdctl get k --print-value-only"), start.before > 0 ? "v\n" : "");
        } else {
          await desk.fails("etcdctl put first v --command-timeout 6s --dial-timeout 6s");
          match(server.output, (name === "Synod" && start.refusal) || /./);
        }
      });
    }
  }
}

for (const founder of [1, 2]) {
  test(`Synod: empty servers with the state existing found nothing with m${founder}, which has the state new`, async () => {
    await using desk = await Desk.create();
    const servers = [1, 2, 3].map((number) => desk.start(command("etcd", number, number === founder ? THREE : `${THREE} ${EXISTING}`)));
    await servers[founder - 1]?.prints(/only joins: [\d.:]+, [\d.:]+\. /);
    await desk.fails("etcdctl put k v --endpoints $C1,$C2,$C3");
    await desk.stopAll();
    for (const number of [1, 2, 3]) {
      desk.start(command("etcd", number, THREE));
    }
    await desk.shows("etcdctl put k v", /^OK/);
  });
}

test("Synod: restored directories found a cluster, also with the state existing", async () => {
  await using desk = await Desk.create();
  desk.start(command("etcd", 3, alone(3)));
  await desk.shows("etcdctl put k v --endpoints $C3 && etcdctl snapshot save saved --endpoints $C3", /^OK.*saved/s);
  await desk.stopAll();
  for (const number of [1, 2]) {
    await desk.run(`etcdutl snapshot restore saved --name m${number} ${TWO} --initial-advertise-peer-urls http://$P${number}`);
    desk.start(command("etcd", number, `${TWO} ${EXISTING}`));
  }
  await desk.shows("etcdctl get k", /^k\nv/);
});
