/** The commands, beside etcdctl and etcdutl. Where etcdctl lacks one, it only reads the keys that the command needs. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { KV, Maintenance } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { eachOf, until } from "../../../test/support/wait.ts";
import { runCommand, runUntil } from "../command-line.ts";
import { checkBytes, countUnder, type Pair, putAll } from "../pairs.ts";
import { type Case, casesOf, type Operation, type Place, type Row, type Scene } from "../row.ts";
import { KEYS, type Keys, PREFIX } from "./ranges.ts";
import { checkSnapshot, checkValues } from "./upkeep.ts";

type Pairs = readonly Pick<Pair, "key" | "value">[];
type Stored = { readonly pairs: Pairs };
type Check = (output: string) => void;

const GET_ALL = ["get", PREFIX, "--prefix"];
const isEtcd = ({ system }: Place): boolean => system.kind === "etcd";
const pathOf = ({ servers }: Place, name: string): string => join(servers.cluster.folder, name);
const linesOf = (pairs: Pairs): string => pairs.map(({ key, value }) => `${key}\n${value}\n`).join("");
const objectOf = (pairs: Pairs): object => Object.fromEntries(pairs.map(({ key, value }) => [`${key}`.slice(PREFIX.length), `${value}`]));
const bytesOf = (pairs: Pairs): number => pairs.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
const exactly = (wanted: string) => (output: string) => checkBytes(Buffer.from(output), Buffer.from(wanted), "the output");
const matching = (wanted: RegExp) => (output: string) => assert.match(output, wanted);

/** An output with the same bytes as the last one that passed `check` is not checked again. */
function prints(place: Place, words: readonly string[], check: Check, input?: string): Operation {
  let right: Buffer | undefined;
  return async () => {
    const output = await runCommand(place, words, input);
    if (!right?.equals(output)) {
      check(output.toString());
      right = output;
    }
  };
}

const getAll = (place: Place, { pairs }: Stored): Operation => prints(place, GET_ALL, exactly(linesOf(pairs)));
const getKeys = (place: Place, { pairs }: Stored): Operation =>
  prints(place, [...GET_ALL, "--keys-only"], exactly(pairs.map(({ key }) => `${key}\n\n`).join("")));

function getJson(place: Place, { pairs }: Stored): Operation {
  return prints(place, [...GET_ALL, "-w", "json"], (output) => {
    const { kvs }: { kvs: { key: string; value: string }[] } = JSON.parse(output);
    exactly(linesOf(pairs))(kvs.map(({ key, value }) => `${atob(key)}\n${atob(value)}\n`).join(""));
  });
}

function getFields(place: Place, { pairs }: Stored): Operation {
  return prints(place, [...GET_ALL, "-w", "fields"], (output) => {
    exactly(linesOf(pairs))(Array.from(output.matchAll(/^"(?:Key|Value)" : "(.*)"$/gm), ([, text]) => `${text}\n`).join(""));
  });
}

/** A command that only Synod has, and what etcdctl does in its place. */
function own(name: string, check: (output: string, pairs: Pairs) => void, inItsPlace = getAll) {
  return (place: Place, stored: Stored): Operation =>
    isEtcd(place) ? inItsPlace(place, stored) : prints(place, [name, PREFIX], (output) => check(output, stored.pairs));
}

const total = (output: string, counts: RegExp): number => [...output.matchAll(counts)].reduce((sum, [, count]) => sum + Number(count), 0);
const exported = own("export", (output, pairs) => exactly(JSON.stringify(objectOf(pairs)))(JSON.stringify(JSON.parse(output))));
const ls = own("ls", (output, pairs) => assert.equal(total(output, /(\d+) keys?$/gm), pairs.length, "the keys in all folders"), getKeys);
const du = own("du", (output, pairs) =>
  assert.equal(total(output, /"bytes":(\d+)/g), bytesOf(pairs) + 96 * pairs.length, "the bytes in all folders"),
);
const tree = own("tree", (output, pairs) => {
  const leaves = Array.from(output.matchAll(/─ (\S+) = (\w{20})/g), ([, name, value]) => `${name}${value}`);
  exactly(pairs.map(({ key, value }) => `${`${key}`.split("/").at(-1)}${value.subarray(0, 20)}`).join())(leaves.join());
});

/** Prints every change since the store was empty. */
function watch(place: Place, { pairs, old }: Keys): Operation {
  const changes = [...old, ...pairs.filter(({ version }) => version > 1)];
  const wanted = changes.map(({ key, value }) => `PUT\n${key}\n${value}\n`);
  const wantedBytes = wanted.join("").length;
  const sortedText = wanted.sort().join("");
  let right: Buffer | undefined;
  const readAll = async (output: AsyncIterable<Buffer>): Promise<void> => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of output) {
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes >= wantedBytes) {
        break;
      }
    }
    const printed = Buffer.concat(chunks);
    if (!right?.equals(printed)) {
      exactly(sortedText)(
        printed
          .toString()
          .split(/^(?=PUT$)/m)
          .sort()
          .join(""),
      );
      right = printed;
    }
  };
  return () => runUntil(place, ["watch", PREFIX, "--prefix", "--rev=1"], readAll);
}

function snapshotSave(place: Place, { pairs }: Keys): Operation {
  const file = pathOf(place, "saved.db");
  return async () => {
    await runCommand(place, ["snapshot", "save", file]);
    checkSnapshot(readFileSync(file), pairs);
    rmSync(file);
  };
}

