/** Runs cases of the client's API on one real server of each kind. Each case has its own client and namespace. */
import { type Client, type ClientEvent, connect, type Store } from "../../../../src/client/index.ts";
import { type Servers, testOnBoth } from "../../../support/stores.ts";
import { PATIENCE_MS } from "../../../support/wait.ts";

type Context = {
  readonly client: Client;
  readonly servers: Servers;
  readonly events: readonly ClientEvent[];
  /** Makes the store forget everything before now. */
  readonly compact: () => Promise<unknown>;
};

/** Registers one test with a subtest for each case and kind. */
export function testCases(title: string, cases: Record<string, (db: Store<string>, context: Context) => Promise<void>>): void {
  testOnBoth(title, {}, async (servers, t) => {
    for (const [index, [name, body]] of Object.entries(cases).entries()) {
      const events: ClientEvent[] = [];
      await using client = connect(servers.endpoints, {
        timeoutMs: PATIENCE_MS,
        dialTimeoutMs: PATIENCE_MS,
        observe: (event) => events.push(event),
      });
      const compact = async (): Promise<unknown> => servers.ask(0, "kv/compaction", { revision: await client.put("compacted", "") });
      await t.test(name, { timeout: PATIENCE_MS }, () => body(client.namespace(`${index}/`), { client, servers, events, compact }));
    }
  });
}

/** The first `count` items of a loop. */
export async function take<T>(loop: AsyncIterable<T>, count: number): Promise<T[]> {
  const items: T[] = [];
  for await (const item of loop) {
    if (items.push(item) === count) {
      break;
    }
  }
  return items;
}

/** Runs `work` for 0 to `count` - 1, all at once. */
export function atOnce<T>(count: number, work: (index: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: count }, (_, index) => work(index)));
}
