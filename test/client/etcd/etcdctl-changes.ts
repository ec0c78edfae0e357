/** Where etcdctl changed its output after 3.5, and `synodctl` keeps what its scripts parse. docs/reference/commands.md sums them up. */
const CHANGES: ReadonlyArray<readonly [theirs: RegExp, ours: string]> = [
  [/VERSION, VERSION, SIZE, SIZE, N%, SIZE, (.*), , false$/gm, "VERSION, SIZE, $1"],
  [/ added as learner to /g, " added to "],
  [/(?<=^Finished defragmenting .*\])\. took TIME/gm, ""],
  [/"response_range"(:.*?)(?=\}\}(,\{"Response"|\]\}$))/gm, '"ResponseRange"$1,$&'],
  [/"response_put"(:.*?)(?=\}\}(,\{"Response"|\]\}$))/gm, '"ResponsePut"$1,$&'],
  [/"response_delete_range"(:.*?)(?=\}\}(,\{"Response"|\]\}$))/gm, '"ResponseDeleteRange"$1,$&'],
  [/[┌┬┐├┼┤└┴┘]/g, "+"],
  [/─/g, "-"],
  [/│/g, "|"],
  [/(?<=^"MemberID" : \w+\n)(?="RaftTerm")/gm, '"Revision" : 0\n'],
  [/^("RaftTerm" : \d+\n)(.*?)(?="RaftAppliedIndex")/gms, "$1$2$1"],
];
/** The columns of `endpoint status` that came after 3.5. */
const NEW_COLUMNS = /STORAGE VERSION|IN USE|QUOTA|DOWNGRADE/;

/** An output of etcdctl, with these changes undone. */
export function asSynodctlPrints(shown: string): string {
  return withoutNewColumns(CHANGES.reduce((text, [theirs, ours]) => text.replace(theirs, ours), shown));
}

function withoutNewColumns(shown: string): string {
  const headings = /^\|.* STORAGE VERSION .*/m.exec(shown)?.[0].split("|") ?? [];
  return shown.replace(/^([+|]).*/gm, (row, border: string) =>
    row
      .split(border)
      .filter((_, at) => !NEW_COLUMNS.test(headings[at] ?? ""))
      .join(border),
  );
}
