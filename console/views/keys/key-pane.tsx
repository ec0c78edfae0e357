/** The right half: one key with its value, its history, and the change that somebody prepares. A name that ends in "/" is a folder too. */
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Keyspace } from "../../../src/api/gen/keyspace_pb.ts";
import { utf8Decode } from "../../../src/base/utf8.ts";
import { isDenied } from "../../members/call-error.ts";
import { useCompacted, useMembers } from "../../members/context.ts";
import { useRights } from "../../members/rights.ts";
import { countText, sizeText } from "../../parts/format.ts";
import { bytesOf, foldersOf, type KeyName, ROOT, textOf } from "../../parts/key-name.ts";
import { Old } from "../../parts/old.tsx";
import { ReadOnly } from "../../parts/read-only.tsx";
import { fragmentOf } from "../../shell/route.ts";
import { ABSENT, type Draft, type Outcome } from "./draft.ts";
import { Editor } from "./editor.tsx";
import { FolderPane } from "./folder/folder-pane.tsx";
import { followKey } from "./follow-key.ts";
import { History, Restore, writtenText } from "./history.tsx";
import { type KeyLog, logOf, type Version, withOlder } from "./key-log.ts";
import { savedText } from "./review.tsx";
import { useLeases } from "./use-leases.ts";
import { Value } from "./value.tsx";
import { isEditable } from "./value-forms.ts";

type Props = {
  readonly name: KeyName;
  readonly draft: Draft | undefined;
  readonly onDraft: (draft: Draft | undefined) => void;
  readonly onSaved: () => void;
};

type Change = Omit<Draft, "base" | "origin">;

/** Drawn anew for each key: `key={name}`. */
export function KeyPane({ name, draft, onDraft, onSaved }: Props): JSX.Element {
  const { log, error, loadOlder } = useKeyLog(name);
  const [saved, setSaved] = useState<Outcome | undefined>(undefined);
  const { isLimited } = useMembers().identity;
  const mayWrite = useRights().mayWrite(name);
  const newest = log?.versions[0];
  const isFolder = name.endsWith("/");
  const begin = (change: Change): void => {
    setSaved(undefined);
    onDraft({ ...change, base: newest ?? ABSENT, origin: newest ?? ABSENT });
  };
  const restore = ({ value, revision }: Version): void => begin({ value, restores: revision, step: "review" });
  const finish = (outcome: Outcome): void => {
    setSaved(outcome);
    onDraft(undefined);
    onSaved();
  };
  return (
    <>
      <Path name={name} />
      {isFolder && <FolderPane prefix={name} />}
      {isFolder && newest !== undefined && <h3 class="itself">The key of this very name</h3>}
      {log !== undefined && !(isFolder && newest === undefined) && <Facts newest={newest} />}
      <ReadOnly />
      {isLimited && !mayWrite && newest !== undefined && <p class="small soft">You may read this key, but not change it.</p>}
      {!isFolder && (isDenied(error) ? <p class="note hot">You may not read this key.</p> : <Old error={error} />)}
      <div>
        {draft !== undefined && <Editor name={name} draft={draft} newest={newest} onChange={onDraft} onDone={finish} />}
        {draft === undefined && log !== undefined && newest !== undefined && (
          <>
            {newest.value !== undefined && <Present value={newest.value} onBegin={mayWrite ? begin : undefined} />}
            {newest.value === undefined && mayWrite && <Restore version={log.versions[1] ?? newest} newest={newest} onRestore={restore} />}
            <div role="status">
              {saved !== undefined && newest.revision <= saved.now.revision && <p class="note">{savedText(saved)}</p>}
            </div>
            <History log={log} onRestore={mayWrite ? restore : undefined} onMore={loadOlder} />
          </>
        )}
      </div>
    </>
  );
}

