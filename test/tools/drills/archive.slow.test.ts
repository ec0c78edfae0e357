// Only in a full run.
/**
 * docs/operate/continuous-backup.md from its own text, from top to bottom: with default settings, on machines of their own, with Garage as
 * S3 and a key of the real age. Only keys and the time `10m ago` are filled in. The history is made to have the revisions that the page
 * names.
 */
import { deepEqual, equal, match, notEqual, ok } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { appendFileSync, readFileSync } from "node:fs";
import { connect } from "../../../src/client/index.ts";
import { DEPLOY } from "../../release/deploy/tools.ts";
import { Garage, LACKS_GARAGE } from "../../support/garage.ts";
import { networkTest } from "../../support/own-network.ts";
import type { Running } from "../../support/running.ts";
import { eachOf, Hopeless, PATIENCE_MS, pause, until } from "../../support/wait.ts";
import { filled, Manual } from "./pages.ts";
import { ADA_LOGIN, type Contents, copy, ROOT_LOGIN, SECRET_FILE, Site } from "./site.ts";
import { Unit } from "./unit.ts";

const LACKS_AGE = spawnSync("age-keygen", ["--version"]).status !== 0 && "age-keygen is not installed (Debian: age)";
const DRILL_MS = 600_000;
const ARCHIVE_URL = "s3://backups/prod";
const GOOD_REVISION = 4711;
const APP_KEYS = 120;

class Drill {
  readonly manual = new Manual("archive");
  private readonly site: Site;
  /** The page's dots, and what stands in for them. */
  private readonly keys: Readonly<Record<string, string>>;

  constructor(site: Site, { env }: Garage) {
    const { AWS_ENDPOINT_URL, AWS_REGION, AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY } = env;
    this.site = site;
    this.keys = {
      "AWS_ACCESS_KEY_ID=...": `AWS_ACCESS_KEY_ID=${AWS_ACCESS_KEY_ID}`,
      "AWS_SECRET_ACCESS_KEY=...": `AWS_SECRET_ACCESS_KEY=${AWS_SECRET_ACCESS_KEY}`,
      "age1...": "$(age-keygen -y key.txt)",
    };
    Object.assign(site.operator.env, { AWS_ENDPOINT_URL, AWS_REGION, AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY });
    Object.assign(site.hosts[0].env, { AWS_ENDPOINT_URL, AWS_REGION });
  }

  async run(): Promise<void> {
    const { site, manual } = this;
    const record = filled(manual.block("record"), this.keys);
    const archiver = site.operator.start(record);
    await this.awaitArchived(archiver);
    await site.announce("after the base");
    await this.writeUpToGood();
    await this.awaitArchived(archiver);
    const [good, goodMs] = [await site.contents(), Date.now()];
    await this.withClient((db) => db.deleteRange({ prefix: "app/" }));
    await this.awaitArchived(archiver);

    match(await site.operator.run(manual.block("check")), /newest revision is 4712\b.*: whole\..*Contents were opened/s);
    const shown = await site.operator.confirm(manual.block("undo"), site.hasUsers ? { ETCDCTL_USER: ADA_LOGIN } : {});
    match(shown, /\b4712\b.*Reverted (\d+) of \1 keys\./s);
    deepEqual(valuesOf(await site.contents()), valuesOf(good));
    equal(await archiver.status("SIGTERM"), 0, archiver.output);

    await this.restore(filled(manual.block("restore"), { "10m ago": new Date(goodMs).toISOString() }), good);
    await this.takeOver(record.replace(/^age-keygen.*\n/, ""));
    await this.serve();
    await this.restore(filled(manual.block("restore"), { " --at '10m ago'": "" }), await site.contents());
  }

  private async withClient<T>(work: (db: ReturnType<typeof connect>) => Promise<T>): Promise<T> {
    const [user = "", password = ""] = ROOT_LOGIN.split(":");
    const db = connect([this.site.servers()[0].endpoint], {
      timeoutMs: PATIENCE_MS,
      ...(this.site.hasUsers && { login: { user, password } }),
    });
    return await work(db).finally(() => db.close());
  }

  private writeUpToGood(): Promise<void> {
    return this.withClient(async (db) => {
      const writes = Array.from({ length: GOOD_REVISION - (await db.revision()) }, (_, at) => at);
      await eachOf(writes, 50, async (at) => void (await db.put(`app/${at % APP_KEYS}`, `value ${at}`)));
    });
  }

  private async awaitArchived(archiver: Running): Promise<void> {
    const revision = await this.withClient((db) => db.revision());
    await until(`revision ${revision} in the archive`, async () => {
      if (archiver.child.exitCode !== null) {
        throw new Hopeless(`the archiver has ended:\n${archiver.output}`);
      }
      await pause(1000); // each look costs a process
      return JSON.parse(await this.site.operator.run(`synod archive list ${ARCHIVE_URL} -w json`)).revision === revision || null;
    });
  }

