/** The queues that a user may see. */
import type { Caller } from "../../client/calls/caller.ts";
import { text } from "../../client/codecs.ts";
import { Core } from "../../client/core.ts";
import { findQueues } from "../../client/jobs/status.ts";
import { Scope } from "../../client/scope.ts";
import { prefixSpan } from "../../client/wire/keys.ts";
import { bytesOf } from "../../terminal/output/text.ts";
import { type Spans, withinRights } from "../keys/readable.ts";

type FindOptions = { readonly signal?: AbortSignal; readonly onNarrowed?: (user: string) => void };

/** The names of the queues whose keys begin with `prefix`. */
export function queuesUnder(caller: Caller, prefix: string, { signal, onNarrowed }: FindOptions): Promise<readonly string[]> {
  const store = new Scope(new Core(caller), new Uint8Array(), text);
  const read = (spans: Spans): Promise<readonly string[]> => findQueues(store, spans, { signal });
  return withinRights(caller, prefixSpan(bytesOf(prefix)), read, onNarrowed);
}
