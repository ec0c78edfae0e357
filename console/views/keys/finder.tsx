/** The left half: a search over all keys, and the tree of them while nothing is searched. */
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { useCluster, useMembers } from "../../members/context.ts";
import { useRights } from "../../members/rights.ts";
import { counted, sizeText, whenText } from "../../parts/format.ts";
import type { KeyName } from "../../parts/key-name.ts";
import { Old } from "../../parts/old.tsx";
import { SearchBox } from "../../parts/search-box.tsx";
import type { Reading } from "./reading.ts";
import { RowTable } from "./row-table.tsx";
import type { Row, Viewport } from "./tree.ts";
import { type Found, useSearch } from "./use-search.ts";
import { useTree } from "./use-tree.ts";

/** A list that is older than this says so. */
const FRESH_MS_MAX = 5000;
const NO_ROWS: readonly Row[] = [];

type Props = {
  /** The key or folder beside the tree. A new object brings its row into view again. */
  readonly selected: { readonly name: KeyName } | undefined;
  readonly onSelect: (name: KeyName) => void;
  readonly onCreate: () => void;
  /** Stands below the rows. */
  readonly children: ComponentChildren;
};

export function Finder({ selected, onSelect, onCreate, children }: Props): JSX.Element {
  const [text, setText] = useState("");
  const [withDeleted, setWithDeleted] = useState(false);
  const [viewport, setViewport] = useState<Viewport>({ from: 0, end: 0 });
  const isTree = text === "";
  const tree = useTree({ viewport, withDeleted, wanted: selected, isHidden: !isTree || viewport.end === 0 });
  const search = useSearch(text, withDeleted);
  const { value: reading, error } = isTree ? tree : search;
  const onOpen = (row: Row): void => {
    if (row.kind === "entry") {
      (row.entry.folder === undefined ? onSelect : tree.toggle)(row.entry.name);
    } else if (row.kind === "earlier") {
      tree.rewind(row.prefix);
    }
  };
  return (
    <section class="finder" aria-label="Keys">
      <div class="find">
        <SearchBox label="Search keys" hint="Any part of a key" text={text} onInput={setText} />
        {useRights().mayWriteSome && (
          <button type="button" onClick={onCreate}>
            New key
          </button>
        )}
      </div>
      <Old error={error} />
      <RowTable
        key={text}
        label={isTree ? "Keys by prefix" : "Keys found"}
        rows={isTree ? tree.rows : (search.value?.rows ?? NO_ROWS)}
        selected={selected}
        isRevealing={isTree && tree.isRevealing}
        marked={text}
        onOpen={onOpen}
        onViewport={setViewport}
      />
      {children}
      <div class="row small soft below">
        <span>
          <span role="status">{isTree ? <Totals /> : error === undefined && foundText(search.value)}</span> {ageText(reading)}
        </span>
        <label class="push">
          <input type="checkbox" checked={withDeleted} onChange={({ currentTarget }) => setWithDeleted(currentTarget.checked)} /> Deleted
          keys too
        </label>
      </div>
    </section>
  );
}

function Totals(): JSX.Element {
  const cluster = useCluster();
  const status = cluster?.rows.find(({ endpoint }) => endpoint === cluster.via)?.status;
  if (useMembers().identity.isLimited) {
    return <>Only the keys that you may read are listed.</>;
  }
  return (
    <>{status && `${counted(status.keys, "key")}, ${sizeText(Number(status.dataBytes))} of ${sizeText(Number(status.quotaBytes))}.`}</>
  );
}

function foundText(found: Found | undefined): string {
  if (found === undefined) {
    return "Searching …";
  }
  const count = found.rows.length === 0 ? "No key" : counted(found.rows.length, "key");
  return found.isWhole ? `${count} found.` : `${count} found. There may be more: type more of the key.`;
}

function ageText(reading: Reading | undefined): string {
  if (reading?.mayBeOld === true) {
    return "No quorum confirms this list, so it may be out of date.";
  }
  const now = Date.now();
  return reading !== undefined && now - reading.atMs > FRESH_MS_MAX ? `Listed ${whenText(reading.atMs, now)}.` : "";
}
