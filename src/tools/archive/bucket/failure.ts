import { CliError, EXIT } from "../../../terminal/errors.js";

/** A call to a bucket has failed. Waiting may mend `unavailable`, but not `refused`, such as missing rights or a wrong name. */
export class BucketFailure extends CliError {
  readonly kind: "refused" | "unavailable";

  constructor(
    kind: BucketFailure["kind"],
    message: string,
    details: { readonly hint?: string | undefined; readonly cause?: unknown } = {},
  ) {
    super(message, { ...details, exitCode: EXIT.io });
    this.kind = kind;
  }
}
