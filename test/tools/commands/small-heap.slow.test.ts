// Only in a full run.
/**
 * Commands on more keys than their heap holds as objects. Each must finish, or refuse before it writes. A small heap stands in for
 * millions of keys; `npm run bench -- keys` has those.
 */
import { deepEqual, equal, match } from "node:assert/strict";
import { after, test } from "node:test";
import { Caller } from "../../../src/client/calls/caller.ts";
import { Lease } from "../../../src/client/wire/etcd.ts";
import { fillKeys, keyAt } from "../../support/fill-keys.ts";
import { synod } from "../../support/processes.ts";
import { User } from "./user.ts";

const KEYS = 330_000;
const LEASE = 7n;
const IN_PARTS = "several runs with longer prefixes";
const user = await User.create();
const heapOf = (mib: number) => ({
  env: { NODE_OPTIONS: `--max-old-space-size=${mib} --max-semi-space-size=1`, VISUAL: "sed -i 2s/v/w/" },
});
const SMALL = heapOf(40);
const keys = Array.from({ length: KEYS }, (_, at) => `${keyAt(at)}/`);

const caller = new Caller(user.cluster.endpoints, { timeoutMs: 30_000 });
after(() => caller.close());
await fillKeys(caller, KEYS, (at) => ({ key: Buffer.from(keys[at] as string), value: Buffer.from("v") }));
const filled = await user.db.revision();

/** `fitsMib` is a heap that `Room` finds just large enough, which it then has to be. */
async function assertLimit(words: string, remedy: string, fitsMib: number): Promise<void> {
  const before = await user.db.revision();
  const run = (mib: number) => synod([...words.split(" "), "--endpoints", user.cluster.endpoints.join()], heapOf(mib));
  const { status, stderr } = await run(fitsMib - 20);
  match(
    stderr,
    new RegExp(`^Error: \\d+ \\w+ fill the [\\d.]+ MiB of memory that Node gives this command\ntry: ${remedy}, or more memory`),
  );
  deepEqual([status, await user.db.revision()], [1, before]);
  const fitting = await run(fitsMib);
  equal(fitting.status, 0, fitting.stderr);
}

test("ls prints each folder once, also one that reaches over the end of a part", async () => {
  const folders = JSON.parse(await user.output("ls k/ -w json", SMALL));
  deepEqual(
    folders,
    keys.map((prefix) => ({ prefix, count: 1 })),
  );
  await fillKeys(caller, 36_000, (at) => ({ key: Buffer.from(`${keyAt(Math.floor(at / 3)).replace("k", "three")}/${at % 3}`) }));
  equal(
    await user.output("ls three/", SMALL),
    keys
      .slice(0, 12_000)
      .map((key) => `${key.slice(2)}  3 keys\n`)
      .join(""),
  );
});

test("get prints a long table", async () => {
  const table = await user.output("get k/ --prefix -w table", SMALL);
  equal(table, `KEY         VALUE\n${keys.map((key) => `${key}  v\n`).join("")}`);
});

test("diff prints JSON as it reads", async () => {
  equal(JSON.parse(await user.output("diff k/ --rev 1 -w json", SMALL)).length, KEYS);
  equal(await user.output(`diff k/ --rev ${filled} -w json`), "[]\n");
});

test("import plans to prune all keys", async () => {
  const { stderr } = await user.run("import k/ --prune --dry-run", { ...SMALL, input: '{"new": ""}' });
  equal(stderr, `Dry run: ${KEYS + 1} keys would change.\n`);
});

test("revert refuses a plan that it cannot hold", () => assertLimit("revert k/ --prefix --rev 1 --dry-run", IN_PARTS, 385));

test("du refuses folders that it cannot hold", () => assertLimit("du", "a lower --depth or a longer prefix", 152));

test("edit refuses a folder that it cannot hold", () => assertLimit("edit k/", "a smaller folder", 530));

test("a deletion of all keys is watched in parts, and reverted only as a whole", async () => {
  await user.db.put(keys[0] as string, "v");
  await user.db.deleteRange({ prefix: "k/" });
  const deleted = await user.db.revision();
  await assertLimit("revert k/ --prefix --dry-run", IN_PARTS, 385);
  const { stderr } = await user.run("revert k/ --prefix --dry-run");
  equal(stderr, `Undoing the deletion of ${KEYS} keys at revision ${deleted}.\nDry run: ${KEYS} keys would change.\n`);
  const watch = `synodctl watch k/ --prefix --prev-kv --rev ${deleted}`;
  const lines = await user.shell(`head -n ${5 * KEYS} <(NODE_OPTIONS='${heapOf(140).env.NODE_OPTIONS}' exec ${watch}); kill $!`);
  equal(lines, keys.map((key) => `DELETE\n${key}\nv\n${key}\n\n`).join(""));
});

test("revert counts a key once, however often the history has deleted it", async () => {
  const start = await user.db.revision();
  for (let round = 0; round < 150; round++) {
    await fillKeys(caller, 1000, (at) => ({ key: Buffer.from(`queue/${at}`) }));
    await user.db.deleteRange({ prefix: "queue/" });
  }
  match((await user.run("revert queue/ --prefix --dry-run", heapOf(128))).stderr, /^Dry run: 1000 keys would change\.$/m);
  const { status, stderr } = await user.run(`revert queue/ --prefix --rev ${start} --to ${start} --dry-run`, SMALL);
  equal(status, 0, stderr);
});

test("the keys of a lease are listed", async () => {
  await caller.write(Lease.grant, { id: LEASE, ttl: 3600 });
  await fillKeys(caller, KEYS, (at) => ({ key: Buffer.from(keys[at] as string), lease: LEASE }));
  const line = await user.output(`lease timetolive ${LEASE} --keys`, SMALL);
  deepEqual(/attached keys\(\[(.*)\]\)\n/.exec(line)?.[1]?.split(" ").sort(), keys);
  equal((await user.run(`lease revoke ${LEASE} --dry-run`, SMALL)).stderr, `Dry run: ${KEYS} keys would change.\n`);
});