/** The versions of a key, which follow the store, its compactions and the user's rights. */
function useKeyLog(name: KeyName): { readonly log: KeyLog | undefined; readonly error: unknown; readonly loadOlder: () => void } {
  const members = useMembers();
  const [log, setLog] = useState<KeyLog | undefined>(undefined);
  const [error, setError] = useState<unknown>(undefined);
  /** Counts failed loads of older versions. Each begins anew, so that the error is shown just as long as it lasts. */
  const [failures, setFailures] = useState(0);
  const compacted = useCompacted();
  useEffect(() => {
    const stopped = new AbortController();
    void followKey(members, name, { signal: stopped.signal, change: setLog, fail: setError });
    return () => stopped.abort();
  }, [members, name, members.identity.rightsRevision, compacted, failures]);
  const loadOlder = async (): Promise<void> => {
    const before = log?.versions.at(-1)?.revision ?? 0n;
    const older = logOf(await members.read(Keyspace.method.history, { key: bytesOf(name), before }), Date.now());
    setLog((now) => now && withOlder(now, before, older));
  };
  return { log, error, loadOlder: () => void loadOlder().catch(() => setFailures((count) => count + 1)) };
}

/** A longer name may have to be scrolled, also by keyboard. */
const SHORT_NAME_BYTES = 80;

/** The name, in which each folder leads to its own page. */
function Path({ name }: { readonly name: KeyName }): JSX.Element {
  const folders = foldersOf(name).filter((folder) => folder !== name);
  const behind = (folder: KeyName | undefined, whole: KeyName): string => textOf(whole.slice((folder ?? ROOT).length) as KeyName);
  return (
    <h2 class="path" tabIndex={name.length > SHORT_NAME_BYTES ? 0 : undefined}>
      {folders.map((folder, index) => (
        <a key={folder} href={fragmentOf("keys", textOf(folder))}>
          {behind(folders[index - 1], folder)}
        </a>
      ))}
      {behind(folders.at(-1), name)}
    </h2>
  );
}

function Facts({ newest }: { readonly newest: Version | undefined }): JSX.Element {
  const left = useLeases([newest?.lease ?? 0n]).get(newest?.lease ?? 0n);
  if (newest === undefined) {
    return <p class="facts">does not exist</p>;
  }
  const { revision, version, value, lease } = newest;
  return (
    <p class="facts">
      <span>
        revision <b>{countText(revision)}</b>
      </span>
      {value === undefined ? (
        <span class="fire strong">deleted {writtenText(newest)}</span>
      ) : (
        <>
          <span>
            version <b>{countText(version)}</b>
          </span>
          <span>
            <b>{sizeText(value.length)}</b>
          </span>
          {lease === 0n && <span>does not expire</span>}
          {left !== undefined && (
            <span>
              expires in <b>{`${left.seconds} s of ${left.ofSeconds} s`}</b> unless kept alive
            </span>
          )}
        </>
      )}
    </p>
  );
}

type PresentProps = {
  readonly value: Uint8Array;
  /** Undefined where the user may not change the key. */
  readonly onBegin: ((change: Change) => void) | undefined;
};

function Present({ value, onBegin }: PresentProps): JSX.Element {
  const canEdit = isEditable(value);
  const text = utf8Decode(value);
  return (
    <Value value={value}>
      <div class="row push">
        {onBegin && (
          <button
            type="button"
            disabled={!canEdit}
            title={canEdit ? undefined : "This value is binary or too long: write it with a program."}
            onClick={() => onBegin({ value, step: "write" })}
          >
            Edit
          </button>
        )}
        {isSecureContext && text !== undefined && <Copy text={text} />}
        {onBegin && (
          <button type="button" onClick={() => onBegin({ value: undefined, step: "review" })}>
            Delete …
          </button>
        )}
      </div>
    </Value>
  );
}

const COPIED_MS = 1200;

/** Browsers offer the clipboard only to pages of this machine, and by https. */
function Copy({ text }: { readonly text: string }): JSX.Element {
  const [isCopied, setCopied] = useState(false);
  const copy = async (): Promise<void> => {
    await navigator.clipboard.writeText(text);
    setCopied(true);
    setTimeout(() => setCopied(false), COPIED_MS);
  };
  return (
    <button type="button" onClick={() => void copy()}>
      {isCopied ? "Copied" : "Copy"}
    </button>
  );
}
