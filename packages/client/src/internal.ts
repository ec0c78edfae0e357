/**
 * All that the package `synod` uses of the library, as `#client`. It is no part of `synod-client`'s API, and may change at any time.
 * It must hold nothing but named exports from other files, because scripts/build.js picks among them.
 */
export type { RequestOptions } from "./api.js";
export { codeOfText, hasServerCode } from "./calls/call-error.js";
export { boundsOf, Caller } from "./calls/caller.js";
export { Connection } from "./calls/connection.js";
export { readStream, streamFromAny } from "./calls/read-stream.js";
export { NEEDS_LEADER, SessionWriter, type WriteAttempt } from "./calls/session.js";
export { type CallerOptions, dialled, type Settings, settingsOf } from "./calls/settings.js";
export { StartWait } from "./calls/start-wait.js";
export { checkWhole, hasCode, invalid, isPassing, messageOf } from "./checks.js";
export { StoreClient } from "./client.js";
export { type Outcome, StoreError, type StoreErrorCode } from "./error.js";
export { readPages } from "./store/reads.js";
export { insist, keepAlive, NEVER, waitFor, within } from "./waiting.js";
export { Watches } from "./watch/watches.js";
export { writtenAt } from "./wire/compares.js";
export { Cluster, EVENT_TYPE, header, type KeyValue, KV, Lease, Maintenance } from "./wire/etcd.js";
export { idOf, prefixSpan, type Span } from "./wire/keys.js";
export { type Init, type Method, message, method } from "./wire/protobuf.js";
