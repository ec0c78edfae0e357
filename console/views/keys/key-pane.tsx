/** The right half: one key with its value, its history, and the change that somebody prepares. */
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Keyspace } from "../../../src/api/gen/keyspace_pb.js";
import { utf8Decode } from "../../../src/base/utf8.js";
import { isDenied } from "../../members/call-error.js";
import { useMembers } from "../../members/context.js";
import { countText, sizeText, whenText } from "../../parts/format.js";
import { bytesOf, type KeyName, textOf } from "../../parts/key-name.js";
import { ReadOnly } from "../../parts/read-only.js";
import type { Draft } from "./draft.js";
import { Editor } from "./editor.js";
import { followKey } from "./follow-key.js";
import { History } from "./history.js";
import { type KeyLog, type Version, withOlder } from "./key-log.js";
import { useLeases } from "./use-leases.js";
import { Value } from "./value.js";

type Props = {
  readonly name: KeyName;
  readonly draft: Draft | undefined;
  readonly onDraft: (draft: Draft | undefined) => void;
};

/** Drawn anew for each key: `key={name}`. */
export function KeyPane({ name, draft, onDraft }: Props): JSX.Element {
  const members = useMembers();
  const [log, setLog] = useState<KeyLog | undefined>(undefined);
  const [error, setError] = useState<unknown>(undefined);
  const [saved, setSaved] = useState("");
  useEffect(() => {
    const stopped = new AbortController();
    void followKey(members, name, { signal: stopped.signal, change: setLog, fail: setError });
    return () => stopped.abort();
  }, [members, name, members.identity.rightsRevision]);
  const newest = log?.versions[0];
  const onMore = async (): Promise<void> => {
    const before = log?.versions.at(-1)?.revision ?? 0n;
    const older = await members.read(Keyspace.method.history, { key: bytesOf(name), before });
    setLog((now) => now && withOlder(now, older));
  };
  const begin = (next: Omit<Draft, "base">): void => {
    setSaved("");
    onDraft({ ...next, base: newest });
  };
  return (
    <>
      <h2 class="path">{textOf(name)}</h2>
      {log !== undefined && <Facts newest={newest} />}
      <ReadOnly />
      {error instanceof Error && (
        <p class="note hot" role="status">
          {isDenied(error) ? "You may not read this key." : `This key may have changed: ${error.message}. The page tries again.`}
        </p>
      )}
      {draft !== undefined && (log !== undefined || draft.base === undefined) ? (
        <Editor
          key={draft.step}
          name={name}
          draft={draft}
          log={log}
          onChange={onDraft}
          onSaved={(revision, isDelete) => {
            setSaved(`${isDelete ? "Deleted" : "Saved"} at revision ${countText(revision)}.`);
            onDraft(undefined);
          }}
        />
      ) : (
        <>
          {newest !== undefined && <Present newest={newest} versions={log?.versions ?? []} onBegin={begin} />}
          {saved !== "" && (
            <p class="note" role="status">
              {saved}
            </p>
          )}
          {log !== undefined && newest !== undefined && (
            <History
              log={log}
              onRestore={
                members.identity.mayWrite ? ({ value, revision }) => begin({ value, restores: revision, step: "review" }) : undefined
              }
              onMore={() => void onMore().catch(setError)}
            />
          )}
        </>
      )}
    </>
  );
}

function Facts({ newest }: { readonly newest: Version | undefined }): JSX.Element {
  const left = useLeases([newest?.lease ?? 0n]).get(newest?.lease ?? 0n);
  if (newest === undefined) {
    return <p class="facts">does not exist</p>;
  }
  const { revision, version, value, lease, beforeMs } = newest;
  return (
    <p class="facts">
      <span>
        revision <b>{countText(revision)}</b>
      </span>
      {value === undefined ? (
        <span class="fire strong">deleted {whenText(beforeMs || Date.now(), Date.now())}</span>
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

/** A browser's text area freezes for seconds on a megabyte. */
const EDITED_BYTES_MAX = 200_000;

type PresentProps = {
  readonly newest: Version;
  readonly versions: readonly Version[];
  readonly onBegin: (draft: Omit<Draft, "base">) => void;
};

/** The value as it is, or the way back to the last one. */
function Present({ newest: { value }, versions, onBegin }: PresentProps): JSX.Element {
  const { mayWrite } = useMembers().identity;
  const last = versions.find((version) => version.value !== undefined);
  if (value === undefined) {
    return (
      <div class="row actions">
        <button
          type="button"
          disabled={!mayWrite || last?.lease !== 0n}
          onClick={() => last && onBegin({ value: last.value, restores: last.revision, step: "review" })}
        >
          Restore …
        </button>
      </div>
    );
  }
  const text = utf8Decode(value);
  const obstacle =
    text === undefined ? "This value is not text" : value.length > EDITED_BYTES_MAX ? "This value is too long to edit here" : "";
  return (
    <Value value={value}>
      <div class="row push">
        <button
          type="button"
          disabled={!mayWrite || obstacle !== ""}
          title={obstacle === "" ? undefined : `${obstacle}: write it with a program.`}
          onClick={() => onBegin({ value, step: "write" })}
        >
          Edit
        </button>
        <Copy text={text} />
        <button type="button" disabled={!mayWrite} onClick={() => onBegin({ value: undefined, step: "review" })}>
          Delete …
        </button>
      </div>
    </Value>
  );
}

const COPIED_MS = 1200;

function Copy({ text }: { readonly text: string | undefined }): JSX.Element {
  const [isCopied, setCopied] = useState(false);
  /** Browsers offer it to pages of this machine, and by https. */
  const clipboard: Clipboard | undefined = navigator.clipboard;
  const copy = async (): Promise<void> => {
    await clipboard?.writeText(text ?? "");
    setCopied(true);
    setTimeout(() => setCopied(false), COPIED_MS);
  };
  return (
    <button type="button" disabled={text === undefined || clipboard === undefined} onClick={() => void copy()}>
      {isCopied ? "Copied" : "Copy"}
    </button>
  );
}
