// Only in a full run.
/** Each command of the program's own list meets the troubles of a script. Nothing may be lost, and status 0 must be true. */
import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pause, until } from "../../support/wait.ts";
import { ROWS, type Row } from "./rows.ts";
import type { Script } from "./script.ts";
import { prepare, user } from "./stage.ts";

const UNSHARE = ["unshare", "--map-root-user", "--mount"];
const LACKS_MOUNTS = spawnSync("env", [...UNSHARE, "mount", "-t", "tmpfs", "none", "/tmp"]).status !== 0 && "no mount namespaces here";
const FILE_KIB_MAX = 2 ** 20;
const STACK = /\n\s+at /;

async function assertDone(script: Script, { check }: Row): Promise<void> {
  await (check && script.output(check));
  deepEqual(script.drafts, []);
}

async function startLong(script: Script, line: string, row: Row) {
  const running = script.start(`exec ${line}`);
  await running.prints(row.runsOn ?? /^/);
  await (row.check && until("its first work", () => script.output(row.check ?? "").then(() => true)));
  return running;
}

type Trouble = { appliesTo(row: Row): unknown; meet(script: Script, line: string, row: Row): Promise<void> };

function stopBy(signal: NodeJS.Signals): Trouble {
  return {
    appliesTo: (row) => !row.isLocal,
    async meet(script, line, row) {
      const held = row.runsOn ? undefined : await script.startHeld(`exec ${line} >printed`, row.writesFile ? 20_000 : 0);
      using running = held ?? (await startLong(script, line, row));
      running.child.kill(signal);
      held?.resume();
      await assertDone(script, (await running.status()) === 0 ? row : {});
      doesNotMatch(running.output, STACK);
      equal(await user.db.count({ prefix: `${script.name}/` }), 0, "no lock or term is left");
    },
  };
}

const TROUBLES: Readonly<Record<string, Trouble>> = {
  "bytes that are not UTF-8": {
    appliesTo: (row) => !row.runsOn && /\$[PV]/.test(`${row.words}${row.before}`),
    meet: (script, line, row) => script.output(`${line} >printed`).then(() => assertDone(script, row)),
  },
  "a second run": {
    appliesTo: (row) => !row.runsOn,
    async meet(script, line, row) {
      const results = await Promise.all([script.run(`${line} >printed`), script.run(line)]);
      const failed = results.filter(({ status }) => status !== 0).map(({ stderr }) => stderr);
      ok(failed.length < 2 && failed.every((text) => /^Error: /m.test(text) && !STACK.test(text)), failed.join());
      await assertDone(script, failed.join().includes("Your text is kept") ? { check: `rm -r synod-edit-*; ${row.check}` } : row);
    },
  },
  "a second run that outlasts the first": {
    appliesTo: (row) => row.runsOn,
    async meet(script, line, row) {
      using first = await startLong(script, line, row);
      using second = await script.startHeld(`exec ${line}`);
      second.resume();
      await pause(500);
      await first.status("SIGTERM");
      await second.prints(row.isQuiet ? /^/ : (row.runsOn ?? /^/));
      await assertDone(script, row);
      equal(second.child.exitCode, null, second.output);
    },
  },
  "SIGHUP and SIGUSR1 without a terminal": {
    appliesTo: (row) => !row.isLocal,
    async meet(script, line, row) {
      const held = row.runsOn ? undefined : await script.startHeld(`exec ${line} >printed`);
      using running = held ?? (await startLong(script, line, row));
      running.child.kill("SIGHUP");
      running.child.kill("SIGUSR1");
      held?.resume();
      await (held?.status() ?? pause(700));
      deepEqual([running.child.exitCode, running.child.signalCode], [held ? 0 : null, null], running.output);
      doesNotMatch(running.output, /Debugger|inspector/);
      await (held && assertDone(script, row));
    },
  },
  SIGINT: stopBy("SIGINT"),
  SIGTERM: stopBy("SIGTERM"),
  // A limit on the size of files cuts a write short just as a disk does.
  "a full disk after one byte of stdout": {
    appliesTo: (row) => !row.isQuiet,
    async meet(script, line) {
      writeFileSync(join(script.cwd, "printed"), "");
      truncateSync(join(script.cwd, "printed"), 1024 * FILE_KIB_MAX - 1);
      const { status, stderr } = await script.run(`ulimit -f ${FILE_KIB_MAX}; exec ${line} >>printed`);
      match(stderr, /stdout cannot be written: EFBIG/);
      equal(status, 6);
    },
  },
  "no room for its file, little room, and then enough": {
    appliesTo: (row) => row.writesFile,
    async meet(script, line, row) {
      const attempt = `mount -o remount,size=$size out; if ${line}; then break; fi; test -z "$(find out -name '*.part' -o -name f)"`;
      const steps = `mount -t tmpfs none out; echo >out/filler; for size in 4k 28k 1g; do ${attempt}; done; ${row.check}`;
      const { status, stderr } = await script.run(steps, UNSHARE);
      equal(status, 0, stderr);
      match(stderr, /^Error: .*ENOSPC.*\ntry: .*room/m);
      doesNotMatch(stderr, /server/);
    },
  },
};

for (const [name, row] of Object.entries(ROWS)) {
  for (const [trouble, { appliesTo, meet }] of Object.entries(TROUBLES)) {
    const title = `${name}: ${trouble}`;
    if (!row.isTriedElsewhere && appliesTo(row)) {
      test(title, { skip: trouble.startsWith("no room") && LACKS_MOUNTS }, async () => {
        const script = await prepare(name, row);
        await meet(script, `synod ${name} ${row.words ?? ""}`, row).finally(() => row.after && script.output(row.after));
      });
    }
  }
}