/** Each store's tool reads that store's snapshot. Both are in etcd's format. */
async function snapshotFile(place: Place): Promise<string> {
  const parts = await place.grpc.open(Maintenance.method.snapshot, {}).answers.rest();
  const file = pathOf(place, "snapshot.db");
  writeFileSync(file, Buffer.concat(parts.map(({ blob }) => blob)));
  return file;
}

async function snapshotStatus(place: Place, { pairs, revision }: Keys): Promise<Operation> {
  return prints(place, ["snapshot", "status", await snapshotFile(place), "-w", "json"], (output) => {
    const status = JSON.parse(output);
    assert.deepEqual([status.revision, status.totalKey], [revision, pairs.length], "the revision and the number of keys");
  });
}

async function snapshotRestore(place: Place, { pairs }: Keys): Promise<Operation> {
  const [file, folder] = [await snapshotFile(place), pathOf(place, "restored")];
  return async () => {
    await runCommand(place, ["snapshot", "restore", file, "--data-dir", folder]);
    const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
    const restored = Buffer.concat(files.map(({ parentPath, name }) => readFileSync(join(parentPath, name))));
    assert.ok(restored.length > bytesOf(pairs), "the restored directory is too small for the data");
    checkValues(restored, pairs);
    rmSync(folder, { recursive: true });
  };
}

/** etcdctl cannot import, so on that side only the server counts, which gets the same keys in transactions. */
function imported(place: Place): Operation {
  const { input } = place;
  const pairs = input.keys(PREFIX, input.sized(10_000)).map((key) => ({ key, value: input.value() }));
  const file = pathOf(place, "import.json");
  writeFileSync(file, JSON.stringify(objectOf(pairs)));
  return async (turn) => {
    const prefix = `/${turn}${PREFIX}`;
    await (isEtcd(place)
      ? putAll(
          place,
          pairs.map(({ key }) => Buffer.from(`/${turn}${key}`)),
        )
      : runCommand(place, ["import", prefix, file]));
    assert.equal(await countUnder(place, prefix), pairs.length, "the number of imported keys");
  };
}

/** 50 values of 100 KB. */
const VALUES: Scene<Stored> = {
  async fill({ grpc, input }) {
    const pairs = input.keys(PREFIX, input.sized(50)).map((key) => ({ key, value: input.text(100_000) }));
    await eachOf(pairs, 4, async (pair) => void (await grpc.call(KV.method.put, pair)));
    return { pairs };
  },
};

/** Copies the keys to another prefix of the same store. */
function mirror(place: Place, { pairs }: Stored): Operation {
  return (turn) => {
    const prefix = `/copy-${turn}/`;
    const words = ["make-mirror", place.address, `--prefix=${PREFIX}`, `--dest-prefix=${prefix}`];
    return runUntil(place, words, async () => {
      await until("the copy", async () => (await countUnder(place, prefix)) === pairs.length || null);
    });
  };
}

const CITY = { key: Buffer.from("city"), value: Buffer.from("Paris") };
const ONE_KEY: Scene<unknown> = { fill: ({ grpc }) => grpc.call(KV.method.put, CITY) };

function small(words: string, wanted: RegExp, input?: string): Row<unknown> {
  const name = `small/${words.replace(/ [^a-z].*/, "").replace(" ", "-")}`;
  return { name, isFixed: true, work: (place) => prints(place, words.split(" "), matching(wanted), input) };
}

function del(place: Place): Operation {
  const run = prints(place, ["del", place.prefix], exactly("1\n"));
  return (turn, lane) => place.grpc.call(KV.method.put, { key: Buffer.from(place.prefix) }).then(() => run(turn, lane));
}

const asCommands = <Data>(scene: Scene<Data>, rows: readonly Row<Data>[]): readonly Case[] =>
  casesOf(
    scene,
    rows.map((row) => ({ ...row, via: ["command"] })),
  );

export const COMMANDS: readonly Case[] = [
  ...asCommands(KEYS, [
    { name: "bulk/get", work: getAll },
    { name: "bulk/get-keys-only", work: getKeys },
    { name: "bulk/get-json", work: getJson },
    { name: "bulk/get-fields", work: getFields },
    { name: "bulk/export", work: exported },
    { name: "bulk/ls", work: ls },
    { name: "bulk/tree", work: tree },
    { name: "bulk/du", work: du },
    { name: "bulk/watch", work: watch },
    { name: "bulk/snapshot-save", work: snapshotSave },
    { name: "bulk/snapshot-status", work: snapshotStatus },
    { name: "bulk/snapshot-restore", work: snapshotRestore },
  ]),
  ...asCommands({ fill: async () => {} }, [{ name: "bulk/import", work: imported }]),
  ...asCommands(VALUES, [
    { name: "values/get", work: getAll },
    { name: "values/export", work: exported },
    { name: "values/make-mirror", work: mirror },
  ]),
  ...asCommands(ONE_KEY, [
    { name: "small/get", isFixed: true, work: (place) => prints(place, ["get", `${CITY.key}`], exactly(linesOf([CITY]))) },
    { name: "small/del", isFixed: true, work: del },
    small("put /key value", /^OK\n$/),
    small("txn", /^SUCCESS\n/, 'value("city") = "Paris"\n\nput /key value\n\nget city\n\n'),
    small("lease grant 600", /granted with TTL\(600s\)/),
    small("lock /lock echo held", /^held\n$/),
    small("member list -w json", /"members":\[\{/),
    small("endpoint status -w json", /"dbSize"/),
  ]),
];
