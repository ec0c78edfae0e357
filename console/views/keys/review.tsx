/** The question before a change is saved, with its difference. A second Enter or click must never answer a question that nobody has read. */

import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { messageOf } from "../../../src/base/errors.ts";
import { utf8Decode } from "../../../src/base/utf8.ts";
import { CallError, CODE, isDenied } from "../../members/call-error.ts";
import { useCluster, useMembers } from "../../members/context.ts";
import type { Members } from "../../members/members.ts";
import { useRights } from "../../members/rights.ts";
import { countText } from "../../parts/format.ts";
import type { KeyName } from "../../parts/key-name.ts";
import { onceOnly } from "../../parts/once-only.ts";
import { Difference } from "./difference.tsx";
import { type Base, type Draft, isChanged, isTyped, type Outcome, save } from "./draft.ts";
import { draftOf } from "./drafts.ts";
import { isJson } from "./json-text.ts";
import { formsOf, isEditable } from "./value-forms.ts";

export type StepProps = {
  readonly name: KeyName;
  readonly draft: Draft;
  /** The key's newest version, as far as it is known. */
  readonly newest: Base | undefined;
  /** Undefined gives the draft up. */
  readonly onChange: (draft: Draft | undefined) => void;
  /** The key is as the draft wanted it. */
  readonly onDone: (outcome: Outcome) => void;
};

export function Review(props: StepProps): JSX.Element {
  const { draft, newest, onChange } = props;
  const { base, value, step, attempt } = draft;
  const edited: Draft = { ...draft, step: "write", attempt: undefined };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key === "Enter" && event.repeat) {
      event.preventDefault();
    } else if (event.key === "Escape" && attempt !== "running") {
      onChange(isTyped(draft) ? edited : undefined);
    }
  };
  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: it only hears the keys of its buttons
    <div onKeyDown={onKeyDown}>
      {step === "conflict" ? !isMoved(base, newest) && <Conflict draft={draft} /> : <p class="strong question">{questionOf(draft)}</p>}
      <Difference before={base.value} after={value} />
      <Warnings draft={draft} />
      {attempt !== "running" && <Moved draft={draft} newest={newest} />}
      {typeof attempt === "object" && !isMoved(base, newest) && <Failure draft={draft} error={attempt.error} />}
      <Answers {...props} onEdit={() => onChange(edited)} />
      {step !== "conflict" && <p class="small soft">{guardOf(draft)}</p>}
    </div>
  );
}

/** None can be chosen while a save is on its way: it cannot be called off, and its end would drop further text. */
function Answers(props: StepProps & { readonly onEdit: () => void }): JSX.Element {
  const { name, draft, newest, onChange, onEdit } = props;
  const { base, value, step, attempt } = draft;
  const members = useMembers();
  const mayWrite = useRights().mayWrite(name);
  const first = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => first.current?.focus({ preventScroll: true }), []);
  const isBusy = attempt === "running";
  const isConflict = step === "conflict";
  const canEdit = isTyped(draft) || (value !== undefined && isEditable(value));
  const wouldConflict = !isBusy && isMoved(base, newest) && isChanged({ base: newest, value });
  const go = (): void => (wouldConflict ? onChange(inConflict(draft, newest)) : void send(members, props));
  const focused = !isConflict && isTyped(draft) ? "save" : canEdit ? "edit" : "keep";
  return (
    <div class="row actions">
      {mayWrite && isChanged(draft) && (
        <button
          ref={focused === "save" ? first : null}
          type="button"
          class={isConflict || value === undefined ? "hot" : "main"}
          aria-disabled={isBusy}
          onClick={onceOnly(() => isBusy || go())}
        >
          {wouldConflict ? "Compare with theirs" : saveText(draft)}
        </button>
      )}
      {canEdit && (
        <button ref={focused === "edit" ? first : null} type="button" disabled={isBusy} onClick={onceOnly(onEdit)}>
          {isConflict ? "Edit mine" : "Edit"}
        </button>
      )}
      <button
        ref={focused === "keep" ? first : null}
        type="button"
        class="bare"
        disabled={isBusy}
        onClick={onceOnly(() => onChange(undefined))}
      >
        {isConflict ? "Keep theirs" : value === undefined ? "Keep it" : "Discard"}
      </button>
    </div>
  );
}

async function send(members: Members, { name, draft, onChange, onDone }: StepProps): Promise<void> {
  const sent: Draft = { ...draft, attempt: "running" };
  onChange(sent);
  const result = await save(members, name, draft).catch((error: unknown) => ({ kind: "failed", error }) as const);
  if (draftOf(name) !== sent) {
    return; // a logout has dropped it
  }
  if (result.kind === "failed") {
    onChange({ ...draft, attempt: result });
  } else if (result.kind === "conflict") {
    onChange(inConflict(draft, result.now));
  } else {
    onDone(result);
  }
}

function inConflict(draft: Draft, base: Base): Draft {
  return { ...draft, base, step: "conflict", attempt: undefined };
}

