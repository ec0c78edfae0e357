/** What a shell gave us and Node would keep from a child: further open files, and bytes that are not UTF-8. Only Linux still shows them. */
import { givenDescriptors } from "./descriptors.ts";
import type { Environment } from "./flags.ts";
import { bytesOf, strayAt, textOf } from "./output/text.ts";

const { existsSync, readFileSync } = process.getBuiltinModule("node:fs");

const SELF = "/proc/self";
/** A shell's redirections end at 9. Node fills the free numbers below that as it starts, so none of them is a file or socket of ours. */
const FURTHER_DESCRIPTORS = [3, 4, 5, 6, 7, 8, 9];

/** The option `stdio` of `spawn`. */
export function inheritedStdio(): Array<number | "inherit" | "ignore"> {
  const given = givenDescriptors() ?? [];
  return [
    "inherit",
    "inherit",
    "inherit",
    ...FURTHER_DESCRIPTORS.map((descriptor) => (given.includes(descriptor) ? descriptor : "ignore")),
  ];
}

/** The arguments or variables that this process was started with, as `textOf` gives them. */
export function startedWith(what: "cmdline" | "environ"): readonly string[] | undefined {
  return existsSync(SELF)
    ? textOf(readFileSync(`${SELF}/${what}`))
        .split("\0")
        .slice(0, -1)
    : undefined;
}

/** Node passes only UTF-8 on. Other bytes go as escapes to a shell, which restores them and then becomes the program. */
export function withExactBytes(
  words: readonly string[],
  variables: Environment,
): { readonly words: readonly string[]; readonly env: Environment } {
  const isAltered = Object.values(process.env).some((value) => value?.includes("\ufffd"));
  const original = ((isAltered && startedWith("environ")) || []).filter(hasStray).map((entry) => entry.split(/=(.*)/s, 2));
  const env: Record<string, string> = { ...process.env, ...Object.fromEntries(original), ...variables };
  const stray = Object.entries(env).filter(([name, value]) => /^[a-z_]\w*$/i.test(name) && hasStray(value));
  if ((stray.length === 0 && !words.some(hasStray)) || !existsSync("/bin/sh")) {
    return { words, env };
  }
  const shell = existsSync("/bin/bash") ? ["/bin/bash", "--norc", "-p"] : ["/bin/sh"]; // dash drops variables with names such as a.b
  // The dot keeps the line ends that a shell would cut off.
  const restore = (name: string): string => `${name}=$(printf %b. "$${name}"); ${name}=\${${name}%.};`;
  const ofWords = `for synod_word do shift; ${restore("synod_word")} set -- "$@" "$synod_word"; done;`;
  return {
    words: [...shell, "-c", `${stray.map(([name]) => restore(name)).join(" ")} ${ofWords} exec "$@"`, "sh", ...words.map(escaped)],
    env: { ...env, ...Object.fromEntries(stray.map(([name, value]) => [name, escaped(value)])) },
  };
}

function hasStray(text: string): boolean {
  return strayAt(text) >= 0;
}

function escaped(text: string): string {
  return text.replace(/[\\\udc80-\udcff]/gu, (character) => `\\0${bytesOf(character)[0]?.toString(8)}`);
}
