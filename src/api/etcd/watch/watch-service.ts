/** etcd's Watch service: every call is a stream with watchers of its own (`watch-stream.ts`). */

import type { Random } from "../../../core/ports/random.ts";
import type { ServerConfig } from "../../../core/server/terms/config.ts";
import { Watch } from "../../gen/etcd/rpc_pb.ts";
import { type Rpc, streaming } from "../../rpc/rpc.ts";
import type { StreamGuard } from "../stream-guard.ts";
import { WatchResponses } from "./watch-responses.ts";
import { type WatchBackend, WatchStream } from "./watch-stream.ts";

/** Room for a response besides the request that made its events, as etcd counts it. */
const OVERHEAD_BYTES = 512 * 1024;
/** Up to this share is added to the interval of progress notifications, to spread them out. */
const JITTER = 0.1;

export type WatchOptions = {
  readonly server: WatchBackend;
  readonly config: Pick<ServerConfig, "maxRequestBytes" | "watchProgressMs">;
  /** The simulator lowers it. Default: as in etcd. */
  readonly fragmentBytesMax?: number | undefined;
  readonly guard: StreamGuard;
  readonly random: Random;
};

export function watchService({ server, config, guard, random, fragmentBytesMax }: WatchOptions): readonly Rpc[] {
  const responses = new WatchResponses(server, fragmentBytesMax ?? config.maxRequestBytes + OVERHEAD_BYTES);
  return [
    streaming(Watch.method.watch, { access: "reader", needs: "data", http: "/v3/watch", checksEachRequest: true }, (stream, who) => {
      const call = new WatchStream(stream, {
        server,
        responses,
        who,
        progressMs: config.watchProgressMs * (1 + (JITTER * (random.bytes(1)[0] ?? 0)) / 256),
      });
      guard.add(stream, (why) => call.end(why));
      stream.sendHeaders();
    }),
  ];
}
