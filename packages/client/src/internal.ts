/**
 * All that the package `synod` uses of this one, as `#client`. It is no part of `synod-client`'s API, and may change at any time.
 * It must hold nothing but named exports from other files, because scripts/build.js picks among them.
 */
export type { RequestOptions } from "./api.js";
export { codeOfText } from "./calls/call-error.js";
export { boundsOf, Caller } from "./calls/caller.js";
export { Connection } from "./calls/connection.js";
export { readStream, streamFromAny } from "./calls/read-stream.js";
export { NEEDS_LEADER, SessionWriter, type WriteAttempt } from "./calls/session.js";
export { type CallerOptions, dialled, type Settings, settingsOf } from "./calls/settings.js";
export { StartWait } from "./calls/start-wait.js";
export { checkWhole, hasCode, invalid, isPassing, messageOf } from "./checks.js";
export { StoreClient } from "./client.js";
export { batchesOf } from "./ctl/changes.js";
export { COMMANDS } from "./ctl/commands.js";
export { explainRequest, HINTS, type Hints, outageText } from "./ctl/connect/failures.js";
export { flagsAgain } from "./ctl/connect/flags-again.js";
export { CONNECTION_FLAGS, type ConnectionOptions, connectionOptions, type Given, settingLookup, tlsOf } from "./ctl/connect/options.js";
export { srvUrls } from "./ctl/connect/srv-records.js";
export { sizeText } from "./ctl/etcdctl/cluster.js";
export { snapshotBlobs } from "./ctl/etcdctl/snapshot.js";
export { readableLine } from "./ctl/etcdctl/watch.js";
export { Authentication } from "./ctl/etcdctl/wire.js";
export {
  Compacted,
  type Position,
  type RevisionEvents,
  type Source,
  type SourceCluster,
  UNKNOWN_USERS,
  usersVersion,
} from "./ctl/follow/cluster.js";
export { etcdCluster } from "./ctl/follow/etcd-cluster.js";
export { metricsPage, serveMetrics } from "./ctl/follow/metrics.js";
export { UnbrokenWatch } from "./ctl/follow/unbroken-watch.js";
export { asTyped, shellWord } from "./ctl/frame/as-typed.js";
export type { Command, Group, Program, Terms } from "./ctl/frame/command.js";
export { badArgument, badInput, CliError, EXIT, reasonOf, renderError, renderHint } from "./ctl/frame/errors.js";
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
} from "./ctl/frame/flags.js";
export { findCommand, parseWords } from "./ctl/frame/parse.js";
export { interruption, runChild } from "./ctl/frame/processes.js";
export { runProgram } from "./ctl/frame/run.js";
export { readLine } from "./ctl/frame/stdin.js";
export { decodeLines, decodeText, lineFinder } from "./ctl/input/decode.js";
export { homeDirectory, isInUse, readPath } from "./ctl/input/path.js";
export { type ParsedLine, splitWords } from "./ctl/input/words.js";
export { readYaml, type YamlEntry, YamlError } from "./ctl/input/yaml.js";
export { checkNoOtherAlarm, fenceWarning, liftFence, raiseFence, readFence } from "./ctl/move/fence.js";
export { knock } from "./ctl/move/ports.js";
export { fieldLines, framedTable } from "./ctl/output/go.js";
export { type Pipe, pipeFor } from "./ctl/output/pipe.js";
export { bytesFor, keyCount, type Line, note, print, show, warn } from "./ctl/output/print.js";
export { clearProgress, progressLine } from "./ctl/output/progress.js";
export { type Paint, painter, renderTable, renderTextTable, width } from "./ctl/output/table.js";
export { bytesOf, harmless, printable, strayAt, textOf } from "./ctl/output/text.js";
export { withinRights } from "./ctl/readable.js";
export { levelLines, narrowedText, readLevel } from "./ctl/tools/browse.js";
export { compareWith } from "./ctl/tools/compare.js";
export {
  hexId,
  type Inventory,
  type Item,
  itemOf,
  loadInventory,
  revisionOf,
  saveInventory,
  takeInventory,
} from "./ctl/tools/inventory.js";
export { type Outcome, StoreError, type StoreErrorCode } from "./error.js";
export { readPages } from "./store/reads.js";
export { insist, keepAlive, NEVER, waitFor, within } from "./waiting.js";
export { Watches } from "./watch/watches.js";
export { writtenAt } from "./wire/compares.js";
export { Cluster, EVENT_TYPE, header, type KeyValue, KV, Lease, Maintenance } from "./wire/etcd.js";
export { idOf, prefixSpan, type Span } from "./wire/keys.js";
export { type Init, type Method, message, method } from "./wire/protobuf.js";
