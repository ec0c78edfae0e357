/**
 * The rule for all sources: a name that is or resembles a setting is obeyed or refused. Flags and Synod's own formats refuse every unknown
 * name. Variables and etcd's file also hold the names of other programs, so they ask here.
 */
import { nearest } from "../../../base/suggest.js";

/** Stricter than for a suggestion, because a wrong guess stops a start: CACERT is no misspelt CERT. */
const LETTERS_PER_TYPO = 4;

/** The candidate that `name` was probably meant to be. */
export function resembled(name: string, candidates: readonly string[]): string | undefined {
  const usual = name.replace(/(pass(wd)?|pwd?)(?=[-_]file$|$)/i, "password").replace(/(?<=data[-_]?)(directory|folder|path)$/i, "dir");
  return nearest(usual, candidates, LETTERS_PER_TYPO);
}

/** The hint for a name that should be `meant`. Earlier releases, and etcd, ran without its value. */
export function correctionTo(meant: string): string {
  const caution = /data.dir$/i.test(meant) ? "\nif this server has run before, first move its data to that directory" : "";
  return `${meant} in its place, or removing it${caution}`;
}
