/** `synod backup` and `synod restore`: save a running store to a file, verify such a file, and start a new cluster from it. */
import { resolve } from "node:path";
import { clientAddressBeside } from "../api/operator/join-command.js";
import { counted } from "../base/quantities.js";
import type { BackupFacts } from "../main/files/last-resort.js";
import { quoteText } from "../main/settings/sources/text-format.js";
import { asTyped } from "../terminal/as-typed.js";
import { EXIT } from "../terminal/errors.js";
import { type Flags, isSet } from "../terminal/flags.js";
import { type Pipe, pipeFor } from "../terminal/output/pipe.js";
import { progressLine } from "../terminal/output/progress.js";
import { interruption } from "../terminal/signals.js";
import { AdminClient } from "./common/admin-client.js";
import { operatorOptions } from "./common/connect/client-options.js";
import { inputPath, reading, told, warn } from "./common/file-work.js";
import { target } from "./recover.js";

/** Scripts look for the word "verified", so only one of these has it. */
const CHECKED = {
  checksums: "read back; only its checksums were checked",
  loaded: "read back and loaded; its state hash could not be checked",
  verified: "read back and verified",
} as const;

/** Resolves to the exit status. */
export async function runBackup(file: string, flags: Flags): Promise<number> {
  if (isSet(flags, "verify")) {
    await verify(inputPath(file));
    return EXIT.ok;
  }
  const pipe = await pipeFor(file, "backup");
  const client = new AdminClient(await operatorOptions(flags));
  try {
    await (pipe === undefined ? saveToFile(client, resolve(file)) : saveToPipe(client, pipe));
    return EXIT.ok;
  } finally {
    client.close();
  }
}

async function verify(path: string): Promise<void> {
  const { inspectBackup } = await import("../main/files/last-resort.js");
  const facts = await told(inspectBackup(path, reading()));
  process.stdout.write(`${path}: ${verdict(facts)}.\n${factLines(facts)}`);
  warn(facts.warnings);
}

async function saveToFile(client: AdminClient, path: string): Promise<void> {
  const { saveBackup } = await import("../main/files/save-backup.js");
  const signal = interruption();
  const watching = { catchSignals: () => signal, onWritten: progressLine("Saving"), onRead: progressLine("Verifying") };
  const { index: slot, bytes, depth, warnings } = await told(saveBackup(path, client.backup({ signal }), watching));
  process.stdout.write(`${path}: the state of slot ${slot}, ${bytes} bytes, ${CHECKED[depth]}.\n`);
  warn(warnings);
}

async function saveToPipe(client: AdminClient, pipe: Pipe): Promise<void> {
  const { saveBackup } = await import("../main/files/save-backup.js");
  const onWritten = progressLine("Saving");
  let written = 0;
  const write = (piece: Uint8Array): Promise<void> => {
    written += piece.length;
    onWritten(written);
    return pipe.write(piece);
  };
  const { index: slot, bytes } = await told(saveBackup(write, client.backup()));
  process.stderr.write(`${pipe.name}: the state of slot ${slot}, ${bytes} bytes.\n`);
}

/** Resolves to the exit status. */
export async function runRestore(file: string, flags: Flags): Promise<number> {
  const { to, address, bump } = target(flags);
  const path = inputPath(file);
  const { restore } = await import("../main/files/last-resort.js");
  const skipHashCheck = isSet(flags, "skipHashCheck");
  const made = await told(
    restore(path, to, address, { ...reading(), bump, skipHashCheck, onWritten: progressLine("Writing"), catchSignals: interruption }),
  );
  const inQuotes = quoteText(to).replace(/["$`\\]/g, "\\$&");
  process.stdout.write(
    asTyped(`${path}: ${verdict(made)}.
${factLines(made)}Made ${to}: the only voter of the new cluster ${made.clusterId}. Revisions go on at ${made.revision + made.skip.by}. Now:
  1. Start it, with a my_addr of your choice, and itself alone as replica:
     synod server "my_addr:'${clientAddressBeside(address, 0)}' my_paxos:'${address}' data_dir:${inQuotes} replica:'${address}'"
  2. Start other servers with empty data directories and --join ${address}
     They join by themselves: do not restore the file on them.
     With etcd's flags, use --initial-cluster-state existing instead of --join.
  A backup has no settings. Add the old cluster's settings for TLS to each command, or strangers get in.
  If it had a quorum setting, give each server that one too.
`),
  );
  warn([...made.warnings, made.skip.warning]);
  return EXIT.ok;
}

function verdict({ isVerified }: BackupFacts): string {
  return isVerified ? "whole" : "it loads, but not all of it can be checked";
}

function factLines(facts: BackupFacts): string {
  const { kind, slot, revision, keys, pairBytes, historyBytes, sessions, leases, users, bytes, stateHash, members } = facts;
  const pairs = `${counted(keys, "key")}, ${counted(pairBytes, "byte")} of data, ${historyBytes} bytes of history`;
  const content = `${pairs}, ${counted(leases, "lease")}, ${counted(users, "user")}`;
  if (kind === "etcd") {
    return `  etcd's format, revision ${revision}, state hash ${stateHash}
  ${content}, ${bytes} bytes in the file
`;
  }
  return `  slot ${slot}, revision ${revision}, state hash ${stateHash}
  ${content}, ${counted(sessions, "session")}, ${bytes} bytes in the file
  members then: ${members.join(", ")}
`;
}
