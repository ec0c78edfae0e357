import { CliError, EXIT } from "../../../terminal/errors.js";

/** A call to a bucket has failed. Waiting may mend `unavailable`. `refused` is for missing rights, a wrong name, or a quota. */
export class BucketFailure extends CliError {
  readonly kind: "refused" | "unavailable";
  /** The store itself has refused a read, which neither a quota nor a proxy explains. */
  readonly deniesReading: boolean;

  constructor(
    kind: BucketFailure["kind"],
    message: string,
    details: { readonly hint?: string | undefined; readonly cause?: unknown; readonly deniesReading?: boolean } = {},
  ) {
    super(message, { ...details, exitCode: EXIT.io });
    this.kind = kind;
    this.deniesReading = details.deniesReading ?? false;
  }
}
