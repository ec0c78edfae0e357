/** The programs that `lock`, `watch` and `edit` start: what they inherit, and which signals reach them. */
import { doesNotMatch, equal } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { statOf } from "../../../src/terminal/family.ts";
import { Relay } from "../../support/relay.ts";
import { pause, until, within } from "../../support/wait.ts";
import { User } from "../commands/user.ts";
import { Script } from "./script.ts";

const user = await User.create();
const { db } = user;
const AS_INIT = "unshare --map-root-user --pid --fork --mount-proc --kill-child";
const LACKS_PIDS = spawnSync("sh", ["-c", `${AS_INIT} true`]).status !== 0 && "no pid namespaces here";

/** `job.sh` dies of a signal. Its worker goes on until the file `finish` appears. */
function withJob(): Script {
  const script = new Script(user);
  const worker = 'trap "echo finishing" TERM INT QUIT USR1 USR2 ALRM; echo working; until [ -e finish -o ! -e job.sh ]; do sleep 0.1; done';
  writeFileSync(join(script.cwd, "job.sh"), "sh worker.sh; true");
  writeFileSync(join(script.cwd, "worker.sh"), worker);
  return script;
}

for (const [signal, status] of [
  ["SIGTERM", 143],
  ["SIGUSR1", 138],
  ["SIGUSR2", 140],
  ["SIGALRM", 142],
] as const) {
  test(`lock passes ${signal} on, and holds until the job's worker has ended`, async () => {
    const script = withJob();
    using lock = script.start("exec synodctl lock $N sh job.sh");
    await lock.prints(/working/);
    lock.child.kill(signal);
    await lock.prints(/finishing/);
    await pause(300);
    equal(await db.tryLock(script.name), undefined);
    await script.output("touch finish");
    equal(await lock.status(), status);
    equal(await db.count({ prefix: script.name }), 0);
    doesNotMatch(lock.output, /Debugger/);
  });
}

test("a lock that is lost while it waits for a worker under timeout kills that", { skip: ONLY_IN_FULL }, async () => {
  const script = withJob();
  using lock = script.start("exec synodctl lock $N -- sh -c 'timeout 600 sh worker.sh; true'");
  const closed = once(lock.child, "close"); // only when the worker has let go of the pipes too
  await lock.prints(/working/);
  lock.child.kill("SIGTERM");
  await lock.prints(/finishing/);
  await db.deleteRange({ prefix: script.name });
  equal((await within("all processes to end", closed))[0], 1);
});

test("as process 1, lock does not wait for orphans that nobody reaps", { skip: ONLY_IN_FULL || LACKS_PIDS }, async () => {
  const job = `(trap "" TERM; kill 1; sleep 1; echo finished) & wait`;
  const { status, stdout } = await new Script(user).run(`exec ${AS_INIT} synodctl lock $N -- sh -c '${job}'`);
  equal(`${status} ${stdout}`, "143 finished\n");
});

test("without a signal, lock does not wait for a daemon that its command has started", { skip: ONLY_IN_FULL }, async () => {
  await withJob().output("synodctl lock $N -- sh -c 'sh job.sh >log 2>&1 &'; touch finish");
});

for (const command of ["lock $N", "watch $N --rev 1"]) {
  test(`under nohup, the job of ${command.split(" ")[0]} outlives a SIGHUP to the whole group`, async () => {
    const script = withJob();
    await db.put(script.name, "");
    using running = script.start(`exec setsid nohup synodctl ${command} -- sh -c 'sh job.sh && exit 9'`);
    await running.prints(/working/);
    process.kill(-Number(running.child.pid), "SIGHUP");
    await pause(300);
    await script.output("touch finish");
    await running.prints(/status 9/);
  });
}

test("on a terminal, SIGHUP ends lock and its job", { skip: ONLY_IN_FULL }, async () => {
  using lock = user.inTerminal("synodctl lock hup -- sh -c 'kill -HUP $PPID; exec sleep 60'");
  await lock.prints(/exit status 129/);
});

for (const way of ["SIGTERM", "Ctrl-C"]) {
  test(`on a terminal, lock holds after ${way} until the job's worker has ended`, { skip: ONLY_IN_FULL }, async () => {
    const script = withJob();
    const job = `sh -c 'echo "of $PPID"; sh worker.sh & wait'`;
    using lock = user.inTerminal(`cd '${script.cwd}'; exec synodctl lock ${script.name} -- ${job}`);
    await lock.prints(/working/);
    way === "SIGTERM" ? process.kill(Number(/of (\d+)/.exec(lock.output)?.[1])) : lock.child.stdin?.write("\x03");
    await lock.prints(/finishing|\^C/);
    await pause(500);
    equal(await db.tryLock(script.name), undefined);
    await script.output("touch finish");
    await lock.prints(/exit status (130|143)/);
  });
}

