// Only in a full run.
/**
 * The page on production, and the restore of the page on backups, from their text: as root on four machines with systemd, Prometheus and
 * the archive, but no Node.js. Only `scp`, `ssh` and `apt-get` have stand-ins.
 */
import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Host } from "../../support/host.ts";
import { networkTest } from "../../support/own-network.ts";
import { ROOT } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { blockWith, filled, Manual } from "../../tools/drills/pages.ts";
import { buildArchive, SHOWN_NAME } from "../executable/archive.ts";
import { DOWNLOADS, Machines, STAND_INS } from "./machines.ts";
import { missing } from "./tools.ts";

const DRILL_MS = 600_000;
const AS_SHOP = "--cert synod-certs/user-shop.crt --key synod-certs/user-shop.key";
const BACKUPS = "/var/lib/synod-backup";

const manual = new Manual("deploy");

type Site = { readonly servers: readonly Host[]; readonly operator: Host; readonly archive: string };

async function awaitHealthy(operator: Host): Promise<void> {
  doesNotMatch(await operator.repeat("synod status", /^healthy: 3 of 3 servers answer/m), /warning/i);
}

/** Waits until a query of Prometheus gives series with these values of a label. */
async function awaitSeries(operator: Host, query: string, label: string, values: readonly string[]): Promise<void> {
  await until(query, async () => {
    const { data } = JSON.parse(await operator.run('sleep 1; curl -sS localhost:9090/api/v1/query -d "query=$QUERY"', { QUERY: query }));
    deepEqual(data.result.map(({ metric }: { metric: Record<string, string> }) => metric[label]).sort(), values);
    return true;
  });
}

async function startCluster({ servers, operator, archive }: Site): Promise<void> {
  const install = STAND_INS + filled(manual.block("account"), { [SHOWN_NAME]: archive });
  await Promise.all([...servers, operator].map((host) => host.run(install)));
  await operator.run(STAND_INS + manual.block("certificates"));
  for (const server of servers) {
    await server.run(filled(manual.block("server"), { "ip=10.0.0.1": `ip=${server.address}` }));
  }
  await operator.repeat(manual.block("context"));
  await awaitHealthy(operator);

  match(await operator.run(manual.block("user")), /^OK$/m);
  match(await operator.refused(`synod put other 1 ${AS_SHOP}`), /permission denied/);
  match(await operator.refused("synod get shop/open --endpoints 10.0.0.1:8000 --cacert synod-certs/ca.crt"), /certificate/);
}

/** The writes go to each server in turn, and the logs are rotated between them. */
async function askWhoChanged({ servers, operator }: Site): Promise<void> {
  const asRoot = AS_SHOP.replaceAll("shop", "root");
  const ofRoot = ["del shop --prefix", "del r --from-key", "put other 1"].map((write) => `${write} ${asRoot}`);
  const writes = [`put shop/opening 9 ${AS_SHOP}`, ...ofRoot, `put shop/open yes ${AS_SHOP}`];
  for (const [at, write] of writes.entries()) {
    await servers[at % 3]?.run("logrotate --force /etc/logrotate.d/synod");
    await operator.run(`synod ${write} --cacert synod-certs/ca.crt --endpoints https://${servers[at % 3]?.address}:8000`);
  }
  await until("the lines of shop/open", async () => {
    const lines = (await operator.run(STAND_INS + manual.block("audit"))).trim().split("\n");
    deepEqual(
      lines.map((line) => JSON.parse(line)).map(({ user, op, key }) => `${user} ${op} ${key}`),
      ["shop put shop/open", "root delete shop", "root delete r", "shop put shop/open"],
    );
    return true;
  });
  doesNotMatch(await operator.run("cat /mnt/*/var/log/synod/audit.log* | grep '\"ok\"'"), /"other"/);
  match(await operator.run("ls /mnt/*/var/log/synod"), /audit\.log\.1/);
}

async function backUpAndWatch({ operator }: Site): Promise<void> {
  await operator.run(STAND_INS + manual.block("alerts"));
  await awaitSeries(operator, "up == 1", "job", ["node", "synod-etcd", "synod-etcd", "synod-etcd"]);
  await awaitSeries(operator, "ALERTS", "alertname", ["SynodBackupMissed"]);
  await operator.run(manual.block("backups"));
  await awaitSeries(operator, "ALERTS", "alertname", []);
  match(await operator.run("systemctl list-timers synod-backup.timer"), /04:30:00 .* synod-backup\.service/);

  await operator.run(`cd ${BACKUPS}; for day in {01..13}; do cp -p "$(ls *.backup | tail -n 1)" synod-202001\${day}T030000Z.backup; done`);
  await operator.run("systemctl start synod-backup");
  const files = (await operator.run(`stat -c '%a %n' ${BACKUPS}/*.backup`)).trim().split("\n");
  equal(files.length, 14);
  match(files[0] ?? "", /synod-20200102T/);
  match(files[13] ?? "", /^600 /);
}

