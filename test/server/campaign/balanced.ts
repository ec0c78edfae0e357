/** Puts and gets of a client that names all servers and balances as Go's does. It counts what such a program would see fail. */
import { KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { BalancingClient } from "../../support/balancing-client.ts";

const SEND_EVERY_MS = 100;
const TIMEOUT_MS = 5000;
const REQUEST = { key: Buffer.from("balanced") };

/** It begins at once. */
export class Balanced {
  private readonly client: BalancingClient;
  private readonly timer: NodeJS.Timeout;
  private readonly open = new Set<Promise<void>>();
  private sent = 0;
  private served = 0;

  constructor(endpoints: readonly string[], token = "") {
    this.client = new BalancingClient(endpoints, token);
    this.timer = setInterval(() => this.send(), SEND_EVERY_MS);
  }

  get counts(): Readonly<Record<string, number>> {
    const failures = Object.entries(this.client.failures).map(([text, count]) => [`failed with "${text}"`, count]);
    return { served: this.served, ...Object.fromEntries(failures) };
  }

  async stop(): Promise<void> {
    clearInterval(this.timer);
    await Promise.all(this.open);
    this.client.close();
  }

  private send(): void {
    const { client } = this;
    const call =
      this.sent++ % 2 === 0 ? client.call(KV.method.put, REQUEST, TIMEOUT_MS) : client.call(KV.method.range, REQUEST, TIMEOUT_MS);
    const done = call.then((answer) => {
      this.open.delete(done);
      this.served += Number(answer !== null);
    });
    this.open.add(done);
  }
}
