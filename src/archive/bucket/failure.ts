import { CliError } from "#client";

/** A failure of a bucket that waiting does not mend, such as missing rights or a wrong name. */
export class Refused extends CliError {}
