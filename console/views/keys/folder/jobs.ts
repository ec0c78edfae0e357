/**
 * The work that writes to a folder. A job outlives its pane, and is noted in the tab's storage before its first write, so that no logout,
 * expired token or reload hides it. It must never leave a folder's name to the tab's next user.
 */
import { useLayoutEffect, useState } from "preact/hooks";
import { messageOf } from "../../../../src/base/errors.ts";
import type { FolderOutcome } from "../../../../src/revert/delete-folder.ts";
import type { PastDeletion } from "../../../../src/revert/past-deletions.ts";
import type { Step } from "../../../../src/revert/plan.ts";
import type { Outcome } from "../../../../src/revert/writer.ts";
import { useMembers } from "../../../members/context.ts";
import type { Members } from "../../../members/members.ts";
import { storedLogin } from "../../../members/token.ts";
import { type KeyName, ROOT } from "../../../parts/key-name.ts";
import { PagePort } from "./page-port.ts";

/** A restore may finish hundreds of transactions a second. */
const TELL_EVERY_MS = 500;
const ITEM = "jobs";

export type State =
  | { readonly kind: "running"; readonly stopping: AbortController }
  | { readonly kind: "stopped"; readonly problem?: string }
  | { readonly kind: "restored"; readonly outcomes: ReadonlyMap<Step, Outcome> }
  | FolderOutcome;

/** `revisionFirst` is earlier than `revision` if the keys were deleted one by one. */
export type DeletionNote = Pick<PastDeletion, "kind" | "revision"> & { readonly revisionFirst: number };

export type Task = {
  /** `ROOT` if the page was reloaded while the job's user was logged out. */
  readonly prefix: KeyName;
  readonly keys: number;
  /** What is brought back. Without it, the keys are deleted. */
  readonly deletion?: DeletionNote;
  /** `onDone` takes the number of keys that are done. */
  readonly work: (port: PagePort, stop: AbortSignal, onDone: (keys: number) => void) => Promise<State>;
};

export type Job = Omit<Task, "work"> & { readonly user: string; done: number; state: State };

let jobs: readonly Job[] = JSON.parse(sessionStorage.getItem(ITEM) || "[]");
const redraws = new Set<(jobs: readonly Job[]) => void>();

/** The jobs that the page's user may know of. */
export function useJobs(): readonly Job[] {
  const { user, isRoot, mayWrite } = useMembers().identity;
  const [, redraw] = useState(jobs);
  useLayoutEffect(() => {
    redraws.add(redraw);
    return () => void redraws.delete(redraw);
  }, []);
  return jobs.filter((job) => mayWrite && (isRoot || job.user === user));
}

/** Draws the jobs, and stores them as the next load shall find them. Also to be called when the tab's login changes. */
export function saveJobs(): void {
  const { user, token } = storedLogin();
  const stored = jobs.filter(isUnfinished).map((job) => ({
    ...job,
    prefix: job.user === user && token !== "" ? job.prefix : ROOT,
    state: { kind: "stopped" },
  }));
  sessionStorage.setItem(ITEM, stored.length === 0 ? "" : JSON.stringify(stored));
  for (const redraw of redraws) {
    redraw([...jobs]);
  }
}

export function isUnfinished({ state }: Job): boolean {
  return state.kind === "running" || state.kind === "stopped";
}

/** Whether the history still has the values from before the job's deletion. */
export function canGoOn({ state, deletion }: Job, compacted: number): boolean {
  return state.kind === "stopped" && deletion !== undefined && deletion.revisionFirst - 1 > compacted;
}

export function dropJobs(isDropped: (job: Job) => boolean): void {
  jobs = jobs.filter((job) => !isDropped(job));
  saveJobs();
}

export async function runJob(members: Members, { work, ...task }: Task): Promise<void> {
  const { identity } = members;
  // A stop leaves the port open, because the last transactions still need their watch.
  const [stopping, closing] = [new AbortController(), new AbortController()];
  const job: Job = { ...task, user: identity.user, done: 0, state: { kind: "running", stopping } };
  const isReplaced = ({ prefix, deletion }: Job): boolean =>
    prefix === task.prefix || (prefix === ROOT && deletion !== undefined && deletion.revision === task.deletion?.revision);
  jobs = [job, ...jobs.filter((one) => !isReplaced(one))];
  saveJobs();
  addEventListener("beforeunload", (event) => event.preventDefault(), { signal: closing.signal });
  const telling = setInterval(saveJobs, TELL_EVERY_MS);
  try {
    job.state = await work(new PagePort(members, closing.signal), stopping.signal, (keys) => {
      job.done = keys;
    });
  } catch (error) {
    const isFailure = !stopping.signal.aborted && members.identity === identity;
    job.state = { kind: "stopped", ...(isFailure && { problem: messageOf(error) }) };
  }
  clearInterval(telling);
  closing.abort();
  saveJobs();
}