function isMoved(base: Base, newest: Base | undefined): newest is Base {
  return newest !== undefined && newest.revision > base.revision && (newest.value ?? base.value) !== undefined;
}

/** Tells of a write that the draft is not based on. */
export function Moved({ draft, newest }: Pick<StepProps, "draft" | "newest">): JSX.Element {
  return <div role="status">{isMoved(draft.base, newest) && <p class="note hot">{movedText(draft, newest)}</p>}</div>;
}

function movedText(draft: Draft, now: Base): string {
  if (!isChanged({ base: now, value: draft.value })) {
    return savedText({ kind: "already", now });
  }
  const verb = now.value === undefined ? "deleted" : "changed";
  const what = draft.base.value === undefined ? "This key exists already" : `Somebody ${verb} this key meanwhile`;
  return `${what}, at revision ${countText(now.revision)}.${keptText(draft)}`;
}

export function savedText({ kind, now }: Outcome): string {
  const revision = `revision ${countText(now.revision)}`;
  if (now.value === undefined) {
    return kind === "saved" ? `Deleted at ${revision}.` : "The key is deleted already.";
  }
  return kind === "saved" ? `Saved at ${revision}.` : `The key has this value already, since ${revision}.`;
}

function keptText(draft: Draft): string {
  return isTyped(draft) ? " Your text is kept." : "";
}

function Conflict({ draft }: { readonly draft: Draft }): JSX.Element {
  const { base, value } = draft;
  const state =
    base.value === undefined ? "The key is deleted now." : `The key has another value, of revision ${countText(base.revision)}.`;
  return (
    <div class="note hot" role="alert">
      <p class="strong">{`Not ${value === undefined ? "deleted" : "saved"}. ${state}`}</p>
      <p>{`Lines with − are what is stored${value === undefined ? "" : ", and lines with + are yours"}.${keptText(draft)}`}</p>
    </div>
  );
}

/** What saving would do, and the difference does not show. */
function Warnings({ draft }: { readonly draft: Draft }): JSX.Element | null {
  const { base, value, origin, restores } = draft;
  if (value === undefined) {
    return null;
  }
  const wasJson = base.value !== undefined && formsOf(base.value).json !== undefined;
  return (
    <>
      {wasJson && !isJson(utf8Decode(value) ?? "") && (
        <p class="note hot">This value was JSON. {restores === undefined ? "Your text" : "The older one"} is not.</p>
      )}
      {losesLease(draft) && <p class="note hot">This key had a lease when you began, and has none now. Once saved, it never expires.</p>}
      {base.lease !== 0n && base.lease !== origin.lease && (
        <p class="note hot">This key has somebody's lease now, as a lock does. It keeps that lease, and ends with it.</p>
      )}
    </>
  );
}

function losesLease({ base, origin }: Draft): boolean {
  return origin.lease !== 0n && base.lease === 0n;
}

function Failure({ draft, error }: { readonly draft: Draft; readonly error: unknown }): JSX.Element {
  const isBlocked = useCluster()?.health.state === "blocked";
  const done = draft.value === undefined ? "deleted" : "saved";
  const isOpen = error instanceof CallError && (error.code === CODE.unavailable || error.code === CODE.deadlineExceeded);
  const reason = isDenied(error) ? "you need the rights to read and to write this key" : messageOf(error).replace(/\.$/, "");
  const outage = isBlocked ? "The cluster takes no writes now." : "No server confirmed the write.";
  return (
    <p class="note hot" role="alert">
      {isOpen ? `${outage} The key may still be ${done} by this attempt, and another one is safe.` : `Not ${done}: ${reason}.`}
      {keptText(draft)}
    </p>
  );
}

function questionOf({ base, value, restores }: Draft): string {
  if (value === undefined) {
    return `Delete this key?${base.lease === 0n ? " Until the next compaction you can restore it." : ""}`;
  }
  if (!isChanged({ base, value })) {
    return "Nothing is changed.";
  }
  if (restores !== undefined) {
    return `Restore revision ${countText(restores)}?`;
  }
  return base.value === undefined ? "Create this key?" : "Save this change?";
}

function saveText(draft: Draft): string {
  const { base, value, step } = draft;
  const revision = `revision ${countText(base.revision)}`;
  if (value === undefined) {
    return step === "conflict" ? `Delete ${revision} too` : "Delete";
  }
  const verb = step === "conflict" ? "Save mine" : "Save";
  if (losesLease(draft)) {
    return `${verb} without a lease`;
  }
  return step === "conflict" && base.value !== undefined ? `${verb} over ${revision}` : verb;
}

function guardOf({ base, value }: Draft): string {
  const [does, done] = value === undefined ? ["Deletes", "deleted"] : ["Saves", "overwritten"];
  const condition = base.value === undefined ? "does not exist" : `is still at revision ${countText(base.revision)}`;
  return `${does} only if the key ${condition}. Otherwise nothing is ${done}, and you see what is stored.`;
}
