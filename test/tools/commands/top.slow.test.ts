// Only in a full run.
/** `synod top` and `synod du` against real servers of Synod and etcd, with a greedy and a polite client. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { askHttp } from "../../support/http-ask.ts";
import { spawnSynod, synod } from "../../support/processes.ts";
import { CHEAP_LOGINS, ROOT_PASSWORD, type Servers, testOnBoth, withServers } from "../../support/stores.ts";
import { pause, within } from "../../support/wait.ts";

type Row = Readonly<Record<string, string | number | null>>;
type Sample = {
  readonly source: string;
  readonly rows: readonly Row[];
  readonly missing: ReadonlyArray<{ readonly server: string; readonly reason: string }>;
  readonly notes: readonly string[];
};

const ROOT = ["--user", `root:${ROOT_PASSWORD}`];
const POLITE = ["--user", "polite:polite"];
/** A name that would clear a terminal. */
const GREEDY = "greedy\u001b[2J";

const flagsFor = (servers: Servers, ...words: readonly string[]): readonly string[] => [...words, "--endpoints", servers.endpoint(0)];

/** Runs `synod top`. `until` reads its samples up to one that is wanted. */
function startTop(servers: Servers, ...words: readonly string[]) {
  const child = spawnSynod(flagsFor(servers, "top", "--interval", "200ms", ...words));
  child.stderr.pipe(process.stderr);
  let stderr = "";
  child.stderr.on("data", (text) => {
    stderr += text;
  });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const find = async (isWanted: (sample: Sample) => boolean): Promise<Sample> => {
    for (;;) {
      const sample: Sample = JSON.parse((await lines.next()).value ?? "");
      if (isWanted(sample)) {
        return sample;
      }
    }
  };
  return {
    until: (what: string, isWanted: (sample: Sample) => boolean) => within(what, find(isWanted)),
    stderr: () => stderr,
    [Symbol.dispose]: () => void child.kill(),
  };
}

/** Repeats `work`, whatever its outcome, until it is disposed of. */
function repeat(work: () => Promise<unknown>): AsyncDisposable {
  let goesOn = true;
  const done = (async () => {
    while (goesOn) {
      await Promise.allSettled([work(), pause(50)]);
    }
  })();
  return {
    [Symbol.asyncDispose]: () => {
      goesOn = false;
      return done;
    },
  };
}

const has = ({ rows }: Sample, name: string, value: string, column: string): boolean =>
  rows.some((row) => row[name] === value && Number(row[column]) > 0);

async function du(servers: Servers, ...words: readonly string[]): Promise<readonly string[]> {
  const { status, stdout, stderr } = await synod(flagsFor(servers, "du", ...words));
  equal(status, 0, stderr);
  return `${stdout}${stderr}`.trimEnd().split("\n");
}

