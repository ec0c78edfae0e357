import { CliError, EXIT } from "#ctl";

/** The error of a step that must not go on. */
export function refusal(problem: string, hint: string): CliError {
  return new CliError(problem, { exitCode: EXIT.error, hint });
}
