/** The life of a cluster under the chart, with TLS, client certificates and users. Each step does what docs/DEPLOYING.md says. */
import assert from "node:assert/strict";
import { chmodSync, copyFileSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Client, connect } from "../../packages/client/src/index.js";
import { runProgram, SYNOD } from "../support/processes.js";
import { pause, until } from "../support/wait.js";
import type { Containers } from "./containers.js";
import { Release } from "./release.js";
import { CHART, output, step } from "./tools.js";

const FOUNDERS = [0, 1, 2];
const UNKNOWN_IDS = ["runAsUser", "runAsGroup", "fsGroup"].map((name) => `podSecurityContext.${name}=12345`);
const VALUES = ["image=synod", "tls.secretName=tls", "tls.clientCertificates=true", "backup.schedule=@hourly", "backup.keep=2"];

/** Makes the Secret `tls`, and returns what a client needs. */
async function makeCertificates({ folder, network }: Containers) {
  await output([SYNOD, "certs", "--server", ["db", ...FOUNDERS.map((host) => network.addressOf(host))].join(",")], { cwd: folder });
  const path = (name: string): string => join(folder, "synod-certs", name);
  const keys = { "tls.crt": "server-db.crt", "tls.key": "server-db.key", "ca.crt": "client-ca.crt" };
  const files = Object.entries(keys).map(([key, name]) => `--from-file=${key}=${path(name)}`);
  await output(["kubectl", "create", "secret", "generic", "tls", ...files]);
  return { ca: readFileSync(path("ca.crt")), cert: readFileSync(path("user-root.crt")), key: readFileSync(path("user-root.key")) };
}

/** Writes one key after another during `work`. No write may fail, and all must be there afterwards. */
async function underWrites(db: Client, prefix: string, work: () => Promise<void>): Promise<string> {
  let [written, longestMs, isOver] = [0, 0, false];
  const write = async (): Promise<void> => {
    while (!isOver) {
      const begun = performance.now();
      await db.put(`${prefix}/${written++}`, "x");
      longestMs = Math.max(longestMs, performance.now() - begun);
      await pause(5);
    }
  };
  await Promise.all([write(), work().finally(() => (isOver = true))]);
  assert.equal(await db.count({ prefix: `${prefix}/` }), written);
  return `${written} writes, none failed or lost, the slowest ${longestMs.toFixed(0)} ms`;
}

/** Waits until `synod status` finds the cluster healthy, with this many voters. */
async function awaitVoters(release: Release, count: number): Promise<void> {
  await until(`${count} voters`, async () => {
    const status = await release.exec(0, "synod", "status");
    assert.match(status, new RegExp(`voters( \\d+){${count}} \\(quorum majority\\)`));
    return true;
  });
}

export async function chartSteps(containers: Containers): Promise<void> {
  const release = new Release("synod", containers);
  const tls = await makeCertificates(containers);
  await step("the API server judges the chart", async () => {
    await output(["kubectl", "label", "namespace", "default", "pod-security.kubernetes.io/warn=restricted"]);
    const input = await output(["helm", "template", CHART, ...VALUES.map((value) => `--set=${value}`)]);
    const apply = ["apply", "--dry-run=server", "--validate=strict", "--warnings-as-errors", "-f", "-"];
    const accepted = await output(["kubectl", ...apply], { input });
    assert.notEqual((await runProgram("kubectl", apply, { input: input.replace("drop: [ALL]", "drop: []") })).status, 0);
    return `${accepted.trim().split("\n").length} objects, under the Pod Security Standard "restricted"`;
  });
  await release.set(...VALUES, ...UNKNOWN_IDS);
  const { data: secret } = await release.read("secret");
  const endpoints = FOUNDERS.map((host) => `${containers.network.addressOf(host)}:2379`);
  const db = connect(endpoints, { tls, login: { user: "root", password: atob(secret["root-password"]) }, timeoutMs: 30_000 });
  await step("form", async () => {
    await release.start(...FOUNDERS);
    await awaitVoters(release, 3);
    assert.match(await release.exec(0, "synod", "auth", "status", "--secret-file=/etc/synod/secret/secret"), /true/);
    return "three voters, with users on";
  });
  await step("upgrade, and restart in turn", () =>
    underWrites(db, "upgrade", async () => {
      await release.set("settings.history_max_bytes=100000000");
      assert.deepEqual((await release.read("secret")).data, secret);
      for (const ordinal of FOUNDERS.toReversed()) {
        await release.stop(ordinal);
        await release.start(ordinal);
      }
    }),
  );
  await step("pod 0 loses its volume", () =>
    underWrites(db, "volume", async () => {
      await release.loseVolume(0);
      await release.start(0);
      await awaitVoters(release, 3);
    }),
  );
  await step("grow to five", () => underWrites(db, "grow", () => grow(release)));
  await step("shrink to three", () => underWrites(db, "shrink", () => shrink(release, containers)));
  await step("back up three times", () => backUp(release));
  await step("restore the newest", async () => {
    const keys = await db.count();
    await db.put("after the backup", "x");
    await restore(release);
    assert.deepEqual([await db.get("after the backup"), await db.count()], [undefined, keys]);
    return `${keys} keys, and the password of root still holds`;
  });
  await db.close();
  await containers.endAll();
  await step("another release grows from one to three", () => growFromOne(new Release("synod-small", containers)));
}

