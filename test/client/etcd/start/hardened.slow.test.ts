/** A server in a unit that was hardened for etcd. No systemd runs here, so harden.py applies its directives to the real process. */
import { match } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../../../src/base/testing/run-settings.ts";
import { etcdWithAllChecks } from "../../../support/etcd.ts";
import { ROOT } from "../../../support/processes.ts";
import { Desk } from "../../../tools/advice/desk.ts";

const HARDEN = join(ROOT, "test/client/etcd/start/harden.py");
const skip = spawnSync("python3", [HARDEN, "RestrictAddressFamilies", "true"]).status !== 0 && "python3 or libseccomp is not installed";
const ETCD = etcdWithAllChecks()?.program;

const under = (directive: string, command: string): string => `python3 ${HARDEN} ${directive} ${command}`;
const flags = (n: number): string =>
  `--data-dir data --listen-client-urls http://$C${n} --advertise-client-urls http://$C${n} --listen-peer-urls http://$P${n}`;

test("under MemoryDenyWriteExecute, Node ends as the manual says", { skip }, async () => {
  await using desk = await Desk.create();
  const { stdout } = await desk.attempt(`ulimit -c 0; exec ${under("MemoryDenyWriteExecute", `synod server ${flags(1)}`)}`);
  match(stdout, /Check failed: 12 == /);
});

test("without Unix sockets a server serves, keeps others out, and starts again after a kill", { skip }, async () => {
  await using desk = await Desk.create();
  const server = under("RestrictAddressFamilies", `synod server ${flags(1)}`);
  await desk.serve(server);
  await desk.shows("etcdctl put a 1", /^OK/);
  const recover = "synod recover --from data --to saved --address $P2 --yes";
  for (const command of [recover, under("RestrictAddressFamilies", recover)]) {
    match(await desk.fails(command), /is in use by another process/);
  }
  await desk.stopAll();
  await desk.serve(server);
  await desk.shows("etcdctl get a", /^a\n1\n$/);
});

test("etcd serves under both directives", { skip: ONLY_IN_FULL || skip || (ETCD === undefined && "etcd is not installed") }, async () => {
  await using desk = await Desk.create();
  const program = spawnSync("sh", ["-c", `command -v ${ETCD}`], { encoding: "utf8" }).stdout.trim();
  await desk.serve(under("MemoryDenyWriteExecute", under("RestrictAddressFamilies", `${program} ${flags(1)}`)));
  await desk.shows("etcdctl put a 1", /^OK/);
});
