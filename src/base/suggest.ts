/** Suggests the allowed word that is nearest to a mistyped one. It must never suggest a word that has little in common with it. */

/** The candidate that `word` was probably meant to be; undefined where none is near. */
export function nearest(word: string, candidates: readonly string[], lettersPerTypo = 3): string | undefined {
  const plain = simplify(word);
  let best: string | undefined;
  let bestDistance = Math.max(1, Math.floor(plain.length / lettersPerTypo)) + 1;
  for (const candidate of candidates) {
    const distance = editDistance(plain, simplify(candidate));
    if (distance < bestDistance) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best;
}

/** The commands of other stores and shells, by ours. `set` is one letter from `get`, and means the opposite. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  put: ["set", "write"],
  del: ["rm", "remove", "delete"],
  get: ["read"],
  ls: ["list"],
  up: ["start"],
  down: ["stop"],
};

/** As `nearest`, for the name of a command. */
export function nearestCommand(word: string, commands: readonly string[]): string | undefined {
  return commands.find((command) => SYNONYMS[simplify(command)]?.includes(simplify(word))) ?? nearest(word, commands);
}

/** `failRate`, `fail-rate` and `FAIL_RATE` are one word. */
function simplify(word: string): string {
  return word.replace(/[-_. ]/g, "").toLowerCase();
}

/** Levenshtein distance, a swap of neighbours counted once. */
function editDistance(a: string, b: string): number {
  let beforeLast: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const cost = a[i - 1] === b[j - 1] ? 0 : 1;
      let distance = Math.min((last[j] ?? 0) + 1, (row[j - 1] ?? 0) + 1, (last[j - 1] ?? 0) + cost);
      if (i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]) {
        distance = Math.min(distance, (beforeLast[j - 2] ?? 0) + 1);
      }
      row.push(distance);
    }
    beforeLast = last;
    last = row;
  }
  return last[b.length] ?? 0;
}
