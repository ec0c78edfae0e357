/**
 * The users of a campaign, and callers without a right who poll every server: one without a login, and one whose right has ended. Neither
 * may ever be answered, whether the server starts, replays its log or has an empty disk. A server that is behind may not know yet that a
 * right has ended, so each is polled with a token whose end it has applied.
 */
import { Auth, KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { GRPC_STATUS } from "../../../src/grpc/terms/status.ts";
import { ApiClient } from "../../support/api-client.ts";
import { eachOf, pause } from "../../support/wait.ts";

/** The user of all clients that read and write. */
export const APP = { user: "app", password: "app's password" } as const;
const ROOT = { user: "root", password: "root's password" } as const;
const READ_WRITE = 2;
const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const SECRET_KEY = Buffer.from("for users only");

const CALL_MS = 3000;
/** For each of the thousands of calls that prepare a fault: one that fails leaves the fault out. */
const SETUP_MS = 15_000;
/** A server that is down is polled often, to meet its first moments. */
const AFTER_REFUSAL_MS = 200;
const AFTER_FAILURE_MS = 10;
const REFUSALS: readonly unknown[] = [GRPC_STATUS.INVALID_ARGUMENT, GRPC_STATUS.PERMISSION_DENIED, GRPC_STATUS.UNAUTHENTICATED];
/** Writes between the grant of a right and its end. A restarting server needs several turns of its event loop to apply them. */
const BACKLOG = { puts: 3000, keys: 100, width: 300, value: Buffer.alloc(100, "b") };

/** Tokens that last for the whole campaign. */
export type Tokens = { readonly root: string; readonly app: string };
/** How a right ends. */
export type Ending = "user-deleted" | "role-revoked";

/** Stores a key, adds root and `APP`, and turns users on. */
export async function enableUsers(endpoint: string): Promise<Tokens> {
  const client = new ApiClient(endpoint);
  try {
    await client.call(KV.method.put, { key: SECRET_KEY, value: SECRET_KEY });
    for (const { user, password } of [ROOT, APP]) {
      await client.call(Auth.method.roleAdd, { name: user });
      await client.call(Auth.method.userAdd, { name: user, password });
      await client.call(Auth.method.userGrantRole, { user, role: user });
    }
    await client.call(Auth.method.roleGrantPermission, { name: APP.user, perm: { permType: READ_WRITE, ...ALL_KEYS } });
    await client.call(Auth.method.authEnable, {});
    return { root: await logIn(client, ROOT.user, ROOT.password), app: await logIn(client, APP.user, APP.password) };
  } finally {
    client.close();
  }
}

/** They begin at once. Every server must have applied `enableUsers`. */
export class Outsiders {
  readonly violations = new Set<string>();
  /** Reads that were refused for lack of a right. */
  readonly refused = { "without a login": 0, "with an ended right": 0 };
  private readonly endpoints: readonly string[];
  private readonly rootToken: string;
  /** For each server, the clients that poll it. */
  private readonly pollers: readonly Map<keyof Outsiders["refused"], ApiClient>[];
  private readonly work: Promise<unknown>;
  private users = 0;
  private stopping = false;

  constructor(endpoints: readonly string[], rootToken: string) {
    this.endpoints = endpoints;
    this.rootToken = rootToken;
    this.pollers = endpoints.map((endpoint) => new Map([["without a login", new ApiClient(endpoint)]]));
    this.work = Promise.all(endpoints.map((_, server) => this.poll(server)));
  }

  /** Through `server`, a new user reads and then loses its right. Its token polls there from now on. Rejects if a call fails. */
  async endRight(server: number, ending: Ending): Promise<void> {
    const endpoint = this.endpoints[server] ?? "";
    const [root, guest] = [new ApiClient(endpoint, this.rootToken), new ApiClient(endpoint)];
    const name = `guest ${++this.users}`;
    try {
      await root.call(Auth.method.userAdd, { name, password: name }, SETUP_MS);
      await root.call(Auth.method.userGrantRole, { user: name, role: APP.user }, SETUP_MS);
      guest.token = await logIn(guest, name, name);
      await guest.call(KV.method.range, { key: SECRET_KEY }, SETUP_MS);
      await eachOf(Array(BACKLOG.puts).keys(), BACKLOG.width, async (n) => {
        await root.call(KV.method.put, { key: Buffer.from(`backlog ${n % BACKLOG.keys}`), value: BACKLOG.value }, SETUP_MS);
      });
      await (ending === "user-deleted"
        ? root.call(Auth.method.userDelete, { name }, SETUP_MS)
        : root.call(Auth.method.userRevokeRole, { name, role: APP.user }, SETUP_MS));
      await root.call(KV.method.range, { key: SECRET_KEY }, SETUP_MS); // now this server has applied the end
      this.pollers[server]?.get("with an ended right")?.close();
      this.pollers[server]?.set("with an ended right", new ApiClient(endpoint, guest.token));
    } finally {
      root.close();
      guest.close();
    }
  }

  async stop(): Promise<void> {
    this.stopping = true;
    await this.work;
    for (const client of this.pollers.flatMap((clients) => [...clients.values()])) {
      client.close();
    }
  }

  private async poll(server: number): Promise<void> {
    while (!this.stopping) {
      const reads = [...(this.pollers[server] ?? [])].flatMap(([who, client]) =>
        [true, false].map(async (serializable) => {
          const code = await client.call(KV.method.range, { key: SECRET_KEY, serializable }, CALL_MS).then(
            () => GRPC_STATUS.OK,
            (error: { readonly code?: number }) => error.code,
          );
          if (code === GRPC_STATUS.OK) {
            this.violations.add(`server ${server} answered a ${serializable ? "serializable" : "linearizable"} read ${who}`);
          }
          this.refused[who] += Number(REFUSALS.includes(code));
          return REFUSALS.includes(code);
        }),
      );
      await pause((await Promise.all(reads)).includes(true) ? AFTER_REFUSAL_MS : AFTER_FAILURE_MS);
    }
  }
}

async function logIn(client: ApiClient, name: string, password: string): Promise<string> {
  return (await client.call(Auth.method.authenticate, { name, password })).token;
}
