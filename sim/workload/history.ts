/** Everything that clients asked and were told in one run, in the order in which it was over. It judges nothing. */
import type { Operation } from "../../src/linearizability/operation.js";
import type { Tally } from "../engine/tally.js";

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
