/**
 * Everything that happens to one key, as it happens: its history, and a watch from there on. When the watch ends, both begin again, since only
 * the history tells when the versions in between were written. A hidden tab watches nothing: browsers allow few connections to a host.
 */
import type { Event } from "../../../src/api/gen/etcd/data_pb.ts";
import { Watch } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { Keyspace } from "../../../src/api/gen/keyspace_pb.ts";
import { isDenied } from "../../members/call-error.ts";
import type { Members } from "../../members/members.ts";
import { pause, visible } from "../../members/poll.ts";
import { bytesOf, type KeyName } from "../../parts/key-name.ts";
import { type KeyLog, logOf, withEvents } from "./key-log.ts";

const RETRY_MS = 250;
/** A key may be written thousands of times a second, and is drawn four times. */
const TELL_EVERY_MS = 250;

export type Follower = {
  readonly signal: AbortSignal;
  /** Updates the log. */
  readonly change: (next: (log: KeyLog | undefined) => KeyLog | undefined) => void;
  /** Reports why the watch is failing, or undefined once it works again. */
  readonly fail: (error: unknown) => void;
};

/** Follows the key until `signal`, or until the user may not read it. */
export async function followKey(members: Pick<Members, "read" | "stream">, name: KeyName, follower: Follower): Promise<void> {
  const { signal, change, fail } = follower;
  const key = bytesOf(name);
  while (!signal.aborted) {
    await visible();
    try {
      const log = logOf(await members.read(Keyspace.method.history, { key }, { signal }), Date.now());
      change(() => log);
      fail(undefined);
      await watchFrom(members, key, log.revision, follower);
    } catch (error) {
      if (!signal.aborted) {
        fail(error);
      }
      if (isDenied(error)) {
        change(() => undefined);
        return;
      }
    }
    await pause(RETRY_MS);
  }
}

/** Watches until the stream ends, or the tab is hidden. */
async function watchFrom(members: Pick<Members, "stream">, key: Uint8Array, from: bigint, { signal, change }: Follower): Promise<void> {
  const request = { requestUnion: { case: "createRequest", value: { key, startRevision: from + 1n } } } as const;
  const ended = new AbortController();
  document.addEventListener("visibilitychange", () => ended.abort(), { signal: ended.signal });
  const untold: Event[] = [];
  let timer: ReturnType<typeof setTimeout> | undefined;
  const tell = (): void => {
    const events = untold.splice(0);
    timer = events.length === 0 ? undefined : setTimeout(tell, TELL_EVERY_MS);
    change((log) => log && withEvents(log, events, Date.now()));
  };
  try {
    for await (const { events, canceled } of members.stream(Watch.method.watch, request, AbortSignal.any([signal, ended.signal]))) {
      if (canceled) {
        return;
      }
      untold.push(...events);
      if (timer === undefined) {
        tell();
      }
    }
  } finally {
    ended.abort();
  }
}