async function restore(release: Release): Promise<void> {
  const folder = release.claim("synod-backups");
  for (const ordinal of FOUNDERS) {
    const copy = join(release.claim(`data-synod-${ordinal}`), "backup");
    copyFileSync(join(folder, readdirSync(folder).sort().at(-1) ?? ""), copy);
    chmodSync(copy, 0o644); // kubectl cp gives it to the pod's user
    const flags = ["--data-dir=restored", "--bump-revision=1000000000", "--mark-compacted"];
    await release.exec(ordinal, "etcdutl", "snapshot", "restore", "backup", ...flags);
  }
  await release.set("replicas=0");
  await Promise.all(FOUNDERS.map((ordinal) => release.stop(ordinal)));
  await release.set("replicas=3", "settings.data_dir=/var/lib/synod/restored");
  await release.start(...FOUNDERS);
  await awaitVoters(release, 3);
}

async function growFromOne(release: Release): Promise<string> {
  await release.set("image=synod", "replicas=1", "users=false");
  await release.start(0);
  await release.exec(0, "etcdctl", "put", "city", "Paris");
  await release.set("replicas=3");
  const promote = async (): Promise<void> => {
    for (const name of ["synod-small-1", "synod-small-2"]) {
      await until(`${name} to be promoted`, () => release.exec(0, "synod", "member", "promote", name));
    }
  };
  await Promise.all([release.start(1, 2), promote()]);
  await release.stop(0);
  await release.start(0);
  await awaitVoters(release, 3);
  assert.match(await release.exec(2, "etcdctl", "get", "city"), /Paris/);
  return "without users or TLS";
}

async function grow(release: Release): Promise<void> {
  const { template } = (await release.read("statefulset")).spec;
  await release.set("replicas=5");
  assert.deepEqual((await release.read("statefulset")).spec.template, template, "no pod restarts");
  await release.start(3, 4);
  await awaitVoters(release, 5);
}

async function shrink(release: Release, containers: Containers): Promise<void> {
  for (const name of ["synod-4", "synod-3"]) {
    await release.exec(0, "synod", "member", "remove", name);
    assert.equal((await containers.end(name)).status, 78);
  }
  await release.set("replicas=3");
  await awaitVoters(release, 3);
}

async function backUp(release: Release): Promise<string> {
  const folder = release.claim("synod-backups");
  const made: string[] = [];
  for (let run = 0; run < 3; run++) {
    made.push(/synod-\w+\.backup/.exec(await release.runBackupJob())?.[0] ?? "");
    if (run === 0) {
      writeFileSync(join(folder, `${made[0]}.tmp`), "of a job that was killed");
    }
    await pause(1000); // the names count seconds
  }
  assert.deepEqual(readdirSync(folder).sort(), made.slice(1));
  await output([SYNOD, "backup", "--verify", join(folder, made[2] ?? "")]);
  return "the newest two are kept";
}
