/** The watches at this server, those that lag first. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Pattern } from "../../../base/pattern.ts";
import { utf8Encode } from "../../../base/utf8.ts";
import type { Server } from "../../../core/server/server.ts";
import type { Watcher } from "../../../core/server/watch/watcher.ts";
import type { ListClientsResponseSchema, WatchEntrySchema } from "../../gen/clients_pb.ts";
import { BYTES_SHOWN, cut } from "./cut.ts";

const WATCHES_MAX = 100;
/** The most watchers scanned for lagging ones: about a millisecond of work, and a few with a search. */
const SCANNED_MAX = 10_000;

export type WatchBackend = { readonly watches: Pick<Server["watches"], "all" | "missingOf"> };

type WatchList = Pick<MessageInitShape<typeof ListClientsResponseSchema>, "watches" | "watchCount" | "watchesUnread">;

/** With a `pattern`, only those whose client, or whose key as it is shown, contains it. */
export function watchList({ watches }: WatchBackend, pattern?: Pattern): WatchList {
  const slow: Watcher[] = [];
  const live: Watcher[] = [];
  let read = 0;
  let matches = 0;
  for (const watcher of watches.all) {
    if (pattern === undefined || isMatch(watcher, pattern)) {
      matches++;
      const list = watcher.state === "live" ? live : slow;
      if (list.length < WATCHES_MAX) {
        list.push(watcher);
      }
    }
    if (++read === SCANNED_MAX) {
      break;
    }
  }
  const listed = [...slow, ...live].slice(0, WATCHES_MAX);
  return {
    watches: listed.map((watcher) => entryOf(watcher, watches.missingOf(watcher))),
    watchCount: BigInt(pattern === undefined ? watches.all.size : matches),
    watchesUnread: BigInt(watches.all.size - read),
  };
}

function isMatch({ interest: { key }, client: { label = "" } }: Watcher, pattern: Pattern): boolean {
  const client = utf8Encode(label);
  return pattern.isIn(key, 0, Math.min(key.length, BYTES_SHOWN)) || pattern.isIn(client, 0, client.length);
}

function entryOf({ interest, client, state }: Watcher, behind: number): MessageInitShape<typeof WatchEntrySchema> {
  const { key, rangeEnd } = interest;
  return {
    key: cut(key),
    ...(rangeEnd === undefined ? {} : { rangeEnd: cut(rangeEnd) }),
    client: client.label ?? "",
    behind: BigInt(behind),
    state,
  };
}
