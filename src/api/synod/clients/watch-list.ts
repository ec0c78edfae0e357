/** The watches at this server, those that lag first. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Server } from "../../../core/server/server.js";
import type { Watcher } from "../../../core/server/watch/watcher.js";
import type { ListClientsResponseSchema, WatchEntrySchema } from "../../gen/clients_pb.js";
import { cut } from "./cut.js";

const WATCHES_MAX = 100;
/** The most watchers scanned for lagging ones: about a millisecond of work. */
const SCANNED_MAX = 10_000;

export type WatchBackend = { readonly watches: Pick<Server["watches"], "all" | "missingOf"> };

export function watchList({ watches }: WatchBackend): Pick<MessageInitShape<typeof ListClientsResponseSchema>, "watches" | "watchCount"> {
  const slow: Watcher[] = [];
  const live: Watcher[] = [];
  let left = SCANNED_MAX;
  for (const watcher of watches.all) {
    const list = watcher.state === "live" ? live : slow;
    if (list.length < WATCHES_MAX) {
      list.push(watcher);
    }
    if (--left === 0 || slow.length === WATCHES_MAX) {
      break;
    }
  }
  const listed = [...slow, ...live].slice(0, WATCHES_MAX);
  return { watches: listed.map((watcher) => entryOf(watcher, watches.missingOf(watcher))), watchCount: BigInt(watches.all.size) };
}

function entryOf({ interest, client, state }: Watcher, behind: number): MessageInitShape<typeof WatchEntrySchema> {
  const { key, rangeEnd } = interest;
  return {
    key: cut(key),
    ...(rangeEnd === undefined ? {} : { rangeEnd: cut(rangeEnd) }),
    client: client.address ?? "",
    behind: BigInt(behind),
    state,
  };
}
