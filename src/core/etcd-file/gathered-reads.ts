/** Joins the reads of pages that lie close together. One read of the disk costs as much as copying dozens of pages. */

/** Up to `length` bytes from `position`: fewer only where the file ends. */
export type ReadAt = (position: number, length: number) => Promise<Uint8Array>;

/** The most that is read in vain between two pages. */
const GAP_BYTES_MAX = 64 * 1024;

type Span = { readonly from: number; end: number; bytes?: Promise<Uint8Array> };

/** Gives what `read` gives, with few calls of it for these pages. Nothing is read until one of them is asked for. */
export function gathered(read: ReadAt, pages: readonly number[], pageBytes: number): ReadAt {
  const spans: Span[] = [];
  for (const page of pages.toSorted((a, b) => a - b)) {
    const from = page * pageBytes;
    const last = spans.at(-1);
    if (last !== undefined && from - last.end <= GAP_BYTES_MAX) {
      last.end = from + pageBytes;
    } else {
      spans.push({ from, end: from + pageBytes });
    }
  }
  return (position, length) => {
    const span = spans.find(({ from, end }) => from <= position && position + length <= end);
    if (span === undefined) {
      return read(position, length);
    }
    span.bytes ??= read(span.from, span.end - span.from);
    return span.bytes.then((bytes) => bytes.subarray(position - span.from, position - span.from + length));
  };
}
