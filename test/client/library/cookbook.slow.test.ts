/**
 * The code in docs/develop/client.md compiles, and does on both kinds of servers what the page says. The five programs run as processes,
 * most of them twice, while each server is killed in turn. The examples under "Connect" name their servers, so test/release runs them.
 */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import type { Client } from "../../../src/client/index.ts";
import { askHttp } from "../../support/http-ask.ts";
import { ending, freePorts, runProgram, startProgram } from "../../support/processes.ts";
import { type Servers, testOnBoth } from "../../support/stores.ts";
import { pause, until, within } from "../../support/wait.ts";
import { Examples } from "./examples.ts";
import { eventually, patient, queued } from "./faults/cast.ts";
import { THREE } from "./faults/outage.ts";

/** A running example, and all that it has printed. */
type Instance = { readonly child: ChildProcess; output: string };
type Stage = { readonly servers: Servers; readonly db: Client; start(...args: readonly string[]): Instance };
/** Starts instances of a program. `check` is called while each server is dead, and `finish` when all are back. */
type Script = (stage: Stage) => Promise<{ check(dead: number): Promise<void>; finish(): Promise<void> }>;

const prints = (instance: Instance, text: string) => until(`the output ${text}`, () => assert.equal(instance.output, text));
const succeeds = async ({ child }: Instance) => assert.equal((await within("the program to end", ending(child))).status, 0);
const visit = (port = 0) => askHttp(`127.0.0.1:${port}`, "/", "", { headers: { connection: "close" } });

const SCRIPTS: Readonly<Record<string, Script>> = {
  async "Configuration with live reload"({ db, start }) {
    const service = start();
    await prints(service, "log level: info\n");
    return {
      async check(dead) {
        await until("a put", () => db.put("config/log-level", `level ${dead}`));
        await eventually("the new level", () => service.output.endsWith(`level ${dead}\n`));
      },
      async finish() {
        await db.delete("config/log-level");
        await eventually("the default level", () => service.output.endsWith("info\n"));
      },
    };
  },

  async "Leader election"({ db, start }) {
    const first = start();
    await prints(first, "leading\n");
    const second = start();
    await queued(db, "scheduler", 2);
    return {
      check: async () => assert.deepEqual([first.output, second.output], ["leading\n", ""]),
      async finish() {
        first.child.kill("SIGTERM");
        await Promise.all([succeeds(first), prints(first, "leading\nstepping down\n"), prints(second, "leading\n")]);
      },
    };
  },

  async Lock({ servers, db, start }) {
    const work = mkdtempSync(join(servers.cluster.folder, "work-"));
    const first = start("sh", "-c", 'echo first; while [ -e "$0" ]; do sleep 0.2; done', work);
    await prints(first, "first\n");
    const second = start("echo", "second");
    await queued(db, "locks/nightly-report", 2);
    return {
      check: async () => assert.deepEqual([first.output, second.output], ["first\n", ""]),
      async finish() {
        rmSync(work, { recursive: true });
        await Promise.all([succeeds(first), succeeds(second), prints(second, "second\n")]);
      },
    };
  },

  async "Service registry"({ start }) {
    const [staying, leaving] = await freePorts(2);
    const lists = (count: number) => eventually(`${count} services`, async () => JSON.parse((await visit(staying)).text).length === count);
    start(`${staying}`);
    const leaver = start(`${leaving}`);
    await lists(2);
    return {
      check: () => lists(2),
      async finish() {
        leaver.child.kill("SIGTERM");
        await Promise.all([succeeds(leaver), lists(1)]);
      },
    };
  },

  async "Rate counter"({ servers, db, start }) {
    const tally = { counted: 0, failed: 0, isOver: false };
    const visitors = (await freePorts(2)).map(async (port) => {
      const { child } = start(`${port}`);
      while (!tally.isOver && !child.killed && child.exitCode === null) {
        const answer = await visit(port).catch(() => undefined); // it may not listen yet
        tally[answer?.status === 503 ? "failed" : "counted"] += answer === undefined ? 0 : 1;
        await pause(100);
      }
    });
    const check = (): Promise<void> => {
      const wanted = tally.counted + 10;
      return eventually("requests to be counted", () => tally.counted >= wanted);
    };
    await check();
    return {
      check,
      async finish() {
        tally.isOver = true;
        await Promise.all(visitors);
        const stored = [...(await db.getAll({ prefix: "hits/" })).values()].reduce((sum, count) => sum + Number(count), 0);
        assert.ok(tally.counted <= stored && stored <= tally.counted + tally.failed, JSON.stringify({ stored, ...tally }));
        assert.ok(servers.kind === "etcd" || tally.failed === 0, "no request fails on Synod");
      },
    };
  },
};

/** The examples that other files run. */
const ELSEWHERE = ["Connect", "With TLS and a user", "A scheduler", "A webhook service"];

const examples = new Examples();
after(() => examples.remove());

test("the examples compile", async () => {
  const { status, stdout } = await examples.checkTypes();
  assert.equal(status, 0, stdout);
});

testOnBoth("the examples run", THREE, async (servers, t) => {
  const env = { SYNOD_ENDPOINTS: servers.endpoints.join(), ETCDCTL_COMMAND_TIMEOUT: "30s", ETCDCTL_DIAL_TIMEOUT: "30s" };
  for (const { title, path, prints } of examples.all.filter(({ title }) => !(title in SCRIPTS) && !ELSEWHERE.includes(title))) {
    await t.test(title, async () => {
      assert.deepEqual(await runProgram(process.execPath, [path], { env }), { status: 0, signal: null, stdout: prints, stderr: "" });
    });
  }

  await t.test("the five programs, while each server is killed in turn", { skip: ONLY_IN_FULL }, async (five) => {
    await using db = patient(servers.endpoints);
    const start = (title: string, ...args: readonly string[]): Instance => {
      const child = startProgram(process.execPath, [examples.pathOf(title), ...args], env);
      const instance = { child, output: "" };
      five.after(() => child.kill("SIGKILL"));
      for (const stream of [child.stdout, child.stderr]) {
        stream.on("data", (text) => {
          instance.output += text;
        });
      }
      return instance;
    };
    const plays = await Promise.all(
      Object.entries(SCRIPTS).map(([title, script]) => script({ servers, db, start: start.bind(null, title) })),
    );
    for (const index of servers.endpoints.keys()) {
      await servers.kill(index);
      await servers.leader();
      await Promise.all(plays.map((play) => play.check(index)));
      servers.restart(index);
      await servers.leader();
    }
    await Promise.all(plays.map((play) => play.finish()));
  });
});
