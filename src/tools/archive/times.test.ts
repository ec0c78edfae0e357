/** Tables of times and durations as people type them, read in a zone with daylight saving. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CliError } from "../../terminal/errors.ts";
import { durationFlag, pointFlag } from "./options.ts";
import { formatTime, parseTime } from "./times.ts";

process.env["TZ"] = "Europe/Berlin";
const NOW_MS = Date.parse("2026-12-26T23:30:00Z"); // Sunday the 27th, 00:30, in Berlin

function refusal(read: () => unknown): string {
  try {
    return `accepted as ${read()}`;
  } catch (error) {
    assert(error instanceof CliError && error.exitCode === 128, String(error));
    return `${error.message} | ${error.hint}`;
  }
}

test("each spelling gives its moment, which is read back as it is printed", () => {
  const spellings: Readonly<Record<string, readonly string[]>> = {
    "2026-12-26T23:30:00Z": ["now", "0s ago"],
    "2026-12-26T23:20:00Z": ["10m ago", "10m", "-10m", " 10 minutes  ago ", "10min ago", "00:20", "today 0:20", "12:20 AM", "23:20Z"],
    "2026-12-26T22:00:00Z": ["1h30m ago", "1.5h ago", "an hour and 30 minutes ago", "1 h 30 m ago", "yesterday 23:00", "11pm yesterday"],
    "2026-12-19T23:30:00Z": ["7d ago", "1 week ago", "6 days, 24 Hours ago"],
    "2026-12-25T23:00:00Z": ["2026-12-26", "yesterday", "Dec 26"],
    "2026-12-26T13:05:00Z": ["2026-12-26 14:05", "2026-12-26T14:05", "2026-12-26t13:05z", "2026-12-26 13:05 UTC", "2026-12-26 2:05pm"],
    "2026-12-26T13:05:30Z": [
      "2026-12-26T14:05:30+01:00",
      "2026-12-26 18:35:30+0530",
      "2026-12-26 05:05:30-08",
      "2026-12-26 15:05:30 UTC+2",
      "2026-12-26 08:05:30 -0500 EST",
      "20261226T130530Z",
      "2026/12/26 14:05:30",
      "Sat Dec 26 13:05:30 UTC 2026",
      "Sat Dec 26 14:05:30 CET 2026",
      "Sat Dec 26 02:05:30 PM CET 2026",
      "Sat Dec 26 10:05:30 -03 2026",
      "Sat 26 Dec 2026 02:05:30 PM CET",
      "Sat, 26 Dec 2026 13:05:30 GMT",
      "Sat 2026-12-26 14:05:30 CET",
      "Sat Dec 26 2026 14:05:30 GMT+0100 (Central European Standard Time)",
      "December 26, 2026 14:05:30",
      "Dec 26 14:05:30",
      "[26/Dec/2026:13:05:30 +0000]",
      "@1798290330",
    ],
    "2026-12-26T13:05:30.250Z": [
      "2026-12-26T13:05:30.250999999Z",
      "2026-12-26 14:05:30,25",
      "I1226 14:05:30.250123",
      "1798290330.25",
      "1798290330250",
    ],
    "2025-12-31T11:00:00Z": ["Dec 31 12:00", "31 Dec 12pm"],
    "2026-07-01T10:00:00Z": ["2026-07-01 12:00", "Wed Jul  1 12:00:00 CEST 2026"],
    "2026-10-25T00:30:00Z": ["2026-10-25 02:30 CEST", "2026-10-25 02:30+02:00"],
    "2026-10-25T01:30:00Z": ["2026-10-25 02:30 CET"],
    "2026-10-25T02:00:00Z": ["2026-10-25 03:00"],
    "2026-03-29T01:00:00Z": ["2026-03-29 03:00"],
    "2024-02-29T11:00:00Z": ["2024-02-29 12:00"],
  };
  for (const [moment, texts] of Object.entries(spellings)) {
    for (const text of [moment, ...texts]) {
      assert.equal(formatTime(parseTime(text, "--at", NOW_MS)), moment, text);
    }
  }
});

test("a text with two meanings, or none, is refused with the remedy", () => {
  const cases: ReadonlyArray<readonly [texts: readonly string[], words: RegExp]> = [
    [["2026-10-25 02:30"], /showed twice.* \| --at 2026-10-25T00:30:00Z\n.*--at 2026-10-25T01:30:00Z for the later/],
    [["2026-03-29 02:30"], /skipped.* \| --at 2026-03-29T00:30:00Z\n.*--at 2026-03-29T01:30:00Z for the later/],
    [["2026-02-29 12:00", "2026-13-01", "2026-04-31", "2026-00-10", "Foo 3 12:00", "0026-01-01"], /no such date/],
    [["2026-12-26 24:00", "2026-12-26 12:60", "2026-12-26 12:00:61", "2026-12-26 13:00 pm"], /no day has that time/],
    [["2026-12-26 12:00+25:00"], /no zone has that offset/],
    [["2026-12-26 12:00 CST", "2026-07-01 12:00 CET"], /not known as this machine's zone.* \| the zone's offset/],
    [["Fri Dec 26 13:05:30 UTC 2026"], /another day of the week/],
    [["03/04/2026 12:00", "3.4.2026"], /the year first/],
    [["23:50"], /later today \| --at 'yesterday 23:50'/],
    [["10", "27120"], /not a number.*--rev/s],
    [["1M ago"], /minutes or months/],
    [["99999 weeks ago"], /before 1970/],
    [
      ["", "ago", "1M ago", "1 month ago", "1h30 ago", "in 10m", "10m ago UTC", "monday", "12:00 13:00", "12:00 Europe/Paris"],
      /expected a time/,
    ],
  ];
  for (const [texts, words] of cases) {
    for (const text of texts) {
      assert.match(
        refusal(() => parseTime(text, "--at", NOW_MS)),
        words,
        text,
      );
    }
  }
});

test("durations have a unit, and only some may be forever", () => {
  const keep = (text: string) => durationFlag({ keep: text }, "keep", { allowsForever: true });
  assert.deepEqual(["500ms", "1m30s", "7d", "2 weeks", "forever"].map(keep), [500, 90_000, 604_800_000, 1_209_600_000, Infinity]);
  for (const text of ["7", "0d", "-1d", "1M", "1y", "never", ""]) {
    assert.match(
      refusal(() => keep(text)),
      /expected a duration above zero/,
      text,
    );
  }
  assert.match(
    refusal(() => durationFlag({ every: "forever" }, "every")),
    /expected a duration/,
  );
});

test("a point is a time or a revision, not both", () => {
  assert.deepEqual([{}, { rev: "7" }, { at: "@1798290330" }].map(pointFlag), [undefined, { revision: 7 }, { timeMs: 1_798_290_330_000 }]);
  assert.match(
    refusal(() => pointFlag({ at: "now", rev: "7" })),
    /both given/,
  );
});
