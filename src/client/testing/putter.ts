/** The least client that writes, for tests of how calls end. Without a session each call that a server sees is one of the test's own. */
import type { RequestOptions } from "../api.ts";
import { Caller } from "../calls/caller.ts";
import type { CallerOptions } from "../calls/settings.ts";
import { KV } from "../wire/etcd.ts";

export type PutterOptions = CallerOptions & { readonly exactlyOnce?: boolean };

export class Putter {
  readonly caller: Caller;
  private readonly route: "write" | "writeOnce";

  constructor(endpoints: readonly string[], options: PutterOptions) {
    this.caller = new Caller(endpoints, options);
    this.route = options.exactlyOnce === true ? "write" : "writeOnce";
  }

  async put(key: string, value: string, options: RequestOptions = {}): Promise<void> {
    await this.caller[this.route](KV.put, { key: Buffer.from(key), value: Buffer.from(value) }, options);
  }

  /** Drops the connections. The next put dials again. */
  close(): void {
    this.caller.servers.disconnect();
  }
}
