/** Every kept version of a key, newest first, each with its difference from the one before, and a way back to it. */
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { isTimeKnown } from "../../../src/api/operator/write-time.ts";
import { countText, sizeText, whenText } from "../../parts/format.ts";
import { diffLines, inBrief } from "./diff.ts";
import { Difference } from "./difference.tsx";
import type { KeyLog, Version } from "./key-log.ts";
import { comparable } from "./value-forms.ts";

/** A summary of larger values is their size. */
const BRIEF_BYTES_MAX = 16 * 1024;

type Props = {
  readonly log: KeyLog;
  /** Undefined where the page may not write. */
  readonly onRestore: ((version: Version) => void) | undefined;
  readonly onMore: () => void;
};

export function History({ log, onRestore, onMore }: Props): JSX.Element {
  const [open, setOpen] = useState<bigint | undefined>(undefined);
  const { versions, hasMore, compactedRevision } = log;
  const isCut = versions.at(-1)?.version !== 1n && !hasMore;
  return (
    <section class="history" aria-labelledby="history">
      <h3 id="history">History</h3>
      <ol>
        {versions.map((version, index) => {
          const { revision, value } = version;
          const before = versions[index + 1];
          const isOpen = revision === open;
          // As in `revert`: a restored lock would never be released, and a restored value would end with another's lease.
          const isLeased = version.lease !== 0n || versions[0]?.lease !== 0n;
          const isEarlier = index > 0 && value !== undefined && onRestore !== undefined;
          return (
            <li key={String(revision)}>
              <button type="button" class="version" aria-expanded={isOpen} onClick={() => setOpen(isOpen ? undefined : revision)}>
                <span>{countText(revision)}</span>
                <span class="soft">{writtenText(version)}</span>
                <Brief before={before} version={version} isOldest={before === undefined && (isCut || hasMore)} />
              </button>
              {isOpen && (
                <div class="opened">
                  <Difference before={before?.value} after={value} />
                  {isEarlier && isLeased && (
                    <p class="small soft">This key had or has a lease, as a lock does, so it cannot be restored.</p>
                  )}
                  {isEarlier && !isLeased && (
                    <button type="button" onClick={() => onRestore(version)}>
                      Restore revision {countText(revision)}
                    </button>
                  )}
                </div>
              )}
            </li>
          );
        })}
      </ol>
      {hasMore && (
        <button type="button" onClick={onMore}>
          Older versions
        </button>
      )}
      {isCut && compactedRevision > 0n && (
        <p class="small soft">Older versions are gone: the history begins at revision {countText(compactedRevision + 1n)}.</p>
      )}
    </section>
  );
}

/** `9 min ago`. Where the server knows only a bound: `over 9 min ago`, `before 21:03`. */
export function writtenText(version: Version): string {
  const when = whenText(version.beforeMs, Date.now());
  if (isTimeKnown(version, Date.now())) {
    return when;
  }
  return when === "just now" ? "earlier" : `${when.endsWith(" ago") ? "over" : "before"} ${when}`;
}

type BriefProps = { readonly version: Version; readonly before: Version | undefined; readonly isOldest: boolean };

function Brief({ version: { value }, before, isOldest }: BriefProps): JSX.Element {
  const old = before?.value;
  const text = useMemo(() => {
    if (value === undefined) {
      return "deleted";
    }
    if (old === undefined) {
      return isOldest ? sizeText(value.length) : "created";
    }
    const isLarge = value.length > BRIEF_BYTES_MAX || old.length > BRIEF_BYTES_MAX;
    const change = isLarge ? "" : inBrief(diffLines(...comparable(old, value)));
    return change || (old.length === value.length ? sizeText(value.length) : `${sizeText(old.length)} → ${sizeText(value.length)}`);
  }, [value, old, isOldest]);
  return <span class="what mono">{text}</span>;
}
