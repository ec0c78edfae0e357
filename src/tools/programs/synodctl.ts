/** `synodctl`: etcdctl's commands and some more, for Synod and for etcd. It must never need anything from the server's package. */
import { StoreError } from "../../client/error.ts";
import { explainRequest } from "../../connect/failures.ts";
import { CONNECTION_FLAGS, connectionOptions, settingLookup } from "../../connect/options.ts";
import { readVersion } from "../../package/root.ts";
import type { Program } from "../frame/command.ts";
import { type KeepCode, runProgram } from "../frame/run.ts";
import { member } from "../member/etcdctl-member.ts";
import { asEtcdctl } from "./as-etcdctl.ts";
import { COMMANDS } from "./shared-commands.ts";

const ETCD_PORT = 2379;

const SYNODCTL: Program = {
  name: "synodctl",
  summary: "A command line for Synod and etcd. It takes the commands, flags and ETCDCTL_* variables of etcdctl.",
  sections: {
    "Use a store": COMMANDS.use,
    "Browse and edit": COMMANDS.browse,
    "Operate servers": [member, ...COMMANDS.operate],
    Test: COMMANDS.test,
    "Set up": COMMANDS.setUp,
  },
  notes: `
Examples:
  synod put app/city Paris                      store a value at localhost:${ETCD_PORT}
  synod --endpoints localhost:8000 tree app/    show the keys of another server

Help for one command: synod put --help`,
  connectionFlags: CONNECTION_FLAGS,
  version: readVersion,
  connection: (flags) => connectionOptions(settingLookup(flags, process.env), ETCD_PORT),
  explain: (error) => (error instanceof StoreError ? explainRequest(error) : undefined),
};

/** Runs `argv`, which has the form of `process.argv`, and ends the process. */
export function main(argv: readonly string[], keepCode: KeepCode): Promise<void> {
  const isEtcdctl = argv[2] === "--as-etcdctl";
  return isEtcdctl ? runProgram(asEtcdctl(SYNODCTL), argv.toSpliced(2, 1), keepCode) : runProgram(SYNODCTL, argv, keepCode);
}
