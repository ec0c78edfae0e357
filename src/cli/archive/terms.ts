/** The arguments and flags that the commands of `synod archive` share. options.ts reads their values. */
import type { Terms } from "#ctl";

export const URL_ARG: Terms = { "<url>": "the archive: a directory, or s3://bucket/path" };

export const IDENTITY_FLAG: Terms = { "--identity <files...>": "the private age key of an encrypted archive; may be repeated" };

export const TIMELINE_FLAG: Terms = { "--timeline <name>": "only this timeline, by its name or number, as list shows them" };

export const POINT_FLAGS: Terms = {
  "--at <time>": "the last revision that the archiver had seen by this time",
  "--rev <revision>": "this revision",
  ...TIMELINE_FLAG,
};

export const TIME_HELP = `A time is '10m ago', '14:05', 'yesterday 14:05', '2026-03-01 14:05:30', '2026-03-01T13:05:30Z', or as date
prints it. Without a zone it is local time.`;
