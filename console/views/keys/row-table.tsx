/**
 * Rows of keys and folders, walked by arrows as a tree. There may be a hundred thousand of them, so only those in view are elements of the
 * page: the focus stays on the table, which names the active row.
 */
import type { JSX, RefObject, TargetedKeyboardEvent } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { present } from "../../../src/base/assert.ts";
import type { KeyName } from "../../parts/key-name.ts";
import { RowLine } from "./row-line.tsx";
import type { Row, Viewport } from "./tree.ts";
import { useLeases } from "./use-leases.ts";

/** The height of a row, as keys.css has it. */
const ROW_PX = 28;
/** Rows drawn above and below the view. */
const SPARE_ROWS = 8;

export type RowTableProps = {
  readonly label: string;
  readonly rows: readonly Row[];
  /** The key or folder beside the table. Each new object brings its row into view, once there is one. */
  readonly selected: { readonly name: KeyName } | undefined;
  /** The selected row may still move. */
  readonly isRevealing: boolean;
  /** A text that is marked in the names. */
  readonly marked: string;
  /** Opens or closes a folder, shows a key. */
  readonly onOpen: (row: Row) => void;
  /** After each change of it. It is empty while the table is hidden. */
  readonly onViewport: (viewport: Viewport) => void;
};

export function RowTable({ label, rows, selected, isRevealing, marked, onOpen, onViewport }: RowTableProps): JSX.Element {
  const area = useRef<HTMLDivElement>(null);
  const viewport = useViewport(area);
  const [at, setActive] = useActiveRow(rows);
  const first = Math.min(rows.length, viewport.from);
  const shown = rows.slice(first, viewport.end);
  const remaining = useLeases(shown.map((row) => (row.kind === "entry" ? row.entry.lease : 0n)));
  useLayoutEffect(() => onViewport(viewport), [viewport]);

  /** Makes another row active, and scrolls it into view. */
  const move = (to: number): void => {
    const next = Math.max(0, Math.min(rows.length - 1, to));
    setActive(next);
    const { current } = area;
    if (current !== null) {
      const room = current.clientHeight - 2 * ROW_PX; // the heading lies above the rows
      current.scrollTop = Math.min(next * ROW_PX, Math.max(current.scrollTop, next * ROW_PX - room));
    }
  };
  const selectedAt = useMemo(
    () => rows.findLastIndex((row) => row.kind === "entry" && row.entry.name === selected?.name),
    [rows, selected],
  );
  const brought = useRef<RowTableProps["selected"]>(undefined);
  useLayoutEffect(() => {
    if (selectedAt >= 0 && brought.current !== selected && viewport.end > 0) {
      brought.current = isRevealing ? undefined : selected;
      move(selectedAt);
    }
  }, [selected, selectedAt, isRevealing, viewport.end > 0]);
  const onKeyDown = (event: TargetedKeyboardEvent<HTMLTableElement>): void => {
    const step = stepOf(event.key, { rows, at, page: viewport.end - viewport.from - 2 * SPARE_ROWS - 2 });
    const row = rows[at];
    if (step === undefined || event.target !== event.currentTarget || event.ctrlKey || event.metaKey || event.altKey) {
      return;
    }
    event.preventDefault();
    if (step !== "open") {
      move(step);
    } else if (row !== undefined) {
      onOpen(row);
    }
  };

  return (
    <div class="rows" ref={area}>
      <table
        // biome-ignore lint/a11y/noNoninteractiveElementToInteractiveRole: a table that is walked as a tree is a treegrid
        role="treegrid"
        aria-label={label}
        aria-rowcount={rows.length + 1}
        aria-activedescendant={shown[at - first] === undefined ? undefined : `row-${at}`}
        tabIndex={0}
        onKeyDown={onKeyDown}
      >
        <thead>
          <tr>
            <th>Key</th>
            <th class="number">Revision</th>
            <th class="number" title="Of a key: its value. Of a folder: names, values and 96 bytes for each key, as a quota counts.">
              Size
            </th>
          </tr>
        </thead>
        <tbody>
          <Space rows={first} />
          {shown.map((row, index) => (
            <RowLine
              key={idOf(row)}
              row={row}
              index={first + index}
              isActive={first + index === at}
              isSelected={first + index === selectedAt}
              seconds={row.kind === "entry" ? remaining.get(row.entry.lease)?.seconds : undefined}
              marked={marked}
              onClick={() => {
                setActive(first + index);
                onOpen(row);
              }}
            />
          ))}
          <Space rows={rows.length - first - shown.length} />
        </tbody>
      </table>
    </div>
  );
}

