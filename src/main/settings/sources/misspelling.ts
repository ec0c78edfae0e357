/**
 * The rule for all sources: a name that is or resembles a setting is obeyed or refused. Flags and Synod's own formats refuse every unknown
 * name. Variables and etcd's file also hold the names of other programs, so they ask here.
 */
import { nearest } from "../../../base/suggest.ts";

/** Stricter than for a suggestion, because a wrong guess stops a start: CONNECTION_TIMEOUT is no misspelt ELECTION_TIMEOUT. */
const LETTERS_PER_TYPO = 8;

/** Other words for the settings without which a store is open, or lies elsewhere. */
const SYNONYMS: ReadonlyArray<readonly [other: RegExp, usual: string]> = [
  [/(?<=root[-_]?)p(a?s|w)[a-z]*/i, "password"],
  [/(?<=password[-_]?)path$/i, "file"],
  [/(?<=data[-_]?)(directory|folder|path)$/i, "dir"],
  [/^(client_ca_file|(client_)?trusted_ca(_file|_path)?)$/i, "trusted_ca_file"],
];

/** The candidate that `name` was probably meant to be. */
export function resembled(name: string, candidates: readonly string[]): string | undefined {
  const usual = SYNONYMS.reduce((text, [other, word]) => text.replace(other, word), name);
  return nearest(usual, candidates, LETTERS_PER_TYPO);
}

/** The hint for a name that should be `meant`. Earlier releases, and etcd, ran without its value, so their data lies elsewhere. */
export function correctionTo(meant: string): string {
  if (!/data.dir$/i.test(meant)) {
    return `${meant} in its place, or removing it`;
  }
  return (
    "removing it, to keep the data_dir that `synod config show` then prints\n" +
    `to use its value, first move the files of that data_dir there, if it has any; then put ${meant} in its place`
  );
}