test("on a terminal, a lost lock kills the job's worker, and spares the rest of its pipeline", { skip: ONLY_IN_FULL }, async () => {
  const script = withJob();
  using lock = user.inTerminal(`cd '${script.cwd}'; synodctl lock ${script.name} sh job.sh | (cat && echo spared)`);
  await lock.prints(/working/);
  await db.deleteRange({ prefix: script.name });
  await lock.prints(/spared/);
});

test("Ctrl-Z and Ctrl-C reach a job that has a group of its own", { skip: ONLY_IN_FULL }, async () => {
  using shell = user.inTerminal("bash --norc -i");
  shell.child.stdin?.write(`synodctl lock typed --ttl 60 -- timeout 600 sh -c 'echo "job $$."; exec sleep 600'\n`);
  await shell.prints(/job \d+\./);
  const becomes = (state: string) => until(state, () => statOf(Number(/job (\d+)/.exec(shell.output)?.[1]))[0] === state || null);
  shell.child.stdin?.write("\x1a");
  await Promise.all([becomes("T"), shell.prints(/Stopped/)]);
  shell.child.stdin?.write("fg\n");
  await becomes("S");
  shell.child.stdin?.write("\x03");
  await shell.prints(/exit status 130/);
});

test("lock outlasts a broken connection while its stderr is full", { skip: ONLY_IN_FULL }, async (t) => {
  const [script, relay] = [withJob(), await Relay.to(user.cluster.endpoints.join())];
  t.after(() => relay.close());
  const job = "sh -c 'yes >&2 & sh worker.sh; kill $!'";
  using lock = script.start(`mkfifo full; exec synodctl lock $N --ttl 4 -- ${job} 2<>full`, relay.endpoint);
  await lock.prints(/working/);
  await pause(2000);
  relay.reset();
  await pause(6000);
  const holders = await db.count({ prefix: script.name });
  await script.output("touch finish; cat full >/dev/null");
  equal(holders, 1);
});

test("a lost lock kills the job of a second lock inside it", { skip: ONLY_IN_FULL }, async () => {
  const script = withJob();
  using lock = script.start("exec synodctl lock $N synodctl lock inner$N sh job.sh");
  const closed = once(lock.child, "close");
  await lock.prints(/working/);
  await db.deleteRange({ prefix: script.name });
  equal((await within("all processes to end", closed))[0], 1);
});

test("lock passes its job's status on after the terminal has closed", { skip: ONLY_IN_FULL }, async () => {
  const script = withJob();
  using lock = user.inTerminal(`cd '${script.cwd}'; trap "" HUP; synodctl lock ${script.name} sh worker.sh; echo $? >status`);
  await lock.prints(/working/);
  await lock.status("SIGKILL");
  equal(await script.output("touch finish; until test -s status; do sleep 0.1; done; cat status"), "0\n");
});

for (const command of ["watch $N --rev 1 -- sh worker.sh", "edit $N"]) {
  test(`after SIGTERM, ${command.split(" ")[0]} ends only when its program has`, { skip: ONLY_IN_FULL }, async () => {
    const script = withJob();
    await db.put(script.name, "");
    using running = script.start(`TMPDIR=$PWD VISUAL='sh worker.sh' exec synodctl ${command}`);
    await running.prints(/working/);
    running.child.kill("SIGTERM");
    await running.prints(/finishing/);
    await pause(300);
    equal(running.child.exitCode, null);
    await script.output("touch finish");
    equal(await running.status(), 143);
    equal(script.drafts.join(), "");
  });
}

test("the command of lock gets the bytes and the open files that it would get from the shell", async () => {
  const job = String.raw`bash --norc -c 'printenv a.b >&3; printf "[%s]" "$W" "$@" >&3; cat <&9; for n in 4 5 6 7 8; do test ! -e /dev/fd/$n || exit; done' sh "$V"$'1\\n%s\n' ''`;
  const run = (before: string, file: string): string => `env a.b=1 W=$V$'=\\\\c\\n' ${before} ${job} 3>${file} 9< <(echo piped)`;
  equal(await new Script(user).output(`${run("", "a")}; ${run("synodctl lock $N --", "b")}; cmp a b`), "piped\npiped\n");
});