/** A key may have the name of its folder, but not its depth. */
function idOf(row: Row): string {
  return `${row.kind} ${row.depth} ${row.kind === "entry" ? row.entry.name : row.prefix}`;
}

/** The place of the active row. The same row stays active while others come and go; if it goes itself, its place does. */
function useActiveRow(rows: readonly Row[]): readonly [number, (at: number) => void] {
  const [active, setActive] = useState<{ readonly at: number; readonly id?: string }>({ at: 0 });
  const found = useMemo(() => rows.findIndex((row) => idOf(row) === active.id), [rows, active]);
  const choose = (at: number): void => {
    const row = rows[at];
    setActive(row?.kind === "entry" ? { at, id: idOf(row) } : { at });
  };
  return [found >= 0 ? found : Math.max(0, Math.min(active.at, rows.length - 1)), choose];
}

function useViewport(area: RefObject<HTMLDivElement | null>): Viewport {
  const [viewport, setViewport] = useState<Viewport>({ from: 0, end: 0 });
  useLayoutEffect(() => {
    const element = present(area.current ?? undefined, "it is drawn");
    const measure = (): void => {
      const { scrollTop, clientHeight } = element;
      const from = Math.max(0, Math.floor(scrollTop / ROW_PX) - SPARE_ROWS);
      const end = clientHeight === 0 ? 0 : from + Math.ceil(clientHeight / ROW_PX) + 2 * SPARE_ROWS;
      setViewport((old) => (old.from === from && old.end === end ? old : { from, end }));
    };
    const observer = new ResizeObserver(measure);
    observer.observe(element);
    element.addEventListener("scroll", measure);
    return () => observer.disconnect();
  }, []);
  return viewport;
}

/** Takes the room of rows that are not drawn. */
function Space({ rows }: { readonly rows: number }): JSX.Element | null {
  return rows > 0 ? (
    <tr class="space">
      <td style={{ height: `${rows * ROW_PX}px` }} />
    </tr>
  ) : null;
}

type Place = { readonly rows: readonly Row[]; readonly at: number /** Rows in view. */; readonly page: number };

/** The row that a key press moves to, or "open" if it opens the current row; undefined for other keys. */
function stepOf(key: string, { rows, at, page }: Place): number | "open" | undefined {
  const row = rows[at];
  const isFolder = row?.kind === "entry" && row.entry.folder !== undefined;
  const isOpen = row?.kind === "entry" && row.isOpen;
  switch (key) {
    case "ArrowDown":
      return at + 1;
    case "ArrowUp":
      return at - 1;
    case "PageDown":
      return at + page;
    case "PageUp":
      return at - page;
    case "Home":
      return 0;
    case "End":
      return rows.length - 1;
    case "Enter":
    case " ":
      return "open";
    case "ArrowRight":
      return isFolder && !isOpen ? "open" : isFolder ? at + 1 : at;
    case "ArrowLeft":
      return isOpen ? "open" : parentOf(rows, at);
    default:
      return undefined;
  }
}

function parentOf(rows: readonly Row[], at: number): number {
  const depth = rows[at]?.depth ?? 0;
  let parent = at;
  while (parent > 0 && (rows[parent]?.depth ?? 0) >= depth && depth > 0) {
    parent--;
  }
  return parent;
}
