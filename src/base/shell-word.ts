/** `text` as one word for a shell. */
export function shellWord(text: string): string {
  return /^[\w./@+,:%][\w./@+,:%-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
