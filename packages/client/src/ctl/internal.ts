/**
 * All that the package `synod` uses of the command line, as `#ctl`. It is no part of `synod-client`'s API, and may change at any time.
 * It must hold nothing but named exports from other files, because scripts/build.js picks among them.
 */
export { batchesOf } from "./changes.js";
export { COMMANDS } from "./commands.js";
export { explainRequest, HINTS, type Hints, outageText } from "./connect/failures.js";
export { flagsAgain } from "./connect/flags-again.js";
export { CONNECTION_FLAGS, type ConnectionOptions, connectionOptions, type Given, settingLookup, tlsOf } from "./connect/options.js";
export { srvUrls } from "./connect/srv-records.js";
export { sizeText } from "./etcdctl/cluster.js";
export { snapshotBlobs } from "./etcdctl/snapshot.js";
export { readableLine } from "./etcdctl/watch.js";
export { Authentication } from "./etcdctl/wire.js";
export {
  Compacted,
  type Position,
  type RevisionEvents,
  type Source,
  type SourceCluster,
  UNKNOWN_USERS,
  usersVersion,
} from "./follow/cluster.js";
export { etcdCluster } from "./follow/etcd-cluster.js";
export { metricsPage, serveMetrics } from "./follow/metrics.js";
export { UnbrokenWatch } from "./follow/unbroken-watch.js";
export { asTyped, shellWord } from "./frame/as-typed.js";
export type { Command, Group, Program, Terms } from "./frame/command.js";
export { badArgument, badInput, CliError, EXIT, fileFailure, reasonOf, refusal, renderError, renderHint } from "./frame/errors.js";
export {
  camelCase,
  type Environment,
  type Flags,
  isSet,
  numberFlag,
  oneOf,
  parseSwitch,
  parseTimeout,
  textFlag,
  variable,
} from "./frame/flags.js";
export { findCommand, parseWords } from "./frame/parse.js";
export { interruption, runChild } from "./frame/processes.js";
export { runProgram } from "./frame/run.js";
export { readLine } from "./frame/stdin.js";
export { decodeLines, decodeText, lineFinder } from "./input/decode.js";
export { homeDirectory, isInUse, readPath } from "./input/path.js";
export { type ParsedLine, splitWords } from "./input/words.js";
export { readYaml, type YamlEntry, YamlError } from "./input/yaml.js";
export { checkNoOtherAlarm, fenceWarning, liftFence, raiseFence, readFence } from "./move/fence.js";
export { knock } from "./move/ports.js";
export { fieldLines, framedTable } from "./output/go.js";
export { type Pipe, pipeFor } from "./output/pipe.js";
export { bytesFor, type Line, note, print, show, warn } from "./output/print.js";
export { clearProgress, progressLine, showProgress } from "./output/progress.js";
export { type Paint, painter, renderTable, renderTextTable, width } from "./output/table.js";
export { bytesOf, harmless, printable, strayAt, textOf } from "./output/text.js";
export { syncPath, writeWhole, writeWholeSync } from "./output/whole-file.js";
export { withinRights } from "./readable.js";
export { levelLines, narrowedText, readLevel } from "./tools/browse.js";
export { compareWith } from "./tools/compare.js";
export {
  hexId,
  type Inventory,
  type Item,
  itemOf,
  loadInventory,
  revisionOf,
  saveInventory,
  takeInventory,
} from "./tools/inventory.js";