  /** Loses the cluster, and starts another as docs/operate/backup.md says. */
  private async restore(block: string, wanted: Contents): Promise<void> {
    const { site } = this;
    const members = site.hosts.map(({ address }) => `${address}:9000`).join();
    await site.stopServers("SIGKILL");
    await Promise.all([...site.hosts, site.operator].map((host) => host.run("rm -rf synod-data state.db")));
    await site.operator.run(block);
    for (const host of site.hosts) {
      copy(site.operator, "state.db", host);
      await host.run(`synod restore state.db --to synod-data --address ${host.address}:9000 --replica ${members}`);
      host.start(site.serverCommand(host));
    }
    await site.judge(site.servers(), wanted);
  }

  private async takeOver(record: string): Promise<void> {
    const { status, stderr } = await this.site.operator.attempt(record);
    notEqual(status, 0);
    const [flag] = /--new-cluster \w+/.exec(stderr) ?? [];
    ok(flag !== undefined, stderr);
    const archiver = this.site.operator.start(`${record} ${flag}`);
    await this.awaitArchived(archiver);
    equal(await archiver.status("SIGTERM"), 0, archiver.output);
  }

  private async serve(): Promise<void> {
    const [host] = this.site.hosts;
    await host.run("mkdir /etc/synod");
    copy(host, SECRET_FILE, host, "etc/synod/secret");
    copy(this.site.operator, "key.txt", host);
    const block = filled(this.manual.block("systemd"), { ...this.keys, "/usr/local/share/synod/deploy": '"$DEPLOY"' });
    const asked = await host.run(`systemctl() { echo "$@"; }\n${block}`, { DEPLOY });
    equal(asked, "enable --now synod-archive synod-archive-verify.timer\n");
    await host.run("test -f /etc/systemd/system/synod-archive-verify.timer");
    const archiver = new Unit(host, "synod-archive").start();
    await this.site.announce("under systemd");
    await this.awaitArchived(archiver);
    match(await this.site.operator.run(`curl -sS http://${host.address}:9479/metrics`), /^synod_archive_lag_seconds /m);
    equal(await archiver.status("SIGTERM"), 0, archiver.output);
    await this.verifyByTimer();
  }

  private async verifyByTimer(): Promise<void> {
    const [host] = this.site.hosts;
    const verifyWith = async (line: string) => {
      appendFileSync(host.path("etc/synod-archive.env"), `${line}\n`);
      const { stdout } = await new Unit(host, "synod-archive-verify").runOnce();
      const text = readFileSync(host.path("var/lib/synod-archive-verify/synod-archive-verify.prom"), "utf8");
      const metrics = /^synod_archive_verify_failed (\d)\nsynod_archive_verify_success_timestamp_seconds (\d+)\n$/.exec(text);
      return { stdout, result: metrics?.slice(1).map(Number) ?? [] };
    };
    deepEqual((await verifyWith(`ARCHIVE_URL=${ARCHIVE_URL}-mistyped`)).result, [1, 0]);
    match((await verifyWith(`ARCHIVE_URL=${ARCHIVE_URL}`)).stdout, /: whole\..*only checksums/s);
    const { stdout, result } = await verifyWith(filled(this.manual.inline("VERIFY_FLAGS=--identity FILE"), { FILE: host.path("key.txt") }));
    const [failed, succeededAt = 0] = result;
    match(stdout, /: whole\..*Contents were opened/s);
    deepEqual([failed, Math.abs(Date.now() - 1000 * succeededAt) < PATIENCE_MS], [0, true]);
    deepEqual((await verifyWith("VERIFY_FLAGS=--identity none")).result, [1, succeededAt]);
  }
}

/** A revert gives keys new revisions. */
function valuesOf({ kvs, rest }: Contents): object {
  return { values: kvs.map(({ key, value }) => [key, value]), rest };
}

for (const hasUsers of [false, true]) {
  const drill = async (): Promise<void> => {
    const site = new Site(hasUsers);
    const garage = await Garage.start({ host: "10.0.0.254", bucket: "backups" });
    const steps = new Drill(site, garage);
    await site.drill(() => site.found().then(() => steps.run())).finally(() => garage.stop());
    steps.manual.assertAllTaken();
  };
  await networkTest(
    import.meta.url,
    `continuous backup, ${hasUsers ? "with" : "without"} users`,
    { timeout: DRILL_MS, skip: LACKS_GARAGE || LACKS_AGE },
    drill,
  );
}
