/** A folder: how many keys it has, their room, and the ways to delete them all and to bring them back. */
import type { JSX } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { KV, type RangeResponse } from "../../../../src/api/gen/etcd/rpc_pb.ts";
import { Quotas } from "../../../../src/api/gen/quotas_pb.ts";
import { isDenied } from "../../../members/call-error.ts";
import { useCompacted, useMembers } from "../../../members/context.ts";
import { usePoll } from "../../../members/poll.ts";
import { useRights } from "../../../members/rights.ts";
import { counted, sizeText } from "../../../parts/format.ts";
import { bytesOf, type KeyName } from "../../../parts/key-name.ts";
import { Old } from "../../../parts/old.tsx";
import { onceOnly } from "../../../parts/once-only.ts";
import { behindFolder } from "../tree.ts";
import { canGoOn, dropJobs, isUnfinished, useJobs } from "./jobs.ts";
import { DeletePreview, RestorePreview } from "./previews.tsx";
import { Result } from "./result.tsx";
import { Room } from "./room.tsx";
import "./folder.css";

const POLL_EVERY_MS_MIN = 1000;
/** A count walks over the folder's keys. At this pace it takes at most about a hundredth of a core. */
const KEYS_A_MS = 30;

function paceOf(last: { readonly count: bigint } | undefined): number {
  return Math.max(POLL_EVERY_MS_MIN, Number(last?.count ?? 0) / KEYS_A_MS);
}

/** `prefix` ends with a slash. Drawn anew for each folder. */
export function FolderPane({ prefix }: { readonly prefix: KeyName }): JSX.Element {
  const members = useMembers();
  const job = useJobs().find((one) => one.prefix === prefix);
  const state = job?.state;
  const [question, ask] = useState<"restore" | "delete">();
  // A result is told until the next question is closed, or the pane is left.
  const dropResult = (): void => dropJobs((one) => one.prefix === prefix && !isUnfinished(one));
  useLayoutEffect(() => dropResult, []);
  const span = { key: bytesOf(prefix), rangeEnd: bytesOf(behindFolder(prefix)) };
  const count = { ...span, countOnly: true };
  // A new state asks at once, so that no old number stands beside a result.
  const subject = state?.kind;
  const { value, error } = usePoll<RangeResponse>(paceOf, (signal) => members.read(KV.method.range, count, { signal }), subject);
  const room = usePoll(POLL_EVERY_MS_MIN, (signal) => members.read(Quotas.method.list, { prefix: span.key }, { signal }), subject).value;
  const { mayWriteAll } = useRights();
  const compacted = useCompacted();
  const stopped = job !== undefined && canGoOn(job, compacted) ? job.deletion : undefined;
  const own = state?.kind === "deleted" && state.keys > 0 ? ({ kind: "at-once", revision: state.revision } as const) : undefined;
  const onClose = (): void => {
    ask(undefined);
    dropResult();
  };
  const asked = { prefix, span, onClose };
  if (isDenied(error)) {
    return <p class="facts">You may not read all keys of this folder.</p>;
  }
  return (
    <div class="folder">
      <p class="facts">
        {value !== undefined && <b>{counted(value.count, "key")}</b>}
        {room?.prefixBytes !== undefined && (
          <span title="With names, and 96 bytes for each key, as a quota counts">{sizeText(Number(room.prefixBytes))}</span>
        )}
      </p>
      <Room quotas={room?.quotas ?? []} />
      <Old error={error} />
      {!mayWriteAll(prefix) ? (
        members.identity.isLimited && <p class="small soft">You may not change all keys of this folder.</p>
      ) : (
        <div class="row actions">
          {state?.kind === "running" ? (
            <button key="stop" type="button" onClick={onceOnly(() => state.stopping.abort())}>
              Stop
            </button>
          ) : (
            <>
              <button type="button" onClick={() => ask("restore")}>
                {stopped === undefined ? "Bring back …" : "Go on …"}
              </button>
              <button type="button" disabled={value?.count === 0n} onClick={() => ask("delete")}>
                Delete folder …
              </button>
            </>
          )}
        </div>
      )}
      {question === "delete" && mayWriteAll(prefix) && <DeletePreview {...asked} />}
      {question === "restore" && mayWriteAll(prefix) && (
        <RestorePreview {...asked} wanted={stopped ?? own} quotas={room?.store ? [...room.quotas, room.store] : []} />
      )}
      <div role="status">{job !== undefined && <Result {...job} />}</div>
    </div>
  );
}
