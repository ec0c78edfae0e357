/** Searches names that the page already has. */

/** Whether `part` is in `text`, ignoring case in all scripts. */
export function contains(text: string, part: string): boolean {
  return folded(text).includes(folded(part));
}

/** Capitals join what small letters keep apart: ß and ss, σ and ς, i and ı. The dot is what is left of İ. */
function folded(text: string): string {
  return text.toLowerCase().toUpperCase().replaceAll("I\u0307", "I").normalize();
}
