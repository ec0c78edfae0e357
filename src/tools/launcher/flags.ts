/** How Node and the C library use memory. Both read that only as they start, so a command that gains by it starts its process again. */
import { fstatSync } from "node:fs";
import { machineMemoryBytes } from "../../grpc/machine-memory.ts";
import { keepOpenAcrossExec } from "../../main/adapters/libc.ts";
import { argvOf, OWN_PROGRAM } from "../../package/executable.ts";
import { givenDescriptors } from "../../terminal/descriptors.ts";

const MIB = 1024 * 1024;
/** The heap is first collected in full at this size, or at a 16th of the memory if that is less. V8 finds its upper limit by itself. */
const INITIAL_HEAP_MIB_MAX = 256;
/** This bound on the young part of the heap saves memory. */
const SMALL_YOUNG_HEAP = "--max-semi-space-size=8";
/** These hold much data. A small heap would be collected again and again as it grows. */
const LARGE_COMMANDS = ["server", "up", "backup", "restore", "recover", "snapshot", "import", "check-history", "bench"];

/**
 * Replaces this process by `script` with `words` and the flags for their command. It keeps its pid and the files that it was given.
 * Returns if the command needs no flags, if Node has some already, or if something would be lost on the way.
 */
export function restartWithFlags(script: string, words: readonly string[]): void {
  const [command = ""] = words;
  const flags = process.execArgv.length === 0 ? flagsOf(command) : [];
  // Only Linux lists a process's descriptors. Node passes on neither a channel to a parent, nor bytes that are not UTF-8.
  const descriptors = flags.length === 0 || process.channel !== undefined ? undefined : givenDescriptors();
  if (descriptors === undefined || [script, ...words, ...Object.values(process.env)].some((text) => text?.includes("\ufffd"))) {
    return;
  }
  // glibc gives each thread a pool of memory, and each pool keeps what it once needed. One thread does nearly all of a server's work.
  // These commands run no program of the user's, which would inherit the variable.
  if (command === "server" || command === "up") {
    process.env["MALLOC_ARENA_MAX"] ||= "1";
  }
  try {
    // A socket cannot be named as a file, and may be that of Node's debugger, which the second start opens again.
    descriptors.filter((descriptor) => !fstatSync(descriptor).isSocket()).forEach(keepOpenAcrossExec);
    process.execve?.(OWN_PROGRAM, argvOf(flags, script, words));
  } catch {
    // It is forbidden, as under Node's permission model. The command also works without the flags.
  }
}

/** Node's own modules come compiled for V8's default flags, and are compiled again under others. The heap has its sizes by now, and keeps them. */
export function resetHeapFlags(): void {
  if (process.execArgv.includes(SMALL_YOUNG_HEAP)) {
    process.getBuiltinModule("node:v8").setFlagsFromString("--initial-old-space-size=0 --max-semi-space-size=0");
  }
}

function flagsOf(command: string): readonly string[] {
  if (LARGE_COMMANDS.includes(command)) {
    const memoryBytes = Math.min(machineMemoryBytes(), Math.abs(Number(process.env["SYNOD_MAX_MEMORY_BYTES"])) || Number.POSITIVE_INFINITY);
    const heapMib = Math.min(INITIAL_HEAP_MIB_MAX, Math.floor(memoryBytes / MIB / 16) + 1);
    return [`--initial-old-space-size=${heapMib}`, SMALL_YOUNG_HEAP];
  }
  return command === "archive" ? [SMALL_YOUNG_HEAP] : []; // it makes much garbage, and keeps little
}