async function rehearse({ operator }: Site): Promise<void> {
  await operator.run("synod put shop/open no");
  operator.start(manual.block("drill"));
  equal(await operator.repeat(manual.block("look")), "shop/open\nyes\n");
  equal(await operator.run("synod get shop/open"), "shop/open\nno\n");
  await awaitHealthy(operator);
  await operator.run("kill -INT $(pgrep -f 'server --config drill[.]conf$')");
  await operator.stop();
  await operator.run("rm -r drill");
}

async function restore({ servers, operator }: Site): Promise<void> {
  const revision = async (): Promise<number> => JSON.parse(await operator.run("synod get shop/open -w json")).header.revision;
  const before = await revision();
  await Promise.all(servers.map((server) => server.run("systemctl stop synod")));
  await awaitSeries(operator, 'ALERTS{alertname="SynodNoQuorum"}', "job", ["synod-etcd"]);
  for (const server of servers) {
    await operator.run(`cp "$(ls ${BACKUPS}/*.backup | tail -n 1)" /mnt/${server.address}/srv/operator/monday`);
    await server.run(blockWith("recovery", "--config /etc/synod.conf"));
  }
  await awaitHealthy(operator);
  equal(await operator.run(`synod get shop/open ${AS_SHOP}`), "shop/open\nyes\n");
  match(await operator.refused(`synod put other 1 ${AS_SHOP}`), /permission denied/);
  equal((await revision()) > before, true);
  await operator.run("systemctl start synod-backup");
}

/** The restored cluster is like any other: a server restarts, and one without its disk joins again. */
async function loseDisk({ servers: [first, second], operator }: Site): Promise<void> {
  await second?.run("systemctl restart synod");
  await awaitHealthy(operator);
  await first?.run("systemctl stop synod; rm -r /var/lib/synod; systemctl start synod");
  await awaitHealthy(operator);
  equal(
    await operator.run("synod get shop/open --consistency s --secret-file synod-certs/secret --endpoints 10.0.0.1:8000"),
    "shop/open\nyes\n",
  );
}

/** Two mistakes end a server before any of its code runs, so the page on troubleshooting quotes what the log then has. */
async function failToStart({ servers: [server] }: Site): Promise<void> {
  const mistakes = {
    "`MemoryDenyWriteExecute=no`": "sed -i '/^User=/a MemoryDenyWriteExecute=yes' /etc/systemd/system/synod.service",
    "`libatomic1`": "rm -f $(ldconfig -p | grep -o '/.*/libatomic.so.1')",
  };
  const rows = readFileSync(join(ROOT, "docs/operate/troubleshooting.md"), "utf8").split("\n");
  for (const [remedy, mistake] of Object.entries(mistakes)) {
    const [, symptom = "no row"] = rows.find((row) => row.includes(remedy))?.split("`") ?? [];
    await server?.run(`${mistake}; systemctl daemon-reload; ! systemctl restart synod`);
    await server?.repeat(`journalctl -u synod | grep -F '${symptom}'`);
  }
}

const skip =
  missing("systemd-nspawn") || missing("promtool") || missing("prometheus-node-exporter") || missing("logrotate") || missing("jq");

await networkTest(import.meta.url, "from certificates to a restored cluster, under systemd", { timeout: DRILL_MS, skip }, async () => {
  await using machines = new Machines(4);
  const archive = await buildArchive(DOWNLOADS);
  const servers = await Promise.all([0, 1, 2].map((index) => machines.boot(index)));
  const site = { servers, operator: await machines.boot(3, servers), archive };
  try {
    for (const step of [startCluster, askWhoChanged, backUpAndWatch, rehearse, restore, loseDisk, failToStart]) {
      await step(site);
    }
  } catch (error) {
    for (const host of [...servers, site.operator]) {
      console.error(`--- ${host.address}\n${(await host.attempt("journalctl -n 25 -o cat -u 'synod*' -u prometheus")).output}`);
    }
    throw error;
  }
  manual.assertAllTaken();
});
