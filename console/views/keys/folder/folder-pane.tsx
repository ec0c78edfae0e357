/** A folder: how many keys it has. */
import type { JSX } from "preact";
import { KV } from "../../../../src/api/gen/etcd/rpc_pb.js";
import { useMembers } from "../../../members/context.js";
import { usePoll } from "../../../members/poll.js";
import { countText } from "../../../parts/format.js";
import { bytesOf, type KeyName } from "../../../parts/key-name.js";

const POLL_EVERY_MS = 1000;

/** `prefix` ends with a slash. */
export function FolderPane({ prefix }: { readonly prefix: KeyName }): JSX.Element {
  const members = useMembers();
  const range = { key: bytesOf(prefix), rangeEnd: bytesOf(`${prefix.slice(0, -1)}0` as KeyName), countOnly: true };
  const { value } = usePoll(POLL_EVERY_MS, (signal) => members.read(KV.method.range, range, { signal }), prefix);
  return <p class="facts">{value !== undefined && `Keys: ${countText(value.count)}`}</p>;
}
