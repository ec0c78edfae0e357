/** Runs the commands of docs/MIGRATING.md, as they stand there, on a real etcd and a real Synod. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { after, test } from "node:test";
import { connect } from "../../packages/client/src/index.js";
import { Running } from "../ctl/user.js";
import { LACKS_ETCDCTL } from "../etcd/etcdctl.js";
import { etcdFlags, LACKS_ETCD } from "../support/etcd.js";
import { freePorts, ROOT, runProgram, spawnProgram } from "../support/processes.js";
import { withBoth } from "../support/stores.js";
import { PATIENCE_MS, until } from "../support/wait.js";

const PAGE = readFileSync(join(ROOT, "docs", "MIGRATING.md"), "utf8");
const skip = LACKS_ETCD || LACKS_ETCDCTL;
/** One more than fits in a transaction. */
const MANY_KEYS = 129;

const cwd = mkdtempSync(join(tmpdir(), "synod-test-"));
after(() => rmSync(cwd, { recursive: true, force: true }));

/** The first code block below the heading that begins with `heading`. */
function commandsOf(heading: string): string {
  const commands = PAGE.split(`# ${heading}`)[1]?.match(/```sh\n(.*?)\n```/s)?.[1];
  assert.ok(commands !== undefined, `the page has commands under "${heading}"`);
  return commands;
}

/** An operator's shell with these variables. */
function shellWith(variables: Readonly<Record<string, string>>) {
  const PATH = join(ROOT, "bin") + delimiter + process.env["PATH"];
  const options = { cwd, env: { PATH, ETCDCTL_COMMAND_TIMEOUT: "30s", ETCDCTL_DIAL_TIMEOUT: "30s", ...variables } };
  return {
    /** Runs commands to their end, checks their exit status, and returns their output. */
    async run(commands: string, expected: "succeeds" | "fails" = "succeeds"): Promise<string> {
      const { status, stdout, stderr } = await runProgram("sh", ["-ec", commands], options);
      assert.equal(status === 0 ? "succeeds" : "fails", expected, `${commands}\n${stdout}${stderr}`);
      return stdout + stderr;
    },
    /** Starts a command that keeps running. It replaces the shell, so that signals reach it. */
    start: (command: string) => new Running(spawnProgram("sh", ["-ec", `exec ${command}`], options)),
  };
}

test("the runbook moves keys, history, leases and users to Synod, and back", { skip }, async () => {
  const [clientAddress = "", peerAddress = ""] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const FLAGS = etcdFlags({ index: 0, dataDir: "data", clientAddress, peerAddress, advertised: [peerAddress] }, ["--bcrypt-cost=4"]).join(
    " ",
  );
  const member = { NAME: "member0", DATA_DIR: "data", PEER_URL: `http://${peerAddress}`, CLUSTER: `member0=http://${peerAddress}` };
  const open = shellWith({ FLAGS, ETCDCTL_ENDPOINTS: clientAddress, ...member });
  const { run, start } = shellWith({ FLAGS, ETCDCTL_ENDPOINTS: clientAddress, ETCDCTL_USER: "root:secret", ...member });
  const verify = async (): Promise<void> => {
    await until("an answer", () => run("etcdctl get city"));
    assert.match(await run(commandsOf("4.")), /^Identical: 3 keys and 1 lease /m);
    assert.equal(await run("etcdctl get city --rev=2"), "city\nRome\n");
    assert.match(await run("etcdctl lease timetolive --keys $(etcdctl lease list | tail -n 1)"), /TTL\(600s\).*\[lock\]/);
    assert.match(await open.run("etcdctl get city", "fails"), /user name is empty/);
  };

  using first = start("etcd $FLAGS");
  await until("etcd", () => open.run("etcdctl get city"));
  await open.run(String.raw`etcdctl put city Rome; etcdctl put city Paris; printf '\377\000' | etcdctl put binary
    etcdctl put lock held --lease $(etcdctl lease grant 600 | cut -d ' ' -f 2)
    etcdctl user add root:secret; etcdctl auth enable`);
  await run(commandsOf("1."));
  await run(commandsOf("2."));
  await first.status("SIGTERM");
  assert.match(await run("synod server $FLAGS", "fails"), /holds the data of etcd.*synod snapshot restore/s);
  await run(commandsOf("3."));
  const listing = await run("ls -R data data.etcd");
  await run(commandsOf("3."), "fails");
  assert.equal(await run("ls -R data data.etcd"), listing);
  using synod = start("synod server $FLAGS");
  await verify();

  await run("etcdctl put city Oslo");
  await run(commandsOf("2."));
  await synod.status("SIGTERM");
  await run(`command -v etcdutl || etcdutl() { etcdctl "$@"; }\n${commandsOf("5.")}`);
  using second = start("etcd $FLAGS");
  await verify();
  assert.equal(await run("etcdctl get city"), "city\nOslo\n");
  await run("sed -i s/city/citz/ before");
  assert.match(await run(commandsOf("4."), "fails"), /^key city: only here\nkey citz: only in before\nNOT identical/m);
  await second.status("SIGKILL");
});

test("the mirror copies keys without their leases, and large revisions", { skip }, () =>
  withBoth(async ([NEW, OLD]) => {
    const { run, start } = shellWith({ OLD, NEW });
    await using from = connect([OLD], { timeoutMs: PATIENCE_MS });
    await using to = connect([NEW], { timeoutMs: PATIENCE_MS });
    const arrival = (key: string) => until(`the copy of ${key}`, async () => (await to.entry(key)) ?? null);
    await run("etcdctl --endpoints=$OLD put lock held --lease $(etcdctl --endpoints=$OLD lease grant 600 | cut -d ' ' -f 2)");
    using mirror = start(commandsOf("Copy keys"));
    await arrival("lock");
    assert.match(await run("etcdctl --endpoints=$NEW get lock -w fields"), /"Lease" : 0\n/);
    await Promise.all(Array.from({ length: MANY_KEYS }, (_, at) => from.put(`many/${at}`, "1")));
    await from.deleteRange({ prefix: "many/" });
    await from.put("last", "1");
    await arrival("last");
    assert.equal(await to.count({ prefix: "many/" }), 0);
    assert.match(await run("synod compare $NEW --endpoints=$OLD --values-only"), /^Identical/);
    await mirror.status("SIGTERM");
  }),
);
