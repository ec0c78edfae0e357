/** Waits in the background for the end of a key: that of a lock's holder or earlier waiter, or an announced one. */
import { hasCode } from "../checks.ts";
import type { Core } from "../core.ts";
import { mayPass } from "../outlast.ts";
import { runtime } from "../runtime.ts";
import { insist, NEVER, waitFor } from "../waiting.ts";
import { EVENT_TYPE, KV } from "../wire/etcd.ts";

/** A key that existed at `revision`. It also counts as deleted if a restore has taken it back before `writtenAt`. */
type Seen = { readonly key: Uint8Array; readonly revision: number; readonly writtenAt?: () => number };

export async function untilDeleted(
  { caller, watches }: Core,
  { key, revision, writtenAt = () => 0 }: Seen,
  signal: AbortSignal,
): Promise<void> {
  const options = { signal, isBackground: true };
  for (let seenAt = revision; ;) {
    try {
      for await (const { events } of watches.from({ key, startRevision: seenAt + 1 }, options)) {
        if (events.some(({ type }) => type === EVENT_TYPE.delete)) {
          return;
        }
      }
    } catch (error) {
      if (!hasCode(error, "compacted")) {
        throw error;
      }
    }
    const { kvs, header } = await insist(() => caller.read(KV.range, { key, keysOnly: true }, options), { endsAt: NEVER, signal }, mayPass);
    if (kvs[0] === undefined || kvs[0].createRevision > revision || kvs[0].modRevision < writtenAt()) {
      return;
    }
    seenAt = header.revision;
  }
}

/** As `untilDeleted`, for a caller that cannot fail: after a refusal it waits until the key may be read again. Only `signal` rejects it. */
export async function untilLost(core: Core, seen: Seen, signal: AbortSignal): Promise<void> {
  const { caller } = core;
  for (let isFirst = true; ; isFirst = false) {
    try {
      if (!isFirst) {
        await caller.read(KV.range, { key: seen.key, countOnly: true }, { signal, isBackground: true }); // a refused watcher costs a stream
      }
      return await untilDeleted(core, seen, signal);
    } catch {
      await waitFor({ endsAt: runtime.steadyMs() + caller.settings.silenceMs, signal });
      signal.throwIfAborted();
    }
  }
}
