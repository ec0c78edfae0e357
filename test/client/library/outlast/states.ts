/** The columns of the table in outlast.slow.test.ts: each passing state of a store, and the mistakes that a loop must not wait out. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { FENCE_ID } from "../../../../src/base/fence.ts";
import type { Client, ConnectOptions, StoreErrorCode } from "../../../../src/client/index.ts";
import { freePorts, ROOT, SYNOD } from "../../../support/processes.ts";
import type { Relay } from "../../../support/relay.ts";
import { restoring, runTool } from "../../../support/snapshots.ts";
import { CHEAP_LOGINS, type Kind, ROOT_PASSWORD, type Servers, type StoreOptions } from "../../../support/stores.ts";
import { NAME } from "./loops.ts";

export type Stage = {
  readonly servers: Servers;
  /** Leads to the first server. The clients under test dial it. */
  readonly relay: Relay;
  /** A client that is not under test. */
  readonly other: Client;
  /** The prefixes of the cells. */
  readonly namespaces: readonly string[];
  /** Disposed of when the table is done. */
  readonly cleanUp: AsyncDisposableStack;
};

/** A state at one cluster. `client` has the options of the clients under test. */
export type Play = { readonly client?: ConnectOptions; readonly endpoint?: string; begin?(): unknown; end?(): unknown };

export type State = {
  readonly title: string;
  readonly only?: Kind;
  /** Whether short runs have it too. */
  readonly isQuick?: boolean;
  readonly servers?: StoreOptions;
  /** The options of every client. */
  readonly access?: ConnectOptions;
  /** The codes with which a single write fails. */
  readonly codes?: readonly StoreErrorCode[];
  /** Even a loop that only reads meets it. */
  readonly stopsReads?: boolean;
  /** What a loop tells `observe` if it waits. */
  readonly warning?: RegExp;
  /** These loops fail if they start during it. */
  readonly turnsAway?: "all" | "those that queue";
  /** No loop can have started before it. */
  readonly isAtStart?: boolean;
  /** The call that starts a loop outlasts it too. */
  readonly delaysCalls?: boolean;
  /** What a restore brings back. */
  readonly restores?: "all" | "nothing of the loops";
  /** Called before any loop starts. */
  prepare(stage: Stage): Play | Promise<Play>;
};

const pemPath = (name: string): string => join(ROOT, "src/grpc/testdata", `${name}.pem`);
const pem = (name: string): string => readFileSync(pemPath(name), "utf8");
const pairOf = (name: string) => ({ cert: pem(name), key: pem(`${name}-key`) });
const QUOTA_BYTES = 256 * 1024;
/** The warning about a slow first connection. */
export const SLOW = /no answer within/;

function alarm(kind: "CORRUPT" | "NOSPACE", memberID: bigint): State["prepare"] {
  return ({ servers }) => {
    const set = (action: string) => servers.ask(0, "maintenance/alarm", { action, alarm: kind, memberID: String(memberID) });
    return { begin: () => set("ACTIVATE"), end: () => set("DEACTIVATE") };
  };
}

/** Puts ever smaller values, until not even an empty one fits. */
async function fill(other: Client): Promise<void> {
  for (let count = 0, bytes = QUOTA_BYTES / 8; bytes >= 1; count++) {
    await other.put(`filler/${count}`, "x".repeat(bytes - 1)).catch((error) => {
      assert.equal(error.code, "no-space");
      bytes /= 2;
    });
  }
}

function restore(restores: NonNullable<State["restores"]>): State {
  return {
    title: `a restore of ${restores}`,
    codes: ["connection"],
    stopsReads: true,
    turnsAway: "all",
    restores,
    async prepare({ servers, relay, cleanUp }) {
      const file = join(servers.cluster.folder, "saved.db");
      const save = () => runTool([SYNOD, "snapshot", "save", file, `--endpoints=${servers.endpoint(0)}`]);
      await (restores === "all" || save());
      return {
        async begin() {
          await (restores === "all" && save());
          await servers.kill(0);
        },
        async end() {
          const { servers: restored, command } = await restoring(servers.kind, file, "etcd");
          cleanUp.defer(() => restored.close());
          await runTool(command);
          restored.restart(0);
          await restored.leader();
          relay.address = restored.endpoint(0);
        },
      };
    },
  };
}

