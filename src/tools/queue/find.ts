/** The queues that a user may see. */
import type { StoreClient } from "../../client/client.ts";
import { findQueues } from "../../client/jobs/status.ts";
import { scopeOf } from "../../client/store/views.ts";
import { prefixSpan } from "../../client/wire/keys.ts";
import { bytesOf } from "../../terminal/output/text.ts";
import { type Spans, withinRights } from "../keys/readable.ts";

type FindOptions = { readonly signal?: AbortSignal; readonly onNarrowed?: (user: string) => void };

/** The names of the queues whose keys begin with `prefix`. */
export function queuesUnder(client: StoreClient, prefix: string, { signal, onNarrowed }: FindOptions): Promise<readonly string[]> {
  const read = (spans: Spans): Promise<readonly string[]> => findQueues(scopeOf(client.core, client), spans, { signal });
  return withinRights(client.core.caller, prefixSpan(bytesOf(prefix)), read, onNarrowed);
}
