// Only in a full run.
/**
 * The pages on backups and recovery, from their text: with default settings, on machines of their own. Only the names of files and members
 * are filled in. Each kind of copy is restored, and each kind of restore is used.
 */
import { doesNotMatch, match } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import type { Host } from "../../support/host.ts";
import { networkTest } from "../../support/own-network.ts";
import { until } from "../../support/wait.ts";
import { filled, Manual, transcriptOf } from "./pages.ts";
import { loseFirstSite } from "./second-site.ts";
import { type Contents, copy, ROOT_LOGIN, Site } from "./site.ts";

const LACKS_ETCDCTL = spawnSync("etcdctl", ["version"]).status !== 0 && "etcdctl is not installed (Debian: etcd-client)";
const DRILL_MS = 600_000;
const NAMES = ["a", "b", "c"];

const manual = new Manual("recovery");

function assertShows(output: string, patterns: readonly RegExp[]): void {
  for (const pattern of patterns) {
    match(output, pattern);
  }
}

/** Leaves `monday`, `monday.gz` and `monday.db` on the operator's machine. */
async function backUp({ operator }: Site): Promise<void> {
  const { command, patterns } = transcriptOf(filled(manual.block("save"), { "/srv": operator.folder }));
  assertShows(await operator.run(command), patterns);
  await operator.run(manual.block("pipe"));
  await operator.run(filled(manual.inline("synod snapshot save FILE --secret-file ~/.synod_secret"), { FILE: "monday.db" }));
  await operator.run(filled(manual.inline("synod snapshot status FILE"), { FILE: "monday.db" }));
}

/** The second machine loses its disk, and the third is gone for good. So one directory is left, where the page's five servers leave two. */
async function recover(site: Site): Promise<void> {
  const [first, second, lost] = site.hosts;
  await site.announce("after the backups");
  const wanted = await site.contents();
  await site.stopServers("SIGKILL");
  copy(first, "synod-data", first, "d0");
  const { command, patterns } = transcriptOf(filled(manual.block("recover"), { "d0 d1": "d0", "/srv": first.folder }));
  assertShows(await first.confirm(command), patterns);
  first.start(filled(site.serverCommand(first), { "--data-dir ~/synod-data": "--data-dir new" }));
  await site.judge(site.servers().slice(0, 1), wanted);
  await second.run("rm -r synod-data");
  second.start(site.serverCommand(second));
  await site.judge(site.servers().slice(1, 2), wanted);

  await site.operator.run(filled(manual.inline("synod member remove 5"), { 5: `${lost.address}:9000` }));
  const status = `synod status --endpoints ${first.address}:8000,${second.address}:8000`;
  doesNotMatch(await until("a healthy cluster", () => site.operator.run(status)), new RegExp(`${lost.address}:9000`));
  await site.stopServers("SIGTERM");
}

async function restoreOnOneServer(site: Site, file: string, wanted: Contents): Promise<void> {
  const { operator } = site;
  // The operator's machine stands in for all three, since their own servers still run.
  const onOneMachine = (line: string): string =>
    line
      .replace("restored", `r${/10\.0\.0\.(\d)/.exec(line)?.[1]}`)
      .replace(/10\.0\.0\.(\d):([89])000/g, (_, machine, port) => `127.0.0.1:${port}01${machine}`);
  const [restore = "", ...starts] = filled(manual.block("oneServer"), { monday: file }).split("\n").map(onOneMachine);
  await operator.run(`rm -rf r1 r2 r3\n${restore}`);
  const servers = starts.map((line) => {
    operator.start(line);
    return { from: operator, endpoint: /--my-addr (\S+)/.exec(line)?.[1] ?? "" };
  });
  await site.judge(servers, wanted);
  await operator.stop("SIGKILL");
}

/** The page's example is of servers that are started with etcd's flags. */
function etcdCommand(host: Host, name: string, restore: string): string {
  const [peer, client] = [`http://${host.address}:2380`, `http://${host.address}:2379`];
  return `synod server --name ${name} --data-dir /var/lib/synod ${/--initial-cluster \S+/.exec(restore)?.[0]} \
    --listen-peer-urls ${peer} --initial-advertise-peer-urls ${peer} \
    --listen-client-urls ${client},http://127.0.0.1:2379 --advertise-client-urls ${client}`;
}

/** Gives the command of the first server. */
async function restoreOnEveryMember(site: Site, file: string, wanted: Contents): Promise<string> {
  await site.stopServers("SIGTERM");
  const starts: string[] = [];
  for (const [index, host] of site.hosts.entries()) {
    const name = NAMES[index] ?? "";
    const { command, patterns } = transcriptOf(manual.block("everyMember"));
    const own = filled(command, { "--name a": `--name ${name}`, "-urls http://10.0.0.1": `-urls http://${host.address}` });
    copy(site.operator, file, host, "monday");
    assertShows((await host.run(`rm -rf /var/lib/synod\n${own}`)).replaceAll(host.folder, ""), patterns);
    starts.push(etcdCommand(host, name, command));
    host.start(etcdCommand(host, name, command));
  }
  await site.judge(site.servers(2379), wanted);
  return starts[0] ?? "";
}

async function drill(site: Site): Promise<void> {
  const [first] = site.hosts;
  await site.found();
  const wanted = await site.contents();
  await backUp(site);
  await recover(site);
  await restoreOnOneServer(site, "monday.gz", wanted);
  await restoreOnOneServer(site, "monday.db", wanted);
  await restoreOnEveryMember(site, "monday", wanted);

  const etcdctl = { ETCDCTL_ENDPOINTS: `${first.address}:2379`, ...(site.hasUsers && { ETCDCTL_USER: ROOT_LOGIN }) };
  await site.operator.run(filled(manual.inline("etcdctl snapshot save FILE"), { FILE: "tuesday.db" }), etcdctl);
  const start = await restoreOnEveryMember(site, "tuesday.db", wanted);

  await site.stopServers("SIGKILL");
  first.start(`${start} ${manual.inline("--force-new-cluster")}`);
  await site.judge(site.servers(2379).slice(0, 1), wanted);

  await site.stopServers("SIGKILL");
  await Promise.all(site.hosts.map((host) => host.run("rm -r synod-data")));
  await site.found();
  await loseFirstSite(site, manual);
  manual.assertAllTaken();
}

for (const hasUsers of [false, true]) {
  await networkTest(
    import.meta.url,
    `backup and recovery, ${hasUsers ? "with" : "without"} users`,
    { timeout: DRILL_MS, skip: LACKS_ETCDCTL },
    () => {
      const site = new Site(hasUsers);
      return site.drill(() => drill(site));
    },
  );
}
