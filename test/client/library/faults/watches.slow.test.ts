/** Watches and live maps at their edges: slow readers, compactions, dead connections and a store that starts over. */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import type { Change, Client, Live } from "../../../../src/client/index.ts";
import { CHEAP_LOGINS, ROOT_PASSWORD, testOnBoth } from "../../../support/stores.ts";
import { useDefaultTimeouts } from "../../../support/timeouts.ts";
import { pause, until } from "../../../support/wait.ts";
import { eventually, patient, Reader, scenesOf } from "./cast.ts";

useDefaultTimeouts();

const lineOf = ({ type, key, value = "" }: Change<string>): string => `${type} ${key} ${value}`.trim();

/** A reader of `key` whose watch has reached the server. */
async function watching(db: Client, key: string): Promise<Reader<Change<string>>> {
  const reader = new Reader(db.watch(key));
  await db.put(key, "first");
  await reader.sees("the first put", ({ value }) => value === "first");
  return reader;
}

/** Changes that take a while to arrive. The last one is to the key `last`. */
async function writeBacklog(db: Client, prefix: string): Promise<void> {
  for (let round = 0; round < 20; round++) {
    await db.put(`${prefix}large`, "x".repeat(500_000));
  }
  await db.put(`${prefix}last`, "value");
}

testOnBoth("watches", CHEAP_LOGINS, async (servers, t) => {
  const scene = scenesOf(servers, t);
  const compact = async (db: Client) => await servers.ask(0, "kv/compaction", { revision: await db.revision(), physical: true });
  const turnsCurrent = async (live: Live<string>): Promise<void> => {
    while (!live.isCurrent && !t.signal.aborted) {
      await setImmediate(); // a timer would miss the moment
    }
  };

  await scene("a slow reader gets every change once, and holds up no other watch", async ({ db, relay, other }) => {
    const changes = db.watch("slow");
    const written = [await db.put("slow", "")];
    const read: number[] = [];
    for await (const { revision } of changes) {
      if (read.push(revision) === 1) {
        // Three times what the client queues for one watch.
        written.push(...(await Promise.all(Array.from({ length: 48 }, () => other.put("slow", "x".repeat(256 * 1024))))));
        written.sort((a, b) => a - b);
        await watching(db, "quick");
        relay.reset();
      } else if (revision === written.at(-1)) {
        break;
      }
    }
    assert.deepEqual(read, written);
  });

  await scene("a compaction during a cut: watch throws, live reports the difference", async ({ db, relay, other }) => {
    const truth = other.namespace("map/");
    await Promise.all(["same", "changed", "deleted"].map((key) => truth.put(key, "old")));
    const reader = await watching(db, "map/watched");
    const live = await db.namespace("map/").live();
    const heard: string[] = [];
    live.onChange((changes) => heard.push(...changes.map(lineOf)));
    relay.lose("everything");
    await truth.put("changed", "new");
    await truth.put("added", "new");
    await truth.delete("deleted");
    await compact(other);
    relay.reset();
    await assert.rejects(reader.ended, { code: "compacted" });
    await live.catchUp();
    await live.catchUp(await truth.put("later", "new"));
    assert.deepEqual(heard, ["put changed new", "put added new", "delete deleted", "put later new"]);
    assert.deepEqual(new Map(live), await truth.getAll());
  });

  // etcd before 3.4.34 skips such a deletion without an error (etcd#18089).
  for (const when of ["resumes", "begins"]) {
    await scene(`a deletion at the revision of a compaction is not skipped by a watch that ${when} there`, async ({ db, relay, other }) => {
      await other.put(when, "");
      const late = db.watch(when);
      const resumed = when === "resumes" ? await watching(db, when) : void (await db.delete("absent"));
      relay.lose("everything");
      await other.delete(when);
      await compact(other);
      await other.put(when, "last");
      relay.reset();
      const reader = resumed ?? new Reader(late);
      await reader
        .sees("the last put", ({ value }) => value === "last")
        .then(
          () => assert.deepEqual(reader.items.slice(-2).map(lineOf), [`delete ${when}`, `put ${when} last`]),
          () => assert.rejects(reader.ended, { code: "compacted" }),
        );
    });
  }

  await scene("catchUp waits for a deletion at the end of a burst of changes", async ({ db, relay, other }) => {
    const live = await db.live({ prefix: "burst/" });
    await live.catchUp(await other.put("burst/goes", ""));
    let caughtUp: Promise<string[]> | undefined;
    await relay.holdAnswers(async () => {
      await other.put("burst/stays", "");
      for (let count = 0; count < 20; count++) {
        await other.put("burst/goes", "");
      }
      await other.delete("burst/goes");
      caughtUp = live.catchUp().then(() => [...live.keys()]);
      await pause(50); // its answer joins the burst
    });
    assert.deepEqual(await caughtUp, ["burst/stays"]);
  });

  await scene(
    "a connection that died silently is replaced, even if there is no other endpoint",
    async ({ db, relay, other }) => {
      const reader = await watching(db, "stranded");
      relay.strand();
      await other.put("stranded", "second");
      await reader.sees("the second put", ({ value }) => value === "second");
      await eventually("the dead connection to be closed", () => relay.connections === 1);
    },
    { silenceMs: 1000 },
  );

  await scene(
    "after a long outage, isCurrent waits for the missed changes, and returns for a quiet map too",
    async ({ db, relay, other }) => {
      const [busy, quiet] = [await db.namespace("missed/").live(), await db.namespace("quiet/").live()];
      relay.lose("everything");
      await eventually("the maps to admit that they are not current", () => !busy.isCurrent && !quiet.isCurrent);
      await writeBacklog(other, "missed/");
      await pause(1000); // the outage must outlast silenceMs
      relay.reset();
      await turnsCurrent(busy);
      assert.equal(busy.get("last"), "value");
      await eventually("the quiet map to be current", () => quiet.isCurrent);
    },
    { silenceMs: 1000 },
  );

  await scene(
    "after a long outage, onChange does not see isCurrent before the missed changes are in the map",
    async ({ db, relay, other }) => {
      const maps = [await db.namespace("one/").live(), await db.namespace("two/").live()];
      relay.lose("everything");
      await eventually("the maps to admit that they are not current", () => maps.every((map) => !map.isCurrent));
      await writeBacklog(other, "one/");
      await other.put("two/last", "value");
      const early: number[] = [];
      for (const map of maps) {
        map.onChange(() => early.push(...maps.filter((seen) => seen.isCurrent && !seen.has("last")).map(({ revision }) => revision)));
      }
      await pause(1000); // the outage must outlast silenceMs
      relay.reset();
      await eventually("the maps to be current", () => maps.every((map) => map.isCurrent));
      assert.deepEqual(early, []);
    },
    { silenceMs: 1000 },
  );

  await scene(
    "isCurrent waits for the changes that a map missed during a long read of its range",
    async ({ db, relay, other }) => {
      await other.put("late/first", "value");
      await db.get("late/first"); // the relay holds only connections that are open
      const held = relay.holdAnswers(async () => {
        await pause(200); // the server has answered
        await other.put("late/last", "value");
        await pause(1200); // the change must be older than silenceMs
      });
      const [busy, quiet] = await Promise.all([db.namespace("late/").live(), db.namespace("still/").live(), held]);
      await turnsCurrent(busy);
      assert.equal(busy.get("last"), "value");
      await eventually("the quiet map to be current", () => quiet.isCurrent);
    },
    { silenceMs: 1000 },
  );

  await scene(
    "a current map shows no key that came and went during a long read of its range",
    async ({ db, relay, other }) => {
      await db.get("passing/key"); // the relay holds only connections that are open
      const held = relay.holdAnswers(async () => {
        await pause(200); // the server has answered
        await other.put("passing/key", "value");
        await writeBacklog(other, "passing/"); // the deletion must come in a later response
        await other.deleteRange({ prefix: "passing/" });
        await pause(1200); // the deletion must be older than silenceMs
      });
      const [live] = await Promise.all([db.namespace("passing/").live(), held]);
      const shownAt: number[] = [];
      live.onChange(() => live.isCurrent && live.has("key") && shownAt.push(live.revision));
      await turnsCurrent(live);
      await other.put("passing/end", "value");
      await eventually("the last put", () => live.has("end"));
      assert.deepEqual(shownAt, []);
    },
    { silenceMs: 1000 },
  );

  await scene(
    "a store that starts over with lower revisions: watch throws, live shows the new content",
    async ({ db, other }) => {
      await other.put("wiped/gone", "");
      const reader = await watching(db, "wiped/key");
      const live = await db.namespace("wiped/").live();
      await servers.kill(0);
      await eventually("the map to admit that it is not current", () => !live.isCurrent);
      assert.equal(live.get("key"), "first");
      rmSync(servers.cluster.server(0).dataDir, { recursive: true });
      servers.restart(0);
      await until("a put", () => other.put("wiped/key", "again"));
      await eventually("the map to follow", () => live.get("key") === "again");
      assert.deepEqual([...live.keys()], ["key"]);
      await assert.rejects(reader.ended, { code: "compacted", message: servers.kind === "etcd" ? /went back/ : /another cluster/ });
    },
    { silenceMs: 1000 },
  );

  await scene("a store that goes back behind the revision of a catchUp: live shows the new content", async ({ db, relay, other }) => {
    const live = await db.namespace("rewound/").live();
    const asked = await db.namespace("rewound/").live();
    const opened = live.revision;
    for (let count = 0; count < 20; count++) {
      await other.put("elsewhere", "");
    }
    await Promise.all([live.catchUp(), asked.catchUp()]);
    relay.lose("everything");
    await servers.kill(0);
    rmSync(servers.cluster.server(0).dataDir, { recursive: true });
    servers.restart(0);
    await eventually("the revision at which the map was opened", async () => (await other.put("elsewhere", "")) >= opened);
    assert.ok((await other.put("rewound/key", "new")) < live.revision);
    relay.reset();
    await asked.catchUp(); // etcd has kept its id, so only the revision tells
    assert.equal(asked.get("key"), "new");
    await eventually("the map to follow", () => live.get("key") === "new");
  });

  await scene(
    "after a long outage, isCurrent waits for the missed changes although another map has lost its permission",
    async ({ relay }) => {
      const range = (prefix: string) => ({ key: btoa(`${prefix}/`), range_end: btoa(`${prefix}0`) });
      await servers.addUser("reader", "secret", "denied/");
      await servers.ask(0, "auth/role/grant", { name: "reader", perm: { permType: "READ", ...range("allowed") } });
      await servers.enableUsers();
      const root = patient(servers.endpoints, { login: { user: "root", password: ROOT_PASSWORD } });
      const db = patient(relay.endpoint, { silenceMs: 1000, login: { user: "reader", password: "secret" }, observe: () => {} });
      try {
        const [denied, allowed] = [await db.namespace("denied/").live(), await db.namespace("allowed/").live()];
        relay.lose("everything");
        await eventually("the map to admit that it is not current", () => !allowed.isCurrent);
        await writeBacklog(root, "allowed/");
        await servers.ask(0, "auth/role/revoke", { role: "reader", ...range("denied") });
        await pause(1000); // the outage must outlast silenceMs
        relay.reset();
        await turnsCurrent(allowed);
        assert.deepEqual([allowed.get("last"), denied.isCurrent], ["value", false]);
      } finally {
        await Promise.all([db.close(), root.close()]);
      }
    },
  );
});
