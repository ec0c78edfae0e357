/**
 * `npm run bench -- users`: what users cost. First the rates of puts and gets with users on and off, in turns. Then a storm of logins at the
 * coordinator, beside a client that writes steadily. `--write` puts the result into bench/results/; `--smoke` only shows that it runs.
 * `--compare` takes a folder with another build, and measures the rates of both with users on.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { hashSync } from "bcryptjs";
import { Auth, KV, Maintenance } from "../src/api/gen/etcd/rpc_pb.js";
import { ApiClient } from "../test/support/api-client.js";
import { flagsOf } from "../test/support/flags.js";
import { MACHINE_TEXT, tableOf, writeResult } from "../test/support/page.js";
import { ROOT } from "../test/support/processes.js";
import type { Servers } from "../test/support/stores.js";
import { Contest, type Pace } from "./contest.js";
import { KEY_PREFIX } from "./load/messages.js";
import { Tally } from "./load/tally.js";
import { numberText, ratiosOf } from "./report.js";
import { ROWS } from "./rows.js";
import { spread } from "./statistics.js";
import { type System, start, synodAt } from "./systems.js";

const PACE: Pace = {
  rounds: 8,
  clusterWarmUpMs: 8000,
  firstWarmUpMs: 1500,
  warmUpMs: 150,
  measureMs: 800,
  productionMs: 0,
  ageMs: 0,
  idleMs: 0,
  faultMs: 0,
};
const SMOKE: Pace = { ...PACE, rounds: 1, clusterWarmUpMs: 100, firstWarmUpMs: 100, measureMs: 100 };
const RATE_ROWS = ROWS.filter(({ name }) => name === "put 16x16" || name === "get 16x16");
const LOGINS = 200;
const PASSWORD = "a password";
/** The default of Synod and of etcd. */
const BCRYPT_COST = 10;
const LOGIN_MS_MAX = 60_000;
const POLITE_EVERY_MS = 10;
const CALM_MS = 2000;

/** The load runs as a user without the role root, whose rights must be looked up. */
async function logInAsApp(servers: Servers): Promise<void> {
  await servers.enableUsers();
  await servers.addUser("app", PASSWORD, KEY_PREFIX);
  await servers.logIn("app", PASSWORD);
}

/** Against the same system without users, or against `other` with them. */
async function measureRates(system: System, pace: Pace, other?: System): Promise<string> {
  const against = other === undefined ? { ...system, name: "off" } : { ...other, name: other.version, prepare: logInAsApp };
  const sides = [{ ...system, name: "users on", prepare: logInAsApp }, against];
  const contest = new Contest(pace);
  const lines: string[][] = [];
  try {
    for (const row of RATE_ROWS) {
      const figures = await contest.measure(row, sides);
      const medians = (name: "perSecond" | "coordinatorMicros"): readonly string[] =>
        figures.map((side) => numberText(spread(side.map((turn) => turn[name] ?? Number.NaN)).median));
      const { median, min, max } = spread(ratiosOf(row, figures));
      const range = `${min.toFixed(2)} to ${max.toFixed(2)}`;
      lines.push([row.name, ...medians("perSecond"), median.toFixed(3), range, medians("coordinatorMicros").join(" / ")]);
    }
  } finally {
    await contest.close();
  }
  const table = tableOf(["load", "users on, /s", `${against.name}, /s`, `on / ${against.name}`, "range", "coordinator µs"], lines);
  return [table, ...contest.repeated].join("\n\n");
}

/** Puts at a steady rate until `done`, without waiting for answers. Returns the cells of its latencies. */
async function writePolitely(client: ApiClient, done: Promise<unknown>): Promise<readonly string[]> {
  const tally = new Tally();
  const puts: Promise<unknown>[] = [];
  const timer = setInterval(() => {
    const sentAt = performance.now();
    puts.push(client.call(KV.method.put, { key: Buffer.from(`${KEY_PREFIX}polite`) }).then(() => tally.good(sentAt), String));
  }, POLITE_EVERY_MS);
  await done.finally(() => clearInterval(timer));
  await Promise.all(puts);
  return [`${puts.length}`, `${puts.length - tally.count}`, ...tally.quantiles(tally.count, [0.5, 0.99, 1]).map(numberText)];
}

/** Every login is the first of its user, on a connection of its own, so no password is remembered. */
async function measureStorm(servers: Servers, logins: number): Promise<string> {
  const names = Array.from({ length: logins }, (_, i) => `user${i}`);
  const hashedPassword = btoa(hashSync(PASSWORD, BCRYPT_COST));
  await Promise.all(names.map((name) => servers.ask(0, "auth/user/add", { name, hashedPassword })));
  await logInAsApp(servers);
  const endpoint = servers.endpoint(await servers.leader());
  const polite = Object.assign(new ApiClient(endpoint), { token: servers.token });
  const clients = names.map((name) => ({ name, client: new ApiClient(endpoint) }));
  const term = async (): Promise<bigint> => (await polite.call(Maintenance.method.status, {})).raftTerm;
  try {
    await writePolitely(polite, sleep(CALM_MS)); // warms the servers up
    const calm = await writePolitely(polite, sleep(CALM_MS));
    const [termBefore, from] = [await term(), performance.now()];
    const storm = Promise.allSettled(
      clients.map(({ name, client }) => client.call(Auth.method.authenticate, { name, password: PASSWORD }, LOGIN_MS_MAX)),
    );
    const stormy = await writePolitely(polite, storm);
    const seconds = numberText((performance.now() - from) / 1000);
    const failures = (await storm).flatMap((login) => (login.status === "rejected" ? [`${login.reason}`] : []));
    const isSame = servers.endpoint(await servers.leader()) === endpoint && (await term()) === termBefore;
    process.exitCode = isSame ? 0 : 1;
    const outcome = `${logins - failures.length} succeeded within ${seconds} s, with ${isSame ? "no election" : "AN ELECTION"}.`;
    const rows = [
      ["before", ...calm],
      ["during the logins", ...stormy],
    ];
    const table = tableOf([`a put every ${POLITE_EVERY_MS} ms`, "puts", "failed", "p50 ms", "p99 ms", "slowest"], rows);
    return [`Of ${logins} first logins at once at the coordinator, ${outcome}`, ...new Set(failures), table].join("\n\n");
  } finally {
    for (const client of [polite, ...clients.map((one) => one.client)]) {
      client.close();
    }
  }
}

const options = { write: { type: "boolean" }, smoke: { type: "boolean" }, compare: { type: "string" } } as const;
const { write, smoke, compare } = flagsOf(
  () => parseArgs({ options }).values,
  "npm run bench -- users [--write | --smoke | --compare FOLDER]",
);
const system = synodAt(ROOT);
const pace = smoke ? SMOKE : PACE;
const rates = await measureRates(system, pace, compare === undefined ? undefined : synodAt(compare));
const servers = await start(system, 3);
const storm = await measureStorm(servers, smoke ? 10 : LOGINS).finally(() => servers.close());
const text = `Synod ${system.version}, three servers, medians of ${pace.rounds} rounds. ${MACHINE_TEXT}\n\n${rates}\n\n${storm}`;
console.log(text);
if (write && !smoke && compare === undefined) {
  writeResult("users.md", text);
}
