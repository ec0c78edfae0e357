/** A folder: how many keys it has, their room, and the ways to delete them all and to bring them back. */
import type { JSX, TargetedEvent } from "preact";
import { useLayoutEffect, useReducer, useRef } from "preact/hooks";
import { KV, type RangeResponse } from "../../../../src/api/gen/etcd/rpc_pb.ts";
import { Quotas } from "../../../../src/api/gen/quotas_pb.ts";
import { isDenied } from "../../../members/call-error.ts";
import { useMembers } from "../../../members/context.ts";
import type { Identity } from "../../../members/identity.ts";
import { usePoll } from "../../../members/poll.ts";
import { useRights } from "../../../members/rights.ts";
import { counted, sizeText } from "../../../parts/format.ts";
import { bytesOf, type KeyName } from "../../../parts/key-name.ts";
import { Old } from "../../../parts/old.tsx";
import { behindFolder } from "../tree.ts";
import { FolderJob } from "./folder-job.ts";
import { Question } from "./question.tsx";
import { Result } from "./result.tsx";
import { Room } from "./room.tsx";
import "./folder.css";

const POLL_EVERY_MS_MIN = 1000;
/** A count walks over the folder's keys. At this pace it takes at most about a hundredth of a core. */
const KEYS_A_MS = 30;

function paceOf(last: { readonly count: bigint } | undefined): number {
  return Math.max(POLL_EVERY_MS_MIN, Number(last?.count ?? 0) / KEYS_A_MS);
}

/** By login, so that the next user of the tab sees nothing of them. */
const jobs = new WeakMap<Identity, Map<KeyName, FolderJob>>();

/** `prefix` ends with a slash. */
export function FolderPane({ prefix }: { readonly prefix: KeyName }): JSX.Element {
  const members = useMembers();
  const job = useJob(prefix);
  const count = { ...job.span, countOnly: true };
  // A new state asks at once, so that no old number stands beside a result.
  const subject = `${prefix} ${["deleted", "restored"].includes(job.state.kind) ? job.state.kind : ""}`;
  const { value, error } = usePoll<RangeResponse>(paceOf, (signal) => members.read(KV.method.range, count, { signal }), subject);
  const room = usePoll(
    POLL_EVERY_MS_MIN,
    (signal) => members.read(Quotas.method.list, { prefix: job.span.key }, { signal }),
    subject,
  ).value;
  const { mayWriteAll, mayWriteBelow } = useRights();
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
      {mayWriteAll(prefix) ? (
        <Actions key={prefix} job={job} isEmpty={value?.count === 0n} />
      ) : (
        mayWriteBelow(prefix) && <p class="small soft">You may change only some keys of this folder.</p>
      )}
    </div>
  );
}

function Actions({ job, isEmpty }: { readonly job: FolderJob; readonly isEmpty: boolean }): JSX.Element {
  const { state } = job;
  const isOpen = !["idle", "no-deletion", "unread", "deleted", "restored"].includes(state.kind);
  const bringBack = useRef<HTMLButtonElement>(null);
  /** The button that has opened the question, and gets the focus back. */
  const opener = useRef<HTMLButtonElement | null>(null);
  useLayoutEffect(() => {
    if (!isOpen && opener.current !== null && document.activeElement === document.body) {
      (state.kind === "deleted" ? bringBack : opener).current?.focus();
    }
  }, [isOpen]);
  const opening = (preview: () => Promise<void>) => (event: TargetedEvent<HTMLButtonElement>) => {
    opener.current = event.currentTarget;
    void preview();
  };
  return (
    <>
      <div class="row actions">
        <button ref={bringBack} type="button" disabled={isOpen} onClick={opening(() => job.previewRestore())}>
          Bring back …
        </button>
        <button type="button" disabled={isOpen || isEmpty} onClick={opening(() => job.previewDelete())}>
          Delete folder …
        </button>
      </div>
      {isOpen && <Question job={job} />}
      <div role="status">
        <Result state={state} />
      </div>
    </>
  );
}

/** Draws the pane anew when the job changes. Leaving the pane closes a question, but lets the writing go on. */
function useJob(prefix: KeyName): FolderJob {
  const members = useMembers();
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const own = jobs.get(members.identity) ?? new Map<KeyName, FolderJob>();
  const span = { key: bytesOf(prefix), rangeEnd: bytesOf(behindFolder(prefix)) };
  const job = own.get(prefix) ?? new FolderJob(members, span);
  jobs.set(members.identity, own.set(prefix, job));
  useLayoutEffect(() => {
    job.onChange = () => redraw(undefined);
    return () => {
      job.onChange = () => {};
      if (!job.isWriting) {
        job.cancel();
        own.delete(prefix);
      }
    };
  }, [job]);
  return job;
}
