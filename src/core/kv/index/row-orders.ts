/** The orders in which versions are sorted. */
import type { SortTarget } from "../model.ts";
import type { Versions } from "../versions/versions.ts";
import type { RowOrder } from "./sorted-rows.ts";

export function orderBy(versions: Versions, target: SortTarget, isDescending = false): RowOrder {
  const sign = isDescending ? -1 : 1;
  const ofRows: RowOrder["prefetch"] = (rows, from, end) => versions.prefetchRows(rows, from, end);
  const ofRecords: RowOrder["prefetch"] = (rows, from, end) => versions.prefetchRecords(rows, from, end);
  switch (target) {
    case "key":
      return { compare: (a, b) => sign * versions.compareKeys(a, b), prefetch: ofRecords };
    case "value":
      return { compare: (a, b) => sign * versions.compareValues(a, b), prefetch: ofRecords };
    case "version":
      return { compare: (a, b) => sign * (versions.versionOf(a) - versions.versionOf(b)), prefetch: ofRows };
    case "create":
      return { compare: (a, b) => sign * (versions.createRevisionOf(a) - versions.createRevisionOf(b)), prefetch: ofRows };
    case "mod":
      return { compare: (a, b) => sign * (versions.revisionOf(a) - versions.revisionOf(b)), prefetch: ofRows };
  }
}
