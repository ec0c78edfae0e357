/** One run of a command that uses a store: its input, its client and its output. It must never end without giving its leases back. */
import type { ClientEvent } from "../../client/api.ts";
import { Caller } from "../../client/calls/caller.ts";
import { StoreClient } from "../../client/client.ts";
import { StoreError } from "../../client/error.ts";
import { NEVER } from "../../client/waiting.ts";
import { outageText, requestExitCode } from "../../connect/failures.ts";
import type { ConnectionOptions } from "../../connect/options.ts";
import { EXIT } from "../../terminal/errors.ts";
import { type Flags, parseSwitch, textFlag, variable } from "../../terminal/flags.ts";
import { noteInBackground, type Result, show } from "../../terminal/output/print.ts";
import type { Command, Input, Invocation } from "./command.ts";

/** The tools of a running command. Nothing is dialled before the first request. */
export type Job = Input & {
  readonly connection: ConnectionOptions;
  readonly caller: Caller;
  readonly client: StoreClient;
  /** Prints a result in the format that the user chose. */
  readonly show: (result: Result) => Promise<void>;
};

/** A command whose `run` may give an exit status; the default is 0. */
export type StoreCommand = Omit<Command, "run" | "connects"> & {
  readonly run: (job: Job) => Promise<number> | Promise<void>;
  /** etcdctl has no timeout for this command, so scripts count on it to wait for the store however late that starts. */
  readonly isPatient?: boolean;
  /** The exit status after a failed request under the name etcdctl, where that has an unusual one. */
  readonly failureStatus?: (flags: Flags) => number | undefined;
};

/** Makes a command that uses a store. As in etcdctl, each of them accepts --hex and --write-out. */
export function storeCommand({
  run,
  isPatient = false,
  failureStatus = () => undefined,
  formats = ["simple"],
  flags,
  ...rest
}: StoreCommand): Command {
  return {
    ...rest,
    formats,
    flags: { ...flags, "--hex": flags?.["--hex"] ?? "" },
    connects: true,
    run: (invocation) => runJob({ run, isPatient, failureStatus }, invocation),
  };
}

async function runJob(
  { run, isPatient, failureStatus }: Required<Pick<StoreCommand, "run" | "isPatient" | "failureStatus">>,
  { program, ...input }: Invocation,
): Promise<number> {
  const flags = { hex: parseSwitch(variable(process.env, "ETCDCTL_HEX") ?? "false", "ETCDCTL_HEX"), ...input.flags };
  const given = await program.connection(flags);
  const connection = isPatient && given.isEtcdctl && given.mayWaitForEver ? { ...given, waitForStartMs: NEVER } : given;
  const caller = new Caller(connection.endpoints, { ...connection, observe: connection.observe ?? noteResumedWatch });
  const client = new StoreClient(caller);
  client.core.watches.onOutage = (error) => error && noteInBackground(outageText(error));
  try {
    return (
      (await run({ ...input, flags, connection, caller, client, show: (result) => show(result, textFlag(flags, "writeOut")) })) ?? EXIT.ok
    );
  } catch (error) {
    const unusual = given.isEtcdctl ? failureStatus(flags) : undefined;
    throw error instanceof StoreError ? program.explain(error)?.with({ exitCode: unusual ?? requestExitCode(error) }) : error;
  } finally {
    await client.close();
  }
}

function noteResumedWatch(event: ClientEvent): void {
  if (event.kind === "watch-resumed") {
    noteInBackground(`A server was lost; continuing at ${event.endpoint} from revision ${event.after + 1}.`);
  }
}
