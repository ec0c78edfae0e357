/** `synod client`: the prompt on a terminal, the same commands from a pipe without one. There a watch outlives the input, unless EXIT ends it. */

import { clientOptions } from "../../connect/client-options.ts";
import { badArgument, EXIT } from "../../terminal/errors.ts";
import { readLine } from "../../terminal/stdin.ts";
import type { Job } from "../frame/command.ts";
import { Interpreter } from "./interpreter.ts";
import { runPiped } from "./piped.ts";
import { Prompt } from "./prompt.ts";
import { keepMembersKnown, openStore } from "./store.ts";
import { runTour } from "./tour.ts";

/** `synod client true` is understood too: a tour at the usual address. */
export async function runClient({ args: [address, tour], flags }: Job): Promise<number> {
  const isTourOnly = tour === undefined && (address === "true" || address === "false");
  const wantsTour = readTour(isTourOnly ? address : tour);
  const options = await clientOptions(flags, isTourOnly ? undefined : address);
  await using client = openStore(options);
  keepMembersKnown(client);
  const interpreter = new Interpreter(client);
  const interrupted = new AbortController();
  let exitCode: number = EXIT.ok;
  const onSignal = (): void => interrupted.abort();
  if (wantsTour) {
    process.once("SIGINT", onSignal);
    exitCode = await runTour(interpreter, process.stdout, interrupted.signal);
    process.removeListener("SIGINT", onSignal);
  }
  if (interrupted.signal.aborted) {
    return exitCode;
  }
  if (process.stdin.isTTY !== true) {
    const piped = await runPiped(interpreter, { nextLine: readLine }, interrupted.signal);
    const ofWatch = piped.isExit ? undefined : await interpreter.watch?.ended;
    return [exitCode, piped.exitCode, ofWatch].find((status) => status !== EXIT.ok) ?? EXIT.ok;
  }
  process.stdout.write(`Synod at ${options.endpoints.join(", ")}. HELP lists the commands, EXIT ends the prompt.\n`);
  const prompt = new Prompt(interpreter);
  await prompt.done;
  return exitCode;
}

function readTour(text: string | undefined): boolean {
  const lower = text?.toLowerCase();
  if (lower !== undefined && lower !== "true" && lower !== "false") {
    throw badArgument(`the second argument of synod client is '${text}'; expected true or false`, "synod client localhost:8000 true");
  }
  return lower === "true";
}
