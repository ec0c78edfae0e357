/** The rows of the tree, loaded as far as somebody looks. Those in view follow the store. */
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { useMembers } from "../../members/context.ts";
import { type Polled, pause, usePoll } from "../../members/poll.ts";
import { foldersOf, type KeyName, ROOT } from "../../parts/key-name.ts";
import { paceOf, type Reading } from "./reading.ts";
import { type Listings, type Row, rowsOf, stretchesOf, type Viewport } from "./tree.ts";
import { TreeLoader } from "./tree-loader.ts";

/** While a person scrolls, nothing is asked for until the rows have stood still for this long. */
const SCROLLING_MS = 60;

export type Tree = Polled<Reading> & {
  readonly rows: readonly Row[];
  /** The wanted row has not got its place yet. */
  readonly isRevealing: boolean;
  /** Opens or closes a folder. */
  readonly toggle: (folder: KeyName) => void;
  /** Lists a folder from its start again. */
  readonly rewind: (folder: KeyName) => void;
};

type Options = {
  readonly viewport: Viewport;
  readonly withDeleted: boolean;
  /** A key or folder whose row is loaded, with its folders open. A new object asks for that again. */
  readonly wanted: { readonly name: KeyName } | undefined;
  /** Nobody sees the tree now, so nothing is asked for. */
  readonly isHidden: boolean;
};

export function useTree({ viewport, withDeleted, wanted, isHidden }: Options): Tree {
  const members = useMembers();
  const [listings, setListings] = useState<Listings>(new Map());
  const [open, setOpen] = useState<ReadonlySet<KeyName>>(new Set());
  const [revealed, setRevealed] = useState<Options["wanted"]>(undefined);
  const { rightsRevision } = members.identity;
  // The wanted key may have a row now. The listings stay, and so does the place in them: what comes into view is read anew.
  useLayoutEffect(() => setRevealed(undefined), [withDeleted, rightsRevision]);
  // A folder that is loaded in part grows while its end is in view, and would push the wanted row out of it.
  const pushes = (folder: KeyName): boolean =>
    wanted !== undefined && folder < wanted.name && !wanted.name.startsWith(folder) && listings.get(folder)?.next !== ROOT;
  useLayoutEffect(() => setOpen((now) => new Set([...now].filter((folder) => !pushes(folder)))), [wanted?.name]);
  const rows = useMemo(() => rowsOf(listings, open), [listings, open]);
  const stretches = isHidden ? [] : stretchesOf(listings, rows, viewport);
  const due = wanted === revealed ? undefined : wanted?.name;
  const refresh = async (signal: AbortSignal): Promise<Reading> => {
    await pause(SCROLLING_MS);
    const loader = new TreeLoader(members, listings, { withDeleted, signal });
    await (due === undefined ? loader.refresh(stretches) : loader.reveal(due));
    signal.throwIfAborted();
    setListings(loader.listings);
    if (due !== undefined) {
      setOpen((now) => new Set([...now, ...foldersOf(due)]));
      setRevealed(wanted);
    }
    return loader.reader.reading;
  };
  const subject = JSON.stringify([due, withDeleted, `${rightsRevision}`, stretches.map(({ prefix, from }) => [prefix, from])]);
  const rewind = (folder: KeyName): void => setListings((now) => new Map([...now].filter(([prefix]) => !prefix.startsWith(folder))));
  const toggle = (folder: KeyName): void => {
    setOpen((now) => new Set(now.has(folder) ? [...now].filter((one) => one !== folder) : [...now, folder]));
    rewind(folder);
  };
  return { ...usePoll(paceOf, refresh, subject), rows, isRevealing: due !== undefined, toggle, rewind };
}
