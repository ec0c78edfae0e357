/** For a command that must hold many keys at once. It refuses with a remedy, where V8 would end the process. */
import { formatBytes } from "../../base/quantities.ts";
import { type CliError, refusal } from "../../terminal/errors.ts";

/** The most entries of a Map or a Set. */
const ITEMS_MAX = 2 ** 24;

export type RoomOptions = {
  /** Default: keys. */
  readonly items?: string;
  /** The heap that the command needs for each, beside its text. */
  readonly itemBytes: number;
  /** The hint for doing the work with fewer items. */
  readonly remedy: string;
  readonly refuse?: (problem: string, hint: string) => CliError;
};

export class Room {
  private readonly options: RoomOptions;
  private readonly heapBytes = process.getBuiltinModule("node:v8").getHeapStatistics().heap_size_limit;
  private count = 0;
  private textBytes = 0;

  constructor(options: RoomOptions) {
    this.options = options;
  }

  /** Counts one more item. Throws a `CliError` if it does not fit. */
  take(textBytes: number): void {
    this.count++;
    this.grow(textBytes);
  }

  /** Counts more bytes for the items that it has, or fewer. Throws as `take` does. */
  grow(bytes: number): void {
    const { items = "keys", itemBytes, remedy, refuse = refusal } = this.options;
    this.textBytes += bytes;
    if (this.count > ITEMS_MAX) {
      throw refuse(`this command holds at most ${ITEMS_MAX} ${items}`, remedy);
    }
    if (this.count * itemBytes + this.textBytes > this.heapBytes) {
      const problem = `${this.count} ${items} fill the ${formatBytes(this.heapBytes)} of memory that Node gives this command`;
      throw refuse(problem, `${remedy}, or more memory with NODE_OPTIONS=--max-old-space-size=MEGABYTES`);
    }
  }

  free(textBytes: number): void {
    this.count--;
    this.textBytes -= textBytes;
  }
}
