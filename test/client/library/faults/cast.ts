/** The clients, readers and programs that the tests of this folder are made of. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { type Client, type ConnectOptions, connect } from "../../../../src/client/index.ts";
import { runProgram } from "../../../support/processes.ts";
import type { Relay } from "../../../support/relay.ts";
import type { Servers } from "../../../support/stores.ts";
import { Hopeless, PATIENCE_MS, until } from "../../../support/wait.ts";

/** The built library, for programs in other processes. */
const LIBRARY_URL = new URL("../../../../src/client/index.ts", import.meta.url).href;

/** A client whose requests do not time out on a busy machine. */
export function patient(endpoints: string | readonly string[], options: ConnectOptions = {}): Client {
  return connect(endpoints, { timeoutMs: PATIENCE_MS, dialTimeoutMs: PATIENCE_MS, ...options });
}

/** `db` is under test and reaches the store through `relay`. `other` reaches it directly. */
export type Cast = { readonly db: Client; readonly relay: Relay; readonly other: Client };
/** Runs a subtest with a cast of its own. `options` are those of `db`. */
export type Scene = (title: string, body: (cast: Cast) => Promise<void>, options?: ConnectOptions) => Promise<void>;

/** Subtests of `t` at the first of `servers`. */
export function scenesOf(servers: Servers, t: TestContext): Scene {
  return (title, body, options) =>
    t.test(title, { timeout: 2 * PATIENCE_MS }, async (scene) => {
      const relay = await servers.relay();
      const cast = { db: patient(relay.endpoint, options), relay, other: patient(servers.endpoints) };
      scene.after(() => {
        relay.reset();
        return Promise.all([cast.db.close(), cast.other.close()]);
      });
      await body(cast);
    });
}

/** Runs Node, which has to end by itself with nothing on stderr. Returns its output. */
export async function node(args: readonly string[], withinMs = PATIENCE_MS): Promise<string> {
  const { status, stdout, stderr } = await runProgram(process.execPath, args, { withinMs });
  assert.deepEqual({ status, stderr }, { status: 0, stderr: "" });
  return stdout.trim();
}

/** Runs `body` as a module that has a client named `db`; see `node`. */
export function program(endpoint: string, body: string): Promise<string> {
  const head = `import { connect } from "${LIBRARY_URL}"; const db = connect("${endpoint}", { timeoutMs: 60000, dialTimeoutMs: 20000, silenceMs: 1000 });`;
  return node(["--input-type=module", "--eval", head + body]);
}

/** Waits until `holds` is true. */
export async function eventually(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  await until(what, async () => (await holds()) || null);
}

/** Waits until the lock or election `name` has `count` keys, the holder's among them. */
export function queued(db: Client, name: string, count: number): Promise<void> {
  return eventually(`${count} keys in the queue of ${name}`, async () => (await db.count({ prefix: `${name}/` })) === count);
}

/** Reads a loop in the background. */
export class Reader<T> {
  readonly items: T[] = [];
  /** Settles as the loop ends. */
  readonly ended: Promise<void>;
  private failure: Hopeless | undefined;

  constructor(loop: AsyncIterable<T>) {
    this.ended = this.read(loop);
    this.ended.catch((cause) => {
      this.failure = new Hopeless(`the loop threw ${String(cause)}`, { cause });
    });
  }

  /** Waits for an item that `isWanted` accepts. Fails at once if the loop has thrown. */
  async sees(what: string, isWanted: (item: T) => boolean): Promise<void> {
    await eventually(`the loop to yield ${what}`, () => this.items.some(isWanted) || (this.failure ? Promise.reject(this.failure) : false));
  }

  private async read(loop: AsyncIterable<T>): Promise<void> {
    for await (const item of loop) {
      this.items.push(item);
    }
  }
}
