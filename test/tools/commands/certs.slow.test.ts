// Only in a full run.
/** The commands that `synod certs` prints, run as they stand but for their ports; and its files under etcd. */
import { equal, match } from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { credentials } from "@grpc/grpc-js";
import { LACKS_ETCDCTL } from "../../client/etcd/etcdctl.ts";
import { LACKS_ETCD } from "../../support/etcd.ts";
import { RawChannel } from "../../support/grpc-call.ts";
import { ending, freePorts, runProgram, SYNOD, spawnProgram, synod } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";

/** Other loopback addresses than 127.0.0.1 exist by themselves only on Linux. */
const LACKS_ADDRESSES = process.platform !== "linux" && "needs the addresses 127.0.0.2 and 127.0.0.3";

/** A folder in which `synod certs ARGS` has run, and a shell there. */
async function setUp(t: TestContext, ...args: readonly string[]) {
  const cwd = mkdtempSync(join(tmpdir(), "synod-certs-"));
  const children: ReturnType<typeof spawnProgram>[] = [];
  t.after(async () => {
    await Promise.all(children.map((child) => child.kill() && ending(child)));
    rmSync(cwd, { recursive: true });
  });
  const [port = 0, paxosPort = 0] = (await freePorts(4)).filter((_, index) => index % 2 === 0);
  const { stdout } = await synod(["certs", ...args], { cwd });
  const ported = stdout.replaceAll(":8000", `:${port}`).replaceAll(":9000", `:${paxosPort}`);
  const start = (line: string, env = {}): void => {
    // The printed commands keep their data at home.
    const child = spawnProgram("sh", ["-c", `exec env ${line} >>log 2>&1`], { cwd, env: { HOME: cwd, ...env } });
    children.push(child);
  };
  const run = async (line: string): Promise<string> => {
    const { stdout, stderr } = await runProgram("sh", ["-c", line], { cwd });
    return stdout + stderr;
  };
  const succeeds = (line: string): Promise<unknown> =>
    until(line, async () => (await run(line)) === "OK\n" || null).catch((cause) => {
      throw new Error(readFileSync(join(cwd, "log"), "utf8"), { cause });
    });
  return { cwd, port, paxosPort, start, run, succeeds, commands: ported.replaceAll("\\\n", "").match(/^ {2}\S.*/gm) ?? [] };
}

const as = (user: string): string => `--cacert synod-certs/ca.crt --cert synod-certs/user-${user}.crt --key synod-certs/user-${user}.key`;

test("two commands start a cluster on this machine that only its users can use", async (t) => {
  const { port, paxosPort, start, run, succeeds, commands } = await setUp(t, "--user", "alice");
  const [up, asRoot = "", asAlice = ""] = commands;
  start(`${up} 2 --port ${port} --paxos-port ${paxosPort}`);
  await succeeds(asRoot.replace("get city", "put city Paris"));
  match(await run(asAlice), /permission denied/);
  for (const words of ["user add alice --no-password", "role add r", "role grant-permission r read city", "user grant-role alice r"]) {
    await run(asRoot.replace("get city", words));
  }
  equal(await run(asAlice), "city\nParis\n");
  equal(await run(`${asAlice.replace("get city", "put city Rome")} --user "root:$(cat synod-certs/root-password)"`), "OK\n");
  // Elsewhere, since commands in the folder of `synod up` find its secret.
  match(await run(`cd synod-certs; ${SYNOD} get city --endpoints localhost:${port} --cacert ca.crt`), /no certificate/);
});

test("servers without a common secret form a cluster, and no user passes as one of them", { skip: LACKS_ADDRESSES }, async (t) => {
  const { cwd, port, paxosPort, start, run, succeeds, commands } = await setUp(t, "--server", "127.0.0.2", "--server", "127.0.0.3");
  for (const [index, command] of commands.slice(0, 2).entries()) {
    start(command.replace("--secret-file synod-certs/secret", ""), { SYNOD_SECRET: `${index}`.repeat(64) });
  }
  await succeeds(commands[3]?.replace("get city", "put city Paris") ?? "");
  if (!LACKS_ETCDCTL) {
    equal(await run(`etcdctl get city --endpoints https://127.0.0.3:${port} ${as("root")}`), "city\nParis\n");
  }
  const [ca, cert, key] = ["ca.crt", "user-root.crt", "user-root.key"].map((name) => readFileSync(join(cwd, "synod-certs", name)));
  const stranger = new RawChannel(`127.0.0.2:${paxosPort}`, credentials.createSsl(ca, key, cert), "localhost");
  t.after(() => stranger.close());
  equal((await stranger.call("/keyvaluestore.MultiPaxos/GetValue", new Uint8Array())).code, "UNAUTHENTICATED");
});

test("etcd takes the files, for clients and for peers", { skip: LACKS_ETCD || LACKS_ETCDCTL || LACKS_ADDRESSES }, async (t) => {
  const hosts = ["127.0.0.2", "127.0.0.3"];
  const { port, paxosPort, start, succeeds } = await setUp(t, ...hosts.flatMap((host) => ["--server", host]));
  const cluster = hosts.map((host) => `${host}=https://${host}:${paxosPort}`).join();
  for (const host of hosts) {
    const [client, peer, own] = [`https://${host}:${port}`, `https://${host}:${paxosPort}`, `synod-certs/server-${host}`];
    const words = [
      `etcd --name ${host} --initial-cluster ${cluster} --listen-client-urls ${client} --advertise-client-urls ${client}`,
      `--listen-peer-urls ${peer} --initial-advertise-peer-urls ${peer}`,
      `--cert-file ${own}.crt --key-file ${own}.key --client-cert-auth --trusted-ca-file synod-certs/client-ca.crt`,
      `--peer-cert-file ${own}.crt --peer-key-file ${own}.key --peer-client-cert-auth --peer-trusted-ca-file synod-certs/ca.crt`,
    ];
    start(words.join(" "));
  }
  await succeeds(`etcdctl put city Paris --endpoints https://${hosts[0]}:${port} ${as("root")}`);
});
