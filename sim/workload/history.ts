/** The finished operations of a run, in the order in which they ended. It must judge nothing. */
import type { Operation } from "../../src/linearizability/operation.ts";
import type { Tally } from "../engine/tally.ts";

/** Also counts each outcome for the coverage. */
export class History {
  readonly operations: Operation[] = [];
  private readonly tally: Tally;

  constructor(tally: Tally) {
    this.tally = tally;
  }

  add(operation: Operation): void {
    this.operations.push(operation);
    this.tally.add(`${operation.input.op} ${operation.outcome}`);
  }
}
