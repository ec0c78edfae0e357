/** Gives a command what it needs, and closes that again. A command must never end without giving its leases back. */
import { assert } from "../../base/assert.ts";
import type { ClientEvent } from "../../client/api.ts";
import { Caller } from "../../client/calls/caller.ts";
import { StoreClient } from "../../client/client.ts";
import { StoreError } from "../../client/error.ts";
import { NEVER } from "../../client/waiting.ts";
import { outageText, requestExitCode } from "../../connect/failures.ts";
import { EXIT } from "../../terminal/errors.ts";
import { parseSwitch, textFlag, variable } from "../../terminal/flags.ts";
import { noteInBackground, show } from "../../terminal/output/print.ts";
import type { Command, Input, Job, Program, StoreCommand } from "./command.ts";

/** Resolves to the exit status. */
export async function runJob(program: Program, command: Command, input: Input): Promise<number> {
  await using opened = new AsyncDisposableStack();
  const openAdmin: NonNullable<Program["admin"]> = async (from) => {
    assert(program.admin !== undefined, "the program has a client of Admin");
    return opened.use(await program.admin(from));
  };
  const job: Job = {
    ...input,
    program,
    show: (result) => show(result, textFlag(input.flags, "writeOut")),
    dial: (options) => opened.use(new Caller(options.endpoints, options)),
    dialAdmin: openAdmin,
  };
  try {
    switch (command.needs) {
      case "store":
        return await runOnStore(command, job);
      case "admin":
        return (await command.run({ ...job, admin: (need) => openAdmin({ flags: input.flags, need }) })) ?? EXIT.ok;
      default:
        return (await command.run(job)) ?? EXIT.ok;
    }
  } catch (error) {
    throw error instanceof StoreError
      ? program.explain(error)?.with({ exitCode: requestExitCode(error, command.needs === "admin") })
      : error;
  }
}

async function runOnStore({ run, isPatient, failureStatus }: StoreCommand, job: Job): Promise<number> {
  const flags = { hex: parseSwitch(variable(process.env, "ETCDCTL_HEX") ?? "false", "ETCDCTL_HEX"), ...job.flags };
  const given = await job.program.connection(flags);
  const connection = isPatient && given.isEtcdctl && given.mayWaitForEver ? { ...given, waitForStartMs: NEVER } : given;
  const caller = new Caller(connection.endpoints, { ...connection, observe: connection.observe ?? noteEvent });
  await using client = new StoreClient(caller);
  client.core.watches.onOutage = (error) => error && noteInBackground(outageText(error));
  try {
    return (await run({ ...job, flags, connection, caller, client })) ?? EXIT.ok;
  } catch (error) {
    const exitCode = given.isEtcdctl && error instanceof StoreError ? failureStatus?.(flags) : undefined;
    throw exitCode === undefined ? error : job.program.explain(error)?.with({ exitCode });
  }
}

function noteEvent(event: ClientEvent): void {
  if (event.kind === "watch-resumed") {
    noteInBackground(`A server was lost; continuing at ${event.endpoint} from revision ${event.after + 1}.`);
  } else if (event.kind === "background-error") {
    noteInBackground(`Warning: ${event.error.message}`);
  }
}