export const RENEWED_CERTIFICATE: State = {
  title: "a certificate that is refused until it is renewed",
  isQuick: true,
  servers: {
    ca: pem("ca"),
    own: pairOf("client"),
    byEtcdFlags: true,
    etcdFlags: [
      "--cert-file",
      pemPath("server"),
      "--key-file",
      pemPath("server-key"),
      "--trusted-ca-file",
      pemPath("ca"),
      "--client-cert-auth",
    ],
  },
  access: { tls: { ca: pem("ca"), ...pairOf("client") } },
  codes: ["unauthenticated", "connection"],
  stopsReads: true,
  warning: /certificate/,
  turnsAway: "all",
  prepare({ relay }) {
    let name = "client";
    return {
      client: { tls: () => ({ ca: pem("ca"), ...pairOf(name) }) },
      begin() {
        name = "other";
        relay.reset();
      },
      end() {
        name = "client";
      },
    };
  },
};

function wrongLogin(title: string, code: StoreErrorCode, password: string): State {
  return {
    title,
    servers: CHEAP_LOGINS,
    access: { login: { user: "root", password: ROOT_PASSWORD } },
    codes: [code],
    turnsAway: "all",
    isAtStart: true,
    async prepare({ servers }) {
      await servers.addUser("ann", "secret", "ann/");
      await servers.enableUsers();
      return { client: { login: { user: "ann", password } } };
    },
  };
}

export const STATES: readonly State[] = [
  { title: "a fence", isQuick: true, codes: ["refused"], warning: /fenced|corrupt cluster/, prepare: alarm("CORRUPT", FENCE_ID) },
  { title: "the alarm CORRUPT", only: "etcd", codes: ["refused"], warning: /corrupt cluster/, prepare: alarm("CORRUPT", 1n) },
  { title: "the alarm NOSPACE", codes: ["no-space"], warning: /space/i, prepare: alarm("NOSPACE", 1n) },
  {
    title: "a full store",
    only: "Synod", // a full etcd raises NOSPACE
    servers: { settings: { quota_bytes: QUOTA_BYTES } },
    codes: ["no-space"],
    warning: /full/,
    prepare: ({ other }) => ({ begin: () => fill(other), end: () => other.deleteRange({ prefix: "filler/" }) }),
  },
  {
    title: "a lost quorum",
    servers: { size: 3, settings: { remove_after_ms: 0 } },
    codes: ["unavailable", "timeout"],
    stopsReads: true,
    prepare: ({ servers }) => ({
      client: { timeoutMs: 1000 },
      begin: () => Promise.all([servers.kill(1), servers.kill(2)]),
      end() {
        servers.restart(1);
        servers.restart(2);
        return servers.leader();
      },
    }),
  },
  restore("all"),
  restore("nothing of the loops"),
  RENEWED_CERTIFICATE,
  {
    title: "a slow first connection",
    isQuick: true,
    codes: ["connection"],
    warning: SLOW,
    isAtStart: true,
    delaysCalls: true,
    prepare: ({ relay }) => ({
      client: { dialTimeoutMs: 1000 },
      begin() {
        relay.delayMs = 2000;
      },
      end() {
        relay.delayMs = 0;
      },
    }),
  },
  {
    title: "a stray key",
    isQuick: true,
    warning: /stray/,
    turnsAway: "those that queue",
    prepare({ other, namespaces }) {
      const keys = namespaces.map((namespace) => `${namespace}${NAME}/waiting/now/stray`);
      return {
        begin: () => Promise.all(keys.map((key) => other.put(key, "no JSON"))),
        end: () => Promise.all(keys.map((key) => other.delete(key))),
      };
    },
  },
  wrongLogin("a wrong password", "unauthenticated", "wrong"),
  wrongLogin("a missing right", "permission-denied", "secret"),
  {
    title: "an address where nobody listens",
    only: "Synod",
    codes: ["connection"],
    turnsAway: "all",
    isAtStart: true,
    prepare: async () => ({ endpoint: `127.0.0.1:${await freePorts(1)}` }),
  },
  {
    title: "the address of another program",
    only: "Synod",
    codes: ["connection"],
    turnsAway: "all",
    isAtStart: true,
    async prepare({ cleanUp }) {
      const web = cleanUp.use(createServer().listen(0, "127.0.0.1"));
      await once(web, "listening");
      return { endpoint: `127.0.0.1:${(web.address() as AddressInfo).port}` };
    },
  },
];
