// Only in a full run.
/** `synodctl queue` on Synod and on a real etcd. The jobs are added and failed by the library. */
import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { connect, type Queue } from "../../../src/client/index.ts";
import { settles, worker } from "../../client/library/api/workers.ts";
import { runProgram, SYNODCTL, spawnProgram } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import { CHEAP_LOGINS, testOnBoth } from "../../support/stores.ts";
import { PATIENCE_MS } from "../../support/wait.ts";

/** Text that would clear a terminal, forge a line, and end a label. */
const ODD = 'odd\u001b[2J\n"\\é';
const SHOWN = String.raw`odd\x1b[2J\n"\é`;
const ZEROS = { waiting: 0, due: 0, running: 0, failed: 0, workers: 0, oldestDueAt: null };
const LACKS_PROMTOOL = spawnSync("promtool", ["--version"]).error !== undefined && "promtool is not installed";

/** Adds jobs that fail with their values as the reason, and gives their ids. */
async function addFailed(queue: Queue<string>, ...values: readonly string[]): Promise<readonly string[]> {
  const ids = await Promise.all(values.map((value) => queue.add(value)));
  await using _ = worker(queue, (job) => job.fail(job.value));
  await settles(queue, values.length);
  return ids;
}

testOnBoth("synodctl queue", CHEAP_LOGINS, async (servers, t) => {
  await using db = connect(servers.endpoints, { timeoutMs: PATIENCE_MS, observe() {} });
  const env = { ETCDCTL_ENDPOINTS: servers.endpoint(0), ETCDCTL_COMMAND_TIMEOUT: "60s" };
  const run = (...words: readonly string[]) => runProgram(SYNODCTL, ["queue", ...words], { env });
  const output = async (...words: readonly string[]): Promise<string> => {
    const { status, stdout, stderr } = await run(...words);
    deepEqual([status, stderr], [0, ""]);
    return stdout;
  };
  const json = async (...words: readonly string[]) => JSON.parse(await output(...words, "-w", "json"));
  const refuses = async (words: readonly string[], status: number, reason: RegExp): Promise<void> => {
    const result = await run(...words);
    deepEqual([result.status, result.stdout], [status, ""]);
    match(result.stderr, reason);
  };

  await t.test("a store without queues says so", async () => {
    await refuses([], 0, /^No queue has a job or a worker/);
    deepEqual(await json(), []);
  });

  const mails = db.namespace("app/").queue("mails");
  const [first = "", second = ""] = await addFailed(mails, "one", "two", "three");
  const due = await mails.add("due");
  await mails.add("later", { delayMs: 3_600_000 });
  const [oddId] = await addFailed(db.queue(ODD), ODD);

  await t.test("status shows all queues, or those that are named", async () => {
    const [header, ...rows] = (await output()).trimEnd().split("\n");
    equal(header, "WAITING  DUE  OLDEST  RUNNING  FAILED  WORKERS  QUEUE");
    equal(rows.length, 2);
    match(rows[0] ?? "", /^ +2 +1 +\d.*s +0 +3 +0 {2}app\/mails$/);
    equal(rows[1]?.trim().replace(/ +/g, " "), `0 0 - 0 1 0 ${SHOWN}`);
    const oldestDueAt = new Date(Number(due.slice(0, 13))).toISOString();
    const row = { ...ZEROS, name: "app/mails", waiting: 2, due: 1, failed: 3, oldestDueAt };
    deepEqual(await json(), [row, { ...ZEROS, name: ODD, failed: 1 }]);
    deepEqual(await json("status", "app/", "app/m", "--prefix"), [row]);
    match(await output("--help"), /^Usage: .*queue.*\n {2}discard /s);
  });

  await t.test("an empty or mistyped queue gives a warning to a person, and zeros to a program", async () => {
    const warning = /^Warning: the queue "mails" has no job and no worker/;
    await refuses(["status", "mails"], 0, warning);
    await refuses(["failed", "mails"], 0, warning);
    match((await run("retry", "mails", "--all")).stderr, warning);
    match((await run("discard", "mails", "--all", "waiting")).stderr, warning);
    deepEqual(await json("status", "mails", "mails"), [{ ...ZEROS, name: "mails" }]);
    equal((await output("status", "mails", "-w", "prometheus")).match(/^synod_queue_\w+\{queue="mails"\} 0$/gm)?.length, 6);
    await refuses(["status", ""], 128, /is not a queue's name/);
  });

  await t.test("Prometheus' text has each number, and escapes the names", async (inner) => {
    const input = await output("-w", "prometheus");
    const values = [...input.matchAll(/^synod_queue_(\w+)\{queue="app\/mails"\} (.*)$/gm)].map(([, name, value]) => [name, Number(value)]);
    const { oldest_due_age_seconds: age, ...counts } = Object.fromEntries(values);
    deepEqual(counts, { waiting_jobs: 2, due_jobs: 1, running_jobs: 0, failed_jobs: 3, workers: 0 });
    ok(age > 0 && age <= Date.now() / 1000 - Number(due.slice(0, 10)));
    ok(input.includes('synod_queue_failed_jobs{queue="odd\u001b[2J\\n\\"\\\\é"} 1\n'));
    await inner.test("promtool accepts it", { skip: LACKS_PROMTOOL }, () => {
      const { status, stderr } = spawnSync("promtool", ["check", "metrics"], { input, encoding: "utf8" });
      deepEqual([status, stderr], [0, ""]);
    });
  });

  await t.test("failed lists jobs with their errors and values", async () => {
    const [heading = "", ...rest] = (await output("failed", ODD)).split("\n");
    match(heading, new RegExp(`^${oddId} failed at 2.*Z in try 1$`));
    deepEqual(rest, [`  error: ${SHOWN}`, `  value: ${SHOWN}`, ""]);
    const [{ failedAt } = {}] = await mails.failed().toArray();
    const expected = { id: first, tries: 1, failedAt: failedAt?.toISOString(), error: "one", value: "one" };
    deepEqual(await json("failed", "app/mails", "--limit", "1"), [expected]);
  });

  await t.test("an unclear or unconfirmed command changes nothing", async () => {
    await refuses(["retry", "app/mails"], 128, /either a job's id or --all/);
    await refuses(["retry", "app/mails", first, "--all"], 128, /either a job's id or --all/);
    await refuses(["retry", "app/mails", due], 1, /has no failed job/);
    await refuses(["discard", "app/mails"], 128, /--all failed or --all waiting/);
    await refuses(["discard", "app/mails", first, "--all", "failed"], 128, /either a job's id/);
    await refuses(["discard", "app/mails", "--all"], 128, /--all <failed\|waiting>/);
    await refuses(["discard", "app/mails", "--all", "--yes"], 128, /expected one of failed, waiting/);
    await refuses(["discard", "app/mails", first, "--dry-run"], 128, /only with --all/);
    await refuses(["discard", "app/mails", "7"], 1, /has no failed or waiting job "7"/);
    await refuses(["discard", "app/mails", "--all", "failed"], 1, /nothing was discarded.*\ntry: --yes/);
    equal(await output("discard", "app/mails", "--all", "waiting", "--dry-run", "--yes"), "would discard 2 waiting jobs\n");
    deepEqual(await mails.count(), { waiting: 2, running: 0, failed: 3 });
  });

  await t.test("retry and discard move one job, or all of one state", async () => {
    equal(await output("retry", "app/mails", first), "retried 1 job\n");
    equal(await output("discard", "app/mails", second), "discarded 1 job\n");
    deepEqual(await json("discard", "app/mails", due), { discarded: 1 });
    deepEqual(await mails.count(), { waiting: 2, running: 0, failed: 1 });
    equal(await output("discard", "app/mails", "--all", "waiting", "--yes"), "discarded 2 jobs\n");
    deepEqual(await json("retry", "app/mails", "--all"), { retried: 1 });
    deepEqual(await mails.count(), { waiting: 1, running: 0, failed: 0 });
  });

  await t.test("a terminal is asked before all jobs go, and gets no control character", async () => {
    const line = `${SYNODCTL} queue -w prometheus; ${SYNODCTL} queue discard "$NAME" --all failed`;
    const options = { env: { ...env, NAME: ODD, SHELL: "/bin/sh", TERM: "dumb" } };
    using terminal = new Running(spawnProgram("script", ["-qec", line, "/dev/null"], options));
    await terminal.prints(/Type "yes" to discard all failed jobs of "odd.*" \(now 1\)/);
    terminal.child.stdin.write("yes\n");
    await terminal.prints(/discarded 1 job/);
    doesNotMatch(terminal.output, /(?<!\\x1b)\[2J/);
    equal(await db.count({ prefix: ODD }), 0);
  });

  await t.test("the shell completes the names", async () => {
    const line = "synodctl queue retry --command-timeout 60s app/";
    equal((await runProgram(SYNODCTL, ["__complete", line], { env })).stdout, "app/mails\n");
  });

  await t.test("a user with rights to one prefix sees and tends the queues there", async () => {
    await db.queue("other").add("");
    await servers.addUser("ada", "pw", "app/");
    await servers.enableUsers();
    const { stdout, stderr } = await run("--user", "ada:pw");
    match(stdout, /^WAITING.*\n.* app\/mails\n$/);
    equal(stderr, "Only the keys that ada may read are shown.\n");
    equal(await output("discard", "app/mails", "--all", "waiting", "--yes", "--user", "ada:pw"), "discarded 1 job\n");
    await refuses(["status", "other", "--user", "ada:pw"], 1, /user "ada" needs/);
  });
});
