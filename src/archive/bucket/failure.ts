import { CliError, EXIT } from "../../terminal/errors.ts";

/** A call to a bucket has failed. Waiting may mend `unavailable`. `refused` is for missing rights, a wrong name, or a quota. */
export class BucketFailure extends CliError {
  readonly kind: "refused" | "unavailable";
  /** The store itself has refused a read, which neither a quota nor a proxy explains. */
  readonly deniesReading: boolean;
  /** The same for failures with the same cause, whichever object they are about. */
  readonly code: string;

  constructor(
    kind: BucketFailure["kind"],
    message: string,
    details: {
      readonly hint?: string | undefined;
      readonly cause?: unknown;
      readonly deniesReading?: boolean;
      readonly code?: string;
    } = {},
  ) {
    super(message, { ...details, exitCode: EXIT.io });
    this.kind = kind;
    this.deniesReading = details.deniesReading ?? false;
    this.code = details.code ?? kind;
  }
}