testOnBoth("top and du, with users on", CHEAP_LOGINS, async (servers, t) => {
  await servers.addUser(GREEDY, "greedy", "jobs/");
  await servers.addUser("polite", "polite", "app/");
  await servers.enableUsers();
  const greedy = servers.cluster.client({ login: { user: GREEDY, password: "greedy" } });
  const polite = servers.cluster.client({ login: { user: "polite", password: "polite" } });
  const isSynod = servers.kind === "Synod";

  await t.test("du: the largest prefix first, and only what the user may read", async () => {
    await Promise.all(Array.from({ length: 200 }, (_, index) => greedy.put(`jobs/big/${100 + index}`, "v".repeat(88))));
    await Promise.all([polite.put("app/db/a/b", "12345"), polite.put("app/x", "")]);
    const own = ['{"prefix":"app/db/","keys":1,"bytes":111}', '{"prefix":"app/","keys":1,"bytes":101}'];
    deepEqual(await du(servers, ...ROOT), ['{"prefix":"jobs/big/","keys":200,"bytes":39200}', ...own]);
    deepEqual(await du(servers, "app/", "--depth", "0", ...ROOT), ['{"prefix":"app/","keys":2,"bytes":212}']);
    deepEqual(await du(servers, ...POLITE), [...own, "Only the keys that polite may read are shown."]);
  });

  await using _flood = repeat(() => Promise.all(Array.from({ length: 50 }, (_, index) => greedy.put(`jobs/new/${index}`, "v"))));
  await using _drip = repeat(() => Promise.allSettled([polite.put("app/x", "v"), polite.get("app/x"), polite.get("secret/x")]));

  await t.test("by prefix: the greedy one first; reads and refusals where they are known", async () => {
    using top = startTop(servers, ...ROOT);
    const { rows, notes } = await top.until(
      "jobs/ to lead",
      (sample) => sample.rows[0]?.["prefix"] === "jobs/new/" && sample.rows.length > 1,
    );
    if (isSynod) {
      await top.until("reads", (sample) => has(sample, "prefix", "app/", "reads") && has(sample, "prefix", "app/", "bytesOut"));
      await top.until("refusals", (sample) => has(sample, "prefix", "secret/", "refused"));
    } else {
      deepEqual(
        [rows[0]?.["reads"], rows[0]?.["refused"], notes],
        [null, null, ["Reads and refusals are not known: etcd does not count them."]],
      );
    }
  });

  await t.test("history knows no time on etcd, and shows a user those of its own keys on Synod", async () => {
    const { stdout, stderr } = await synod(flagsFor(servers, "history", "app/x", "--limit=1", "-w", "table", ...POLITE));
    match(stdout, isSynod ? /:\d\dZ {2}v\n$/ : / time unknown {2}v\n$/, stderr);
  });

  await t.test("another user sees only the writes to its own keys", async () => {
    using top = startTop(servers, ...POLITE);
    const { rows, notes } = await top.until("its writes", (sample) => sample.rows.length > 0);
    deepEqual(
      [rows.map(({ prefix, reads }) => [prefix, reads]), notes[1]],
      [[["app/", null]], "Only the keys that polite may read are shown."],
    );
    const { status, stdout, stderr } = await synod(flagsFor(servers, "top", "--by", "caller", ...POLITE));
    deepEqual([status, stdout], [4, ""]);
    match(stderr, isSynod ? /only root may/ : /etcd does not count them/);
  });

  if (isSynod) {
    await t.test("by caller: the greedy one first, and the polite one's refusals", async () => {
      using top = startTop(servers, "--by", "caller", ...ROOT);
      await top.until("the greedy one to lead", (sample) => sample.rows[0]?.["user"] === GREEDY && has(sample, "user", GREEDY, "writes"));
      await top.until("refusals", (sample) => has(sample, "user", "polite", "refused"));
      const { stdout } = await synod(flagsFor(servers, "top", "--by", "caller", "-n", "2", "-w", "table", ...ROOT));
      equal(stdout.match(/per second/g)?.length, 2);
      ok(!stdout.includes("\u001b"));
    });
  }
});

test("top writes no remark across its screen when its watch resumes", async () => {
  await withServers("Synod", { ...CHEAP_LOGINS, size: 1 }, async (servers) => {
    await servers.addUser("polite", "polite", "app/");
    await servers.enableUsers();
    const polite = servers.cluster.client({ login: { user: "polite", password: "polite" } });
    using top = startTop(servers, ...POLITE);
    await top.until("a watch", ({ source }) => source === "watch");
    await servers.kill(0);
    servers.restart(0);
    await using _drip = repeat(() => polite.put("app/x", "v"));
    await top.until("the writes", (sample) => has(sample, "prefix", "app/", "writes"));
    equal(top.stderr(), "");
  });
});

test("top asks every server, and names those whose counts it lacks", async (t) => {
  await withServers("Synod", { size: 3 }, async (servers) => {
    const other = ((await servers.leader()) % 2) + 1;
    const lacks = (reason: string) => (sample: Sample) =>
      sample.missing.some((one) => one.server === servers.endpoint(other) && one.reason === reason);
    using top = startTop(servers, "--by", "caller");

    await t.test("connections that do not last count, at a server that was not named", async () => {
      const body = JSON.stringify({ key: btoa("k") });
      await using _puts = repeat(() => askHttp(servers.endpoint(other), "/v3/kv/put", body, { headers: { connection: "close" } }));
      await top.until("the writes", (sample) => sample.missing.length === 0 && has(sample, "address", "127.0.0.1", "writes"));
    });

    await t.test("the bytes of long answers and of watches count", async () => {
      const client = servers.cluster.clientOf(0);
      const bytesOut = async (): Promise<number> =>
        Number(JSON.parse((await askHttp(servers.endpoint(0), "/synod/Clients/Traffic")).text).rows[0].counts.bytes_out);
      const revision = await client.put("large", "v".repeat(1_000_000));
      const before = await bytesOut();
      await client.get("large");
      for await (const _ of client.watch("large", { after: revision - 1 })) {
        break;
      }
      ok((await bytesOut()) - before > 2_000_000);
    });

    await t.test("a frozen server, a dead one, and its restart", async () => {
      servers.pause(other);
      await top.until("the frozen server", lacks("does not answer"));
      await servers.kill(other);
      equal((await synod(flagsFor(servers, "top", "-n", "1", "--interval", "100ms"))).status, 5);
      servers.restart(other);
      await top.until("the restart", lacks("has restarted"));
      await top.until("all servers", ({ missing }) => missing.length === 0);
    });
  });
});
