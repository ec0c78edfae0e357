/** `synod backup` and `synod restore`: save a running store to a file, verify such a file, and start a new cluster from it. */
import { resolve } from "node:path";
import { asTyped } from "../../../packages/client/src/ctl/frame/as-typed.js";
import { CliError, EXIT } from "../../../packages/client/src/ctl/frame/errors.js";
import { type Flags, isSet } from "../../../packages/client/src/ctl/frame/flags.js";
import { progressLine } from "../../../packages/client/src/ctl/output/progress.js";
import type { BackupFacts } from "../../main/last-resort.js";
import { clientAddressBeside } from "../../operator/join-command.js";
import { AdminClient } from "../admin-client.js";
import { operatorOptions } from "../client-options.js";
import { storageError } from "../storage-error.js";
import { target } from "./recover.js";

/** Resolves to the exit status. */
export async function runBackup(file: string, flags: Flags): Promise<number> {
  const path = resolve(file);
  const { saveBackup, inspectBackup } = await import("../../main/last-resort.js");
  if (isSet(flags, "verify")) {
    const facts = await told(inspectBackup(path, { onProgress: progressLine("Reading") }));
    process.stdout.write(`${path}: whole.\n${factLines(facts)}`);
    warn(facts.warnings);
    return EXIT.ok;
  }
  const client = new AdminClient(await operatorOptions(flags));
  try {
    const { slot, bytes } = await told(saveBackup(path, client.backup()));
    process.stdout.write(`${path}: the state of slot ${slot}, ${bytes} bytes, read back and verified.\n`);
    return EXIT.ok;
  } finally {
    client.close();
  }
}

/** Resolves to the exit status. */
export async function runRestore(file: string, flags: Flags): Promise<number> {
  const { to, address } = target(flags);
  const path = resolve(file);
  const { restore } = await import("../../main/last-resort.js");
  const made = await told(restore(path, to, address, { onProgress: progressLine("Reading") }));
  process.stdout.write(
    asTyped(`${path}: whole.
${factLines(made)}Made ${to}: the only voter of the new cluster ${made.clusterId}. Revisions go on at ${made.revision + made.skip.by}. Now:
  1. Start it, with a my_addr of your choice, and itself alone as replica:
     synod server "my_addr:'${clientAddressBeside(address, 0)}' my_paxos:'${address}' data_dir:'${to}' replica:'${address}'"
  2. Start other servers with empty data directories and --join ${address}: they join by themselves.
     Do not restore the file on them. With etcd's flags, use --initial-cluster-state existing instead of --join.
  Give each server the quorum setting of the old cluster, such as --quorum majority.
`),
  );
  warn([...made.warnings, made.skip.warning]);
  return EXIT.ok;
}

export function warn(warnings: readonly (string | null)[]): void {
  for (const warning of warnings.filter((text) => text !== null)) {
    process.stderr.write(`warning: ${warning}\n`);
  }
}

function factLines({ kind, slot, revision, keys, dataBytes, sessions, leases, users, bytes, stateHash, members }: BackupFacts): string {
  if (kind === "etcd") {
    return `  etcd's format, revision ${revision}, state hash ${stateHash}
  ${keys} keys, ${dataBytes} bytes of data, ${leases} leases, ${users} users, ${bytes} bytes in the file
`;
  }
  return `  slot ${slot}, revision ${revision}, state hash ${stateHash}
  ${keys} keys, ${dataBytes} bytes of data, ${sessions} sessions, ${bytes} bytes in the file
  members then: ${members.join(", ")}
`;
}

/** Runs `work`, and words a storage failure for the user. */
export async function told<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    const isBroken = error instanceof Error && error.name === "BackupBroken";
    throw isBroken
      ? new CliError(error.message, { exitCode: EXIT.io, hint: "the same command again", cause: error })
      : (storageError(error) ?? error);
  }
}
