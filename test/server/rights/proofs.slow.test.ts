/**
 * Each cell of the table `ROWS`, which "Expiry and revocation" in docs/reference/access.md sums up. For each row, every proof starts calls
 * of all kinds over all its transports (`probes.ts`); then the event happens, and what became of the calls must be what the cell's word
 * means.
 */
import { deepEqual, equal } from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Admin } from "../../../src/api/gen/admin_pb.ts";
import { Auth, KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { present } from "../../../src/base/assert.ts";
import { secretOf } from "../../../src/grpc/tls/secret.ts";
import { type EmbeddedServer, type ServerOptions, startServer } from "../../../src/main/embedded/index.ts";
import { makeToken, TOKEN_MS } from "../../../src/main/http/token.ts";
import { sign } from "../../../src/main/tls/x509.ts";
import { freePorts, ROOT, SECRET, synod } from "../../support/processes.ts";
import { pause, until } from "../../support/wait.ts";
import { addUser, bytes, tokenOf } from "./people.ts";
import { type Kind, newConnections, type Outcome, type Probe, underWay } from "./probes.ts";
import { type Credentials, type Transport, Visitor } from "./visitor.ts";

const WORKS = { connection: ["works"], call: ["works"], request: ["works"], wait: ["works"] } as const;
const REFUSED = { connection: ["refused"], call: ["refused"] } as const;
const MEANINGS: Readonly<Record<string, Readonly<Record<Kind, readonly Outcome[]>>>> = {
  holds: WORKS,
  lapses: { ...REFUSED, request: ["resumes"], wait: ["resumes"] },
  "lapses if idle": WORKS, // the event waits for an idle token to end
  "expires for new calls": { ...REFUSED, request: ["resumes"], wait: ["works"] },
  "expires for new connections": { ...WORKS, connection: ["lost", "refused"] },
  "is cut off": { connection: ["lost", "refused"], call: ["lost"], request: ["lost"], wait: ["lost"] },
  "is denied": { ...REFUSED, request: ["refused"], wait: ["refused"] },
};

/** What each event does to each proof, in the words of `MEANINGS`. "-": the proof cannot exist before the event. */
const PROOFS = ["None", "Simple token", "JWT", "Certificate", "Secret", "Console's token"];
const ROWS = [
  ["`auth enable`", "lapses", "-", "-", "holds", "holds", "holds"],
  ["`auth disable`, then `auth enable`", "-", "lapses", "lapses", "holds", "holds", "holds"],
  ["its time is over", "-", "lapses if idle", "expires for new calls", "expires for new connections", "holds", "is cut off"],
  ["the user gets a new password", "-", "lapses", "lapses", "holds", "holds", "holds"],
  ["the user is deleted", "-", "lapses", "lapses", "lapses", "holds", "holds"],
  ["the user loses its role", "-", "is denied", "is denied", "is denied", "holds", "holds"],
  ["another user or role changes", "-", "holds", "holds", "holds", "holds", "holds"],
  ["the secret is replaced", "-", "holds", "holds", "holds", "is cut off", "is cut off"],
  ["`client_ca` is replaced", "-", "holds", "holds", "is cut off", "holds", "holds"],
  ["a restart", "-", "holds", "holds", "holds", "holds", "holds"],
  ["`synod recover`", "-", "lapses", "lapses", "holds", "holds", "holds"],
  ["`synod restore`", "-", "lapses", "lapses", "holds", "holds", "lapses"],
  ["`synod snapshot restore`", "-", "lapses", "lapses", "holds", "holds", "lapses"],
];

const testdata = (name: string): string => join(ROOT, "src/grpc/testdata", `${name}.pem`);
const newKey = () => generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey;
const authorityKey = newKey();
const authority = { key: authorityKey, cert: await sign({ kind: "authority", name: "CA" }, authorityKey, new Date(Date.now() + TOKEN_MS)) };
/** The callers have the second secret. The test itself has the first, which is never replaced. */
const OTHER_SECRET = "07e7".padEnd(64, "0");
const [ownSecret, secret] = [secretOf(Buffer.from(SECRET, "hex")), secretOf(Buffer.from(OTHER_SECRET, "hex"))];

/** A server with the user ada, whose proofs last `lifeMs`. */
class Site {
  readonly lifeMs: number;
  private readonly folder = mkdtempSync(join(tmpdir(), "synod-test-"));
  private readonly visitors: Visitor[] = [];
  private options: ServerOptions = {};
  private server: EmbeddedServer | undefined;
  private rootVisitor: Visitor | undefined;

  constructor(lifeMs: number) {
    this.lifeMs = lifeMs;
  }

  get root(): Visitor {
    return present(this.rootVisitor, "the server has started");
  }

  get addresses(): { readonly tls: string; readonly plain: string; readonly paxos: string } {
    const { myAddr = "", plainListen: [plain = ""] = [], myPaxos = "" } = this.options;
    return { tls: myAddr, plain, paxos: myPaxos };
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  write(name: string, text: string): string {
    writeFileSync(this.path(name), text, { mode: 0o600 });
    return this.path(name);
  }

  async found(hasJwts: boolean): Promise<void> {
    const [myAddr = "", myPaxos = "", plain = ""] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    this.options = {
      ...{ myAddr, myPaxos, plainListen: [plain], bcryptCost: 4, tokenTtlMs: this.lifeMs },
      ...{ cert: testdata("server"), key: testdata("server-key"), clientCa: this.write("ca", authority.cert) },
      secretFile: this.write("secret", `${SECRET}\n${OTHER_SECRET}\n`),
      ...(hasJwts && { jwtMethod: "HS256", jwtKey: this.write("jwt", SECRET) }),
    };
    await this.start("data");
    await addUser(this.root, "root");
    await addUser(this.root, "ada", { "app/": "READWRITE" });
  }

  async start(directory: string): Promise<void> {
    this.server = await startServer({ ...this.options, dataDir: this.path(directory) });
    this.rootVisitor = this.visit(this.addresses.tls, { security: { kind: "secret", secrets: [ownSecret] } });
    await until("the server to serve", () => this.root.call(KV.method.put, { key: bytes("started") }));
  }

  visit(address: string, credentials: Credentials): Visitor {
    const visitor = new Visitor(address, credentials);
    this.visitors.push(visitor);
    return visitor;
  }

  async run(...words: readonly string[]): Promise<void> {
    const { status, stderr } = await synod(words, { cwd: this.folder });
    equal(status, 0, stderr);
  }

  async stop(): Promise<void> {
    this.visitors.splice(0).forEach((visitor) => void visitor.close());
    await this.server?.stop();
  }

  async close(): Promise<void> {
    await this.stop();
    rmSync(this.folder, { recursive: true });
  }
}

type Shown = { readonly address: string; readonly credentials: Credentials; readonly transports: readonly Transport[] };
const ALL: readonly Transport[] = ["gRPC", "JSON", "WebSocket"];

async function byLogin({ root, addresses }: Site): Promise<Shown> {
  return { address: addresses.plain, credentials: { token: await tokenOf(root, "ada") }, transports: ALL };
}

/** Only gRPC has the secret, and only HTTP the console's token. */
const SHOW: Readonly<Record<string, (site: Site) => Promise<Shown> | Shown>> = {
  None: ({ addresses }) => ({ address: addresses.plain, credentials: {}, transports: ALL }),
  "Simple token": byLogin,
  JWT: byLogin,
  Certificate: async ({ addresses, lifeMs }) => {
    const key = newKey();
    const cert = await sign({ kind: "user", name: "ada" }, key, new Date(Date.now() + lifeMs), authority);
    const own = { cert, key: String(key.export({ type: "pkcs8", format: "pem" })) };
    const security = { kind: "certificate", ca: readFileSync(testdata("ca"), "utf8"), own } as const;
    return { address: addresses.tls, credentials: { security }, transports: ALL };
  },
  Secret: ({ addresses }) => ({
    address: addresses.tls,
    credentials: { security: { kind: "secret", secrets: [secret] } },
    transports: ["gRPC"],
  }),
  "Console's token": async ({ addresses, root, lifeMs }) => {
    const token = makeToken(secret, (await root.call(Admin.method.status, {})).clusterId, Date.now() + lifeMs);
    return { address: addresses.plain, credentials: { token }, transports: ["JSON", "WebSocket"] };
  },
};

/** Waits until a new connection with `proof` fails: servers read changed files only now and then. */
async function untilRefused(site: Site, proof: string): Promise<void> {
  const { address, credentials } = await present(SHOW[proof], "the proof is known")(site);
  await until(
    "the refusal",
    async () => (await site.visit(address, credentials).grpc(KV.method.range, { key: bytes("app/") })).code || null,
  );
}

/** Each look at a token would be a use of it, so each look takes a new one, and leaves it alone for longer. */
async function outliveToken(site: Site): Promise<void> {
  for (let idleMs = site.lifeMs * 1.5; ; idleMs *= 2) {
    const { address, credentials } = await byLogin(site);
    await pause(idleMs);
    if ((await site.visit(address, credentials).grpc(KV.method.range, { key: bytes("app/") })).text.endsWith("invalid auth token")) {
      return;
    }
  }
}

async function restore(site: Site, ...command: readonly string[]): Promise<void> {
  await site.run("backup", "backup.synod", "--endpoints", site.addresses.tls, "--secret-file", "secret");
  await site.stop();
  await site.run(...command, "backup.synod");
  await site.start("new");
}

/** `stops`: the server stops, which ends all calls. `isTime`: the proofs are made to last only a few seconds. */
type Event = { readonly happen: (site: Site) => Promise<unknown>; readonly stops?: true; readonly isTime?: true };

const enable = ({ root }: Site) => root.call(Auth.method.authEnable, {});
const EVENTS: Readonly<Record<string, Event>> = {
  "`auth enable`": { happen: enable },
  "`auth disable`, then `auth enable`": { happen: (site) => site.root.call(Auth.method.authDisable, {}).then(() => enable(site)) },
  "its time is over": { happen: outliveToken, isTime: true },
  "the user gets a new password": { happen: ({ root }) => root.call(Auth.method.userChangePassword, { name: "ada", password: "new" }) },
  "the user is deleted": { happen: ({ root }) => root.call(Auth.method.userDelete, { name: "ada" }) },
  "the user loses its role": { happen: ({ root }) => root.call(Auth.method.userRevokeRole, { name: "ada", role: "ada" }) },
  "another user or role changes": {
    happen: async ({ root }) => {
      await addUser(root, "bob", { "app/": "READ" });
      await root.call(Auth.method.userChangePassword, { name: "bob", password: "new" });
      await root.call(Auth.method.userDelete, { name: "bob" });
    },
  },
  "the secret is replaced": {
    happen: (site) => {
      site.write("secret", SECRET);
      return untilRefused(site, "Secret");
    },
  },
  "`client_ca` is replaced": {
    happen: (site) => {
      site.write("ca", readFileSync(testdata("other-ca"), "utf8"));
      return untilRefused(site, "Certificate");
    },
  },
  "a restart": { happen: (site) => site.stop().then(() => site.start("data")), stops: true },
  "`synod recover`": {
    happen: async (site) => {
      await site.stop();
      await site.run("recover", "--from", "data", "--to", "new", "--address", site.addresses.paxos, "--yes");
      await site.start("new");
    },
    stops: true,
  },
  "`synod restore`": { happen: (site) => restore(site, "restore", "--to", "new", "--address", site.addresses.paxos), stops: true },
  "`synod snapshot restore`": {
    happen: (site) => {
      const url = `http://${site.addresses.paxos}`;
      const member = ["--name", "a", "--initial-cluster", `a=${url}`, "--initial-advertise-peer-urls", url];
      return restore(site, "snapshot", "restore", "--data-dir", "new", ...member);
    },
    stops: true,
  },
};

type Cell = { readonly proof: string; readonly word: string };

/** What went otherwise than `cells` say. Undefined if the proofs expired before their calls were under way. */
async function faultsOf(site: Site, { happen, stops }: Event, cells: readonly Cell[]): Promise<readonly string[] | undefined> {
  await site.found(cells.some(({ proof }) => proof === "JWT"));
  if (happen !== enable) {
    await enable(site);
  }
  const begin = async ({ proof }: Cell): Promise<readonly Probe[]> => {
    const { address, credentials, transports } = await present(SHOW[proof], "the proof is known")(site);
    const setting = { connect: () => site.visit(address, credentials), transports, root: site.root, prefix: `app/${proof}/` };
    return [...(stops ? [] : await underWay(setting)), ...newConnections(setting)];
  };
  // Certificates and tokens count whole seconds.
  const endsAtMs = Date.now() + site.lifeMs - 1000;
  const probes = await Promise.all(cells.map(begin)).catch((error: unknown) => (Date.now() < endsAtMs ? Promise.reject(error) : []));
  if (Date.now() >= endsAtMs) {
    return undefined;
  }
  await happen(site);
  const faults = cells.flatMap(({ proof, word }, i) =>
    present(probes[i], "the proof has calls").map(async ({ kind, name, outcome }) => {
      const [found, allowed]: [string, readonly string[]] = [await outcome(), MEANINGS[word]?.[kind] ?? []];
      return allowed.includes(found) ? [] : [`${proof}, ${kind}, ${name}: ${found}, not ${allowed.join(" or ")}`];
    }),
  );
  return (await Promise.all(faults)).flat();
}

async function check(event: Event, cells: readonly Cell[]): Promise<readonly string[]> {
  for (let lifeMs = event.isTime ? 3000 : TOKEN_MS; ; lifeMs *= 2) {
    const site = new Site(lifeMs);
    const faults = await faultsOf(site, event, cells).finally(() => site.close());
    if (faults !== undefined) {
      return faults;
    }
  }
}

test("the table has the events, proofs and words that are tested", () => {
  deepEqual(
    [ROWS.map(([event]) => event), PROOFS, new Set(ROWS.flatMap((row) => row.slice(1)))],
    [Object.keys(EVENTS), Object.keys(SHOW), new Set(["-", ...Object.keys(MEANINGS)])],
  );
});

for (const [name = "", ...words] of ROWS) {
  test(name, async () => {
    const cells = PROOFS.map((proof, i) => ({ proof, word: words[i] ?? "" })).filter(({ word }) => word !== "-");
    // A server has one kind of tokens.
    const groups = [cells.filter(({ proof }) => proof !== "JWT"), cells.filter(({ proof }) => proof === "JWT")];
    const event = present(EVENTS[name], "the event is known");
    deepEqual((await Promise.all(groups.filter(({ length }) => length > 0).map((group) => check(event, group)))).flat(), []);
  });
}
