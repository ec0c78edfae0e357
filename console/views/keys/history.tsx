/** Every kept version of a key, newest first, each with its difference from the one before, and a way back to it. */
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { isTimeKnown } from "../../../src/api/operator/write-time.ts";
import { countText, sizeText, whenText } from "../../parts/format.ts";
import { diffLines, inBrief } from "./diff.ts";
import { Difference, Line } from "./difference.tsx";
import { isChanged } from "./draft.ts";
import type { KeyLog, Version } from "./key-log.ts";
import { Value } from "./value.tsx";
import { comparable, formsOf } from "./value-forms.ts";

/** The summary of a larger or binary value is its size. */
const BRIEF_BYTES_MAX = 16 * 1024;

type Props = {
  readonly log: KeyLog;
  /** Undefined where the page may not write. */
  readonly onRestore: ((version: Version) => void) | undefined;
  readonly onMore: () => void;
};

export function History({ log, onRestore, onMore }: Props): JSX.Element {
  const [open, setOpen] = useState<bigint | undefined>(undefined);
  const { versions, hasMore } = log;
  return (
    <section class="history" aria-labelledby="history">
      <h3 id="history">History</h3>
      <ol>
        {versions.map((version, index) => {
          const { revision, value } = version;
          const before = versions[index + 1];
          const isOpen = revision === open;
          return (
            <li key={String(revision)}>
              <button type="button" class="version" aria-expanded={isOpen} onClick={() => setOpen(isOpen ? undefined : revision)}>
                <span>{countText(revision)}</span>
                <span class="soft">{writtenText(version)}</span>
                <span class="what mono">
                  <Brief before={before} version={version} />
                </span>
              </button>
              {isOpen && (
                <div class="opened">
                  {before === undefined && version.version !== 1n ? (
                    value && <Value value={value} />
                  ) : (
                    <Difference before={before?.value} after={value} />
                  )}
                  {onRestore && <Restore version={version} newest={versions[0] ?? version} onRestore={onRestore} />}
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
      {!hasMore && versions.at(-1)?.version !== 1n && <p class="small soft">Older versions are gone: the history was compacted.</p>}
    </section>
  );
}

type RestoreProps = { readonly version: Version; readonly newest: Version; readonly onRestore: (version: Version) => void };

export function Restore({ version, newest, onRestore }: RestoreProps): JSX.Element | null {
  if (version.value === undefined || !isChanged({ base: newest, value: version.value })) {
    return null;
  }
  // As in `revert`: a restored lock would never be released, and a restored value would end with another's lease.
  return version.lease !== 0n || newest.lease !== 0n ? (
    <p class="small soft">This key had or has a lease, as a lock does, so it cannot be restored.</p>
  ) : (
    <button type="button" onClick={() => onRestore(version)}>
      Restore revision {countText(version.revision)}
    </button>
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

type BriefProps = { readonly version: Version; readonly before: Version | undefined };

function Brief({ version: { value, version }, before }: BriefProps): JSX.Element {
  const old = before?.value;
  const { first, hasMore } = useMemo(() => {
    const isCompared = old && value && [old, value].every((one) => one.length <= BRIEF_BYTES_MAX && formsOf(one).best !== "hex");
    return inBrief(isCompared ? diffLines(...comparable(old, value)) : []);
  }, [value, old]);
  if (first.length === 0) {
    return <>{value === undefined ? "deleted" : version === 1n ? "created" : sizeText(value.length)}</>;
  }
  return (
    <>
      {first.map((line, index) => (
        <Line key={index} {...line} />
      ))}
      {hasMore && <span>…</span>}
    </>
  );
}
