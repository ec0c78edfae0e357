/**
 * Deletes a folder or brings it back, step by step. A job outlives its pane, so that a look at a key does not stop the writing. It keeps
 * nothing that a reload would need: the history tells what is still missing.
 */
import { messageOf } from "../../../../src/base/errors.ts";
import { deleteFolder, type FolderOutcome, type Listing, listFolder } from "../../../../src/revert/delete-folder.ts";
import { Deletions, WatchLost } from "../../../../src/revert/deletions.ts";
import { type Past, type PastDeletion, planBringBack, readPast } from "../../../../src/revert/past-deletions.ts";
import type { Plan, Step } from "../../../../src/revert/plan.ts";
import { readRevision, type Span } from "../../../../src/revert/port.ts";
import { type Outcome, RevertWriter } from "../../../../src/revert/writer.ts";
import type { Members } from "../../../members/members.ts";
import { PagePort } from "./page-port.ts";

/** A restore may finish hundreds of transactions a second. */
const TELL_EVERY_MS = 500;

/** A call from a browser spends most of its time waiting. Of its six connections to a server, the watches and polls need the rest. */
const LANES = 3;

/** `past` was read at `revision`. The plan is undefined while it is made. */
export type Preview = { readonly past: Past; readonly revision: number; readonly deletion: PastDeletion; readonly plan: Plan | undefined };

/** A preview that was agreed to, with the outcomes so far. */
export type Restore = { readonly revision: number; readonly plan: Plan; readonly outcomes: Map<Step, Outcome> };

/** `problem` is the message of an error. */
export type State =
  | { readonly kind: "idle" | "reading" }
  | { readonly kind: "no-deletion"; readonly revision: number }
  | { readonly kind: "unread"; readonly problem: string }
  | { readonly kind: "ask-delete" | "deleting"; readonly listing: Listing; readonly problem?: string }
  | { readonly kind: "deleted"; readonly outcome: FolderOutcome }
  | { readonly kind: "ask-restore"; readonly preview: Preview }
  | { readonly kind: "restoring" | "stopped" | "compacted" | "restored"; readonly restore: Restore; readonly problem?: string };

export class FolderJob {
  state: State = { kind: "idle" };
  onChange = (): void => {};
  readonly span: Span;
  private readonly members: Members;
  private stopping = new AbortController();
  /** The revision of this job's own deletion, which is the one that its user wants back. */
  private deletedAt = 0;

  constructor(members: Members, span: Span) {
    this.members = members;
    this.span = span;
  }

  get isWriting(): boolean {
    return this.state.kind === "deleting" || this.state.kind === "restoring";
  }

  /** Closes a question or a message, or stops the writing after the transactions under way. */
  cancel(): void {
    this.stopping.abort();
    if (!this.isWriting) {
      this.show({ kind: "idle" });
    }
  }

  previewDelete(): Promise<void> {
    return this.read(async (port, signal) => ({ kind: "ask-delete", listing: await listFolder(port, this.span, signal) }));
  }

  previewRestore(): Promise<void> {
    return this.read(async (port) => {
      const revision = await readRevision(port, this.span);
      const past = await readPast(port, this.span, { revisionLast: revision, revisionNow: revision });
      const [likeliest] = past.deletions;
      if (likeliest === undefined) {
        return { kind: "no-deletion", revision };
      }
      const own = past.deletions.findLast((one) => one.revision === this.deletedAt);
      const newest = past.deletions.reduce((one, other) => (other.revision >= one.revision ? other : one));
      let deletion = own ?? likeliest;
      let plan = await planBringBack(port, past, deletion);
      if (plan.steps.length === 0 && deletion !== newest) {
        const ofNewest = await planBringBack(port, past, newest);
        [deletion, plan] = ofNewest.steps.length > 0 ? [newest, ofNewest] : [deletion, plan];
      }
      return { kind: "ask-restore", preview: { past, revision, deletion, plan } };
    });
  }

  /** The question stays until the new plan is there, so that its list of deletions keeps the focus. */
  choose(preview: Preview, deletion: PastDeletion): Promise<void> {
    return this.read(
      async (port) => ({ kind: "ask-restore", preview: { ...preview, deletion, plan: await planBringBack(port, preview.past, deletion) } }),
      { kind: "ask-restore", preview: { ...preview, deletion, plan: undefined } },
    );
  }

  delete(listing: Listing): Promise<void> {
    return this.write({ kind: "deleting", listing }, async (port, signal) => {
      try {
        const outcome = await deleteFolder(port, listing, signal);
        this.deletedAt = outcome.kind === "deleted" && outcome.keys > 0 ? outcome.revision : 0;
        return { kind: "deleted", outcome };
      } catch (error) {
        return { kind: "ask-delete", listing, problem: messageOf(error) };
      }
    });
  }

  /** Writes the steps that have no outcome yet, so it also goes on after a stop. */
  restore(restore: Restore): Promise<void> {
    const { plan, revision, outcomes } = restore;
    return this.write({ kind: "restoring", restore }, async (port, signal) => {
      const telling = setInterval(() => this.onChange(), TELL_EVERY_MS);
      try {
        const deletions = new Deletions(port, this.span, { revisionLast: revision, revisionNow: await readRevision(port, this.span) });
        await deletions.catchUp();
        const writer = new RevertWriter(port, {
          deletions,
          signal,
          lanes: LANES,
          onOutcome: (step, outcome) => outcomes.set(step, outcome),
        });
        await writer.write(plan.steps.filter((step) => !outcomes.has(step)));
        return { kind: "restored", restore };
      } catch (error) {
        if (error instanceof WatchLost && port.refusalOf(error.cause) === "compacted") {
          return { kind: "compacted", restore };
        }
        return { kind: "stopped", restore, ...(error !== signal.reason && { problem: messageOf(error) }) };
      } finally {
        clearInterval(telling);
      }
    });
  }

  private async read(work: Work, meanwhile: State = { kind: "reading" }): Promise<void> {
    const stopping = this.begin(meanwhile);
    const { signal } = stopping;
    const next = await work(new PagePort(this.members, signal), signal).catch(
      (error: unknown): State => ({ kind: "unread", problem: messageOf(error) }),
    );
    if (!signal.aborted) {
      this.show(next);
    }
    stopping.abort();
  }

  /** A stop leaves the port open, because the last transactions still need their watch. */
  private async write(meanwhile: State, work: Work): Promise<void> {
    const closing = new AbortController();
    const { signal } = this.begin(meanwhile);
    addEventListener("beforeunload", (event) => event.preventDefault(), { signal: closing.signal });
    this.show(await work(new PagePort(this.members, closing.signal), signal));
    closing.abort();
  }

  private begin(state: State): AbortController {
    this.stopping.abort();
    this.stopping = new AbortController();
    this.show(state);
    return this.stopping;
  }

  private show(state: State): void {
    this.state = state;
    this.onChange();
  }
}

type Work = (port: PagePort, signal: AbortSignal) => Promise<State>;
