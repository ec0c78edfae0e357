// Only in a full run.
/** Who may take a snapshot, and run the archiver, from another host than the server's. Each host is a network namespace. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CutNetwork } from "../../support/cut-network.ts";
import { networkTest } from "../../support/own-network.ts";
import { ending, type RunResult, SECRET, SYNOD, startLogged, synod } from "../../support/processes.ts";
import { until, within } from "../../support/wait.ts";

/** The run below `unshare` has a temporary folder of its own. */
const fileOf = (name: string): string => join(tmpdir(), name);
const WITH_SECRET = `--secret-file ${fileOf("secret")}`;
const SAVE = `snapshot save ${fileOf("saved.db")}`;

/** Starts a server on a host of its own, with `flags` in which HOST is its address. The commands run on the test's host. */
async function remoteServer(flags: string) {
  const network = new CutNetwork(1);
  const host = network.addressOf(0);
  writeFileSync(fileOf("secret"), SECRET, { mode: 0o600 });
  const line = [SYNOD, "server", `--data-dir=${fileOf("data")}`, ...flags.replaceAll("HOST", host).split(" ")];
  const server = startLogged(network.commandOn(0, line), fileOf("server.log"));
  const argumentsOf = (words: string): string[] => [...words.split(" "), "--endpoints", `${host}:2379`];
  const run = (words: string): Promise<RunResult> => synod(argumentsOf(words));
  const succeeds = async (words: string): Promise<string> => {
    const { status, stdout, stderr } = await run(words);
    assert.equal(status, 0, stderr);
    return stdout;
  };
  const isRefused = async (words: string, reason: RegExp): Promise<void> => {
    const { status, stderr } = await run(words);
    assert.notEqual(status, 0);
    assert.match(stderr, reason);
    assert.doesNotMatch(stderr, /--user/);
  };
  /** Archives a leased key that is written after the base. */
  const archives = async (name: string, access: string): Promise<void> => {
    const command = argumentsOf(`archive run ${fileOf(name)} --every 100ms ${access}`.trim());
    const archiver = startLogged([SYNOD, ...command], fileOf(`${name}.log`));
    await until("a base", async () => (await synod(["archive", "list", fileOf(name)])).status === 0 || null);
    const lease = /[0-9a-f]{16}/.exec(await succeeds(`lease grant 600 ${WITH_SECRET}`))?.[0];
    await succeeds(`put ${name} archived --lease ${lease} ${WITH_SECRET}`);
    archiver.kill("SIGTERM");
    assert.equal((await within("the archiver's end", ending(archiver))).status, 0);
    assert.match((await synod(["archive", "changes", fileOf(name)])).stdout, new RegExp(name));
  };
  await until("the server", () => succeeds("put city Paris"));
  return { succeeds, isRefused, archives, kill: () => server.kill("SIGKILL") };
}

await networkTest(import.meta.url, "with Synod's flags the secret suffices for snapshots and the archiver", 120_000, async () => {
  const { succeeds, isRefused, archives, kill } = await remoteServer(
    "--my-addr=HOST:2379 --my-paxos=HOST:2380 --replica=HOST:2380 --open-to-all=true",
  );
  await isRefused(SAVE, /--secret-file/);
  await isRefused(`archive run ${fileOf("refused")}`, /--secret-file/);
  await succeeds(`${SAVE} ${WITH_SECRET}`);
  await archives("users-off", WITH_SECRET);
  await succeeds("user add root:password");
  await succeeds("auth enable");
  await archives("users-on", WITH_SECRET);
  kill();
});

await networkTest(import.meta.url, "with etcd's flags every client may take a snapshot while no user is defined", 120_000, async () => {
  const { succeeds, isRefused, archives, kill } = await remoteServer(
    "--name=one --listen-client-urls=http://HOST:2379 --advertise-client-urls=http://HOST:2379",
  );
  await succeeds(SAVE);
  await archives("no-users", "");
  await isRefused("move-leader 1", /admin_from/);
  await succeeds("user add app:password");
  await isRefused(SAVE, /password hashes.*--secret-file/s);
  await succeeds(`${SAVE} ${WITH_SECRET}`);
  await succeeds("user delete app");
  await succeeds(SAVE);
  kill();
});
