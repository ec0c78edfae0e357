import { print, printWith } from "../../terminal/output/print.ts";
import { isTerminal } from "../../terminal/output/screen.ts";
import { harmless } from "../../terminal/output/text.ts";

/** Prints one array while its pages come. After a failure it lacks its end, so no reader takes it for whole. */
export async function printJsonList(pages: AsyncIterable<Iterable<object>>): Promise<void> {
  const shown = isTerminal() ? harmless : String;
  let count = 0;
  for await (const page of pages) {
    await printWith(page, (piece, item) => piece.add((count++ === 0 ? "[" : ",") + shown(JSON.stringify(item))));
  }
  await print([count === 0 ? "[]" : "]"]);
}
