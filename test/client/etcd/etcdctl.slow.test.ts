// Only in a full run.
/** `etcdctl` prints the same whether it asks Synod or a real etcd, and `synodctl` prints what `etcdctl` prints. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CONNECTION_FLAGS } from "../../../src/connect/options.ts";
import { ownFlags } from "../../../src/tools/frame/command.ts";
import { member } from "../../../src/tools/member/etcdctl-member.ts";
import { COMMANDS } from "../../../src/tools/programs/shared-commands.ts";
import { withCluster } from "../../support/cluster.ts";
import { LACKS_ETCD } from "../../support/etcd.ts";
import { runProgram, SYNODCTL } from "../../support/processes.ts";
import { withBoth } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";
import { Etcdctl, LACKS_ETCDCTL, LACKS_RECENT_ETCDCTL, type Line, Synodctl } from "./etcdctl.ts";
import { asSynodctlPrints } from "./etcdctl-changes.ts";
import { AUTH_LINES, LINES, RECENT_LINES, SYNTAX_LINES } from "./etcdctl-lines.ts";

const SKIP = LACKS_RECENT_ETCDCTL || LACKS_ETCD;

test("etcdctl prints what it prints against etcd", { skip: SKIP }, async () => {
  await withBoth(async (endpoints) => {
    await compare(endpoints, (etcdctl) => runAll(etcdctl, [...LINES, ...RECENT_LINES]));
    await compare(endpoints, async (etcdctl) => [
      await etcdctl.run({ words: "lock hall printenv ETCD_LOCK_KEY ETCD_LOCK_REV" }),
      await etcdctl.run({ words: "lock hall false" }),
      ...(await contend(etcdctl, "lock hall --ttl 2", "SIGKILL")),
      ...(await contend(etcdctl, "elect mayor ann", "SIGINT")),
    ]);
    await compare(endpoints, (etcdctl) => runAll(etcdctl, AUTH_LINES));
  });
});

test("synodctl beside etcdctl: the same output and exit status", { skip: SKIP }, async (t) => {
  await withBoth(async (endpoints) => {
    const [synod, etcd] = endpoints;
    await t.test("ours on Synod, theirs on etcd", async () => {
      const session = async (ctl: Etcdctl): Promise<readonly string[]> => [
        ...(await runAll(ctl, [...LINES, ...RECENT_LINES, ...SYNTAX_LINES])),
        await ctl.run({ words: "lock hall printenv ETCD_LOCK_KEY ETCD_LOCK_REV" }),
        await ctl.run({ words: "lock hall false" }),
        ...(await contend(ctl, "elect mayor ann", "SIGINT")),
      ];
      const [ours, theirs] = await Promise.all([session(new Synodctl(synod)), session(new Etcdctl(etcd))]);
      assertSame(ours.map(withoutErrorText), theirs.map(asSynodctlPrints).map(withoutErrorText));
    });
    await t.test("reads of the same server, with nothing masked", async () => {
      const lines = ["get q --prefix -w protobuf", "get q --prefix -w json", "member list -w table", "member list -w fields"];
      for (const words of [...lines, "endpoint hashkv -w fields", "endpoint status -w table", "endpoint status --cluster -w fields"]) {
        const run = (program: string) => runProgram(program, words.split(" "), { env: { ETCDCTL_ENDPOINTS: `http://${etcd}` } });
        // etcd's size and indexes move when leases expire, so ours is compared between two equal answers.
        const [ours, theirs] = await until("etcd to stand still", async () => {
          const [before, between, after] = [await run("etcdctl"), await run(SYNODCTL), await run("etcdctl")];
          return before.stdout === after.stdout ? [between, after] : null;
        });
        assert.deepEqual(ours, { ...theirs, stdout: asSynodctlPrints(theirs.stdout) });
      }
    });
    await t.test("each waits for the other's lock, and sees the other's leader", async () => {
      const [ours, theirs] = [new Synodctl(etcd), new Etcdctl(etcd)];
      for (const [holder, rival] of [
        [ours, theirs],
        [theirs, ours],
      ] as const) {
        const [, whileWaiting, , ...whileHolding] = await contend(holder, "lock gate", "SIGINT", rival);
        assert.deepEqual([whileWaiting, ...whileHolding.slice(0, 2)], ["", "gate/ID\n\n", "gate/ID\n\n"]);
      }
      const leader = theirs.start("elect mayor bob");
      const listen = { words: "elect -l mayor", until: "bob\n" };
      assert.equal(await ours.run(listen), await theirs.run(listen));
      await leader.end("SIGINT");
    });
    await t.test("users and roles on etcd", async () => {
      const theirs = await runAll(new Etcdctl(etcd), AUTH_LINES);
      // Both write to the same store, one after the other.
      const masked = (shown: string): string => withoutErrorText(shown).replace(/(?<="revision" ?: ?)\d+/gi, "N");
      assertSame((await runAll(new Synodctl(etcd), AUTH_LINES)).map(masked), theirs.map(asSynodctlPrints).map(masked));
    });
  });
});

test("our commands take every flag that the help of etcdctl lists for them", { skip: LACKS_RECENT_ETCDCTL }, async () => {
  const namesIn = (terms: readonly string[]) => terms.flatMap((term) => term.match(/(?<=^| )-[\w-]+/g) ?? []);
  const flagsOf = async (words: readonly string[]) => {
    const { stdout, stderr } = await runProgram("etcdctl", words);
    return namesIn((stdout + stderr).match(/^\s+(-\w, )?--[\w-]+/gm) ?? []);
  };
  const global = await flagsOf(["options"]);
  assert.ok(global.includes("--endpoints"));
  const lacking: string[] = [];
  for (const parent of [member, ...Object.values(COMMANDS).flat()]) {
    for (const command of ("run" in parent ? [parent] : parent.commands).filter(({ needs }) => needs)) {
      const path = command === parent ? [command.name] : [parent.name, command.name];
      const ours = namesIn(Object.keys({ ...ownFlags(command), ...CONNECTION_FLAGS }));
      const theirs = [...global, ...(await flagsOf([...path, "--help"]))];
      lacking.push(...theirs.filter((flag) => !ours.includes(flag)).map((flag) => [...path, flag].join(" ")));
    }
  }
  assert.deepEqual(lacking, []);
});

test("a lock is held, and a watch goes on, while the servers that they talk to are killed in turn", { skip: LACKS_ETCDCTL }, async (t) => {
  await withCluster({ size: 3 }, async (cluster) => {
    // Without a coordinator for long, etcdctl's watch would end, as it does with etcd. So that one lives, and is not told to the clients.
    const known = cluster.others(await cluster.awaitCoordinator());
    const etcdctl = new Etcdctl(...known.map(({ clientAddress }) => clientAddress));
    const holder = etcdctl.start("lock hall --ttl 5");
    await holder.prints("hall/");
    const [waiting, watch] = [etcdctl.start("lock hall --ttl 5"), etcdctl.start("watch news")];
    t.after(() => Promise.all([holder, waiting, watch].map((running) => running.end("SIGKILL"))));
    // Go's client does not repeat a write that a kill has broken, so the second must be past its transaction: then it watches too.
    await until("both to watch", async () => {
      const pages = await Promise.all(known.map(async ({ clientAddress }) => (await fetch(`http://${clientAddress}/metrics`)).text()));
      return pages.reduce((sum, page) => sum + Number(/^etcd_debugging_mvcc_watcher_total (\d+)/m.exec(page)?.[1]), 0) >= 2 || null;
    });
    for (const server of known) {
      await cluster.awaitCoordinator();
      await cluster.awaitVoters([0, 1, 2]);
      await server.kill();
      const put = { words: `put news without-${server.index}` };
      await until("a put", async () => ((await etcdctl.run(put)).includes("OK") ? true : null));
      await watch.prints(`\nwithout-${server.index}\n`);
      server.start();
    }
    assert.equal(waiting.shown, "");
    await holder.end("SIGINT");
    await waiting.prints("hall/");
    await Promise.all([waiting.end("SIGINT"), watch.end("SIGINT")]);
  });
});

async function runAll(etcdctl: Etcdctl, lines: readonly Line[]): Promise<readonly string[]> {
  const shown: string[] = [];
  for (const line of lines) {
    shown.push(await etcdctl.run(line));
  }
  return shown;
}

/** Our errors have their own words and a remedy. That there is one, and its exit status, are still compared. */
function withoutErrorText(shown: string): string {
  return shown.replace(/^(watch was canceled|Error: |\{"error":).*(?=^\[\d+\]\n)/ms, "ERROR\n");
}

/** Does the same with both systems at once. */
async function compare(endpoints: readonly string[], shownBy: (etcdctl: Etcdctl) => Promise<readonly string[]>): Promise<void> {
  const [ours = [], theirs = []] = await Promise.all(endpoints.map((endpoint) => shownBy(new Etcdctl(endpoint))));
  assertSame(ours, theirs);
}

/** Shows only the lines that differ. */
function assertSame(ours: readonly string[], theirs: readonly string[]): void {
  const differing = theirs.flatMap((text, i) => (text === ours[i] ? [] : [i]));
  assert.deepEqual(
    differing.map((i) => ours[i]),
    differing.map((i) => theirs[i]),
  );
}

/** Two run `words`: the second holds once the first has ended, and if that was killed, once its lease has. */
async function contend(etcdctl: Etcdctl, words: string, end: NodeJS.Signals, rival = etcdctl): Promise<readonly string[]> {
  const keys = `${words.split(" ")[1]}/`;
  const list = { words: `get ${keys} --prefix --sort-by CREATE -w fields` };
  const first = etcdctl.start(words);
  await first.prints(keys);
  const second = rival.start(words);
  await until("the second to wait", async () => ((await etcdctl.run(list)).includes('"Count" : 2') ? true : null));
  const shown = [await etcdctl.run(list), second.shown];
  await first.end(end);
  await second.prints(keys);
  shown.push(await etcdctl.run(list), first.shown, second.shown);
  await second.end("SIGINT");
  return [...shown, await etcdctl.run(list)];
}
