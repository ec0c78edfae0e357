// Only in a full run.
/** Operators' scripts, each played unchanged on Synod and on etcd. The run on etcd shows that the script asks for nothing more. */
import { test } from "node:test";
import { ADDRESSES } from "./addresses.ts";
import { DIRECTORIES } from "./directories.ts";
import { GRAMMAR } from "./grammar.ts";
import { LACKS_ETCD_35, play } from "./play.ts";
import { SCRIPTS } from "./scripts.ts";

const RUNBOOKS = { ...DIRECTORIES, ...GRAMMAR, ...ADDRESSES, ...SCRIPTS };

for (const [name, runbook] of Object.entries(RUNBOOKS)) {
  for (const store of ["etcd", "Synod"] as const) {
    test(`${name}: ${store}`, { skip: LACKS_ETCD_35 }, () => play(store, runbook));
  }
}
