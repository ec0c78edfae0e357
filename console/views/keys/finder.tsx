/** The left half: a search over all keys, and the tree of them while nothing is searched. */
import type { JSX } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { useCluster, useMembers } from "../../members/context.js";
import { usePoll } from "../../members/poll.js";
import { countText, sizeText } from "../../parts/format.js";
import { foldersOf, type KeyName, nameOfText } from "../../parts/key-name.js";
import { useShortcuts } from "../../shell/shortcuts.js";
import type { Drafts } from "./drafts.js";
import { KeyTree } from "./key-tree.js";
import { RowTable } from "./row-table.js";
import { type Found, NOTHING_FOUND, search } from "./search.js";
import type { Row } from "./tree.js";

const REFRESH_EVERY_MS = 1000;
/** A search begins when a person has stopped typing for this long. */
const TYPING_MS = 200;

type Props = {
  readonly selected: KeyName | undefined;
  readonly drafts: Drafts;
  readonly onSelect: (name: KeyName) => void;
  readonly onCreate: () => void;
};

export function Finder({ selected, drafts, onSelect, onCreate }: Props): JSX.Element {
  const members = useMembers();
  const box = useRef<HTMLInputElement>(null);
  const [text, setText] = useState("");
  const [withDeleted, setWithDeleted] = useState(false);
  const [, draw] = useState({});
  const tree = useMemo(() => new KeyTree(members, () => draw({})), [members]);
  const { rightsRevision } = members.identity; // rights change what is listed, and move no revision of the store
  useEffect(() => (rightsRevision === 0n ? undefined : tree.reload()), [tree, rightsRevision]);
  const { found, error: searchError } = useSearch(text, withDeleted);
  const inView = useRef<readonly Row[]>([]);
  useShortcuts([{ keys: ["/"], label: "Search keys", act: () => box.current?.focus() }]);
  useEffect(() => tree.reveal(foldersOf(selected ?? ("" as KeyName))), [tree, selected]);
  const { error } = usePoll(REFRESH_EVERY_MS, async (signal) => {
    const more = inView.current.find((row) => row.kind === "more");
    if (text === "") {
      await (more === undefined ? tree.refresh(inView.current, signal) : tree.loadMore(more));
    }
  });
  const onView = (rows: readonly Row[]): void => {
    inView.current = rows;
    for (const row of rows) {
      if (row.kind === "more") {
        tree.loadMore(row).catch(() => {}); // the poll tries again, and tells the error
      }
    }
  };
  const rows = useMemo(
    () =>
      text === ""
        ? tree.rows
        : found.entries.map((entry) => ({ kind: "entry", entry, depth: 0, isOpen: false, label: entry.name }) as const),
    [text, found, tree.rows],
  );
  const problem = text === "" ? error : searchError;
  return (
    <section class="finder" aria-label="Keys">
      <div class="find">
        <input
          ref={box}
          type="search"
          placeholder="Any part of a key"
          aria-label="Search keys"
          value={text}
          onInput={({ currentTarget }) => setText(currentTarget.value.trim())}
        />
        <button type="button" disabled={!members.identity.mayWrite} onClick={onCreate}>
          New key
        </button>
      </div>
      <RowTable
        key={text === "" ? "tree" : "found"}
        label={text === "" ? "Keys by prefix" : "Keys found"}
        rows={rows}
        selected={selected}
        drafts={drafts}
        marked={text}
        onOpen={({ entry }) => (entry.folder === undefined ? onSelect(entry.name) : tree.toggle(entry.name))}
        onView={onView}
      />
      <div class="row small soft below">
        <span role="status">
          {problem instanceof Error ? `The keys cannot be read now: ${problem.message}` : <Counts text={text} found={found} />}
        </span>
        <label class="push">
          <input
            type="checkbox"
            checked={withDeleted}
            onChange={({ currentTarget: { checked } }) => {
              setWithDeleted(checked);
              tree.showDeleted(checked);
            }}
          />{" "}
          Deleted keys too
        </label>
      </div>
    </section>
  );
}

function useSearch(text: string, withDeleted: boolean): { readonly found: Found; readonly error: unknown } {
  const members = useMembers();
  const [state, setState] = useState<{ readonly found: Found; readonly error: unknown }>({ found: NOTHING_FOUND, error: undefined });
  useEffect(() => {
    const stopped = new AbortController();
    const { signal } = stopped;
    const begin = (): void => {
      const tell = (found: Found): void => setState({ found, error: undefined });
      search(members, { text: nameOfText(text), withDeleted, signal }, tell).catch((error: unknown) => {
        if (!signal.aborted) {
          setState({ found: NOTHING_FOUND, error });
        }
      });
    };
    setState({ found: NOTHING_FOUND, error: undefined });
    const timer = text === "" ? undefined : setTimeout(begin, TYPING_MS);
    return () => {
      clearTimeout(timer);
      stopped.abort();
    };
  }, [members, text, withDeleted]);
  return state;
}

function Counts({ text, found: { entries, searched, state } }: { readonly text: string; readonly found: Found }): JSX.Element {
  const cluster = useCluster();
  const status = cluster?.rows.find(({ endpoint }) => endpoint === cluster.via)?.status;
  const { isLimited } = useMembers().identity;
  if (text === "" && isLimited) {
    return <>Only the keys that you may read are listed.</>;
  }
  if (text === "") {
    return (
      <>{status && `${countText(status.keys)} keys, ${sizeText(Number(status.dataBytes))} of ${sizeText(Number(status.quotaBytes))}.`}</>
    );
  }
  const count = entries.length === 0 ? "No key" : entries.length === 1 ? "1 key" : `${countText(entries.length)} keys`;
  const rest = {
    searching: `The server has searched ${countText(searched)} keys …`,
    all: `The server searched all ${countText(searched)} keys.`,
    enough: "There may be more: type more of the key.",
  }[state];
  return <>{`${count} found. ${rest}`}</>;
}
