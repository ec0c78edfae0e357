/** The service Quotas: sets, removes and lists the quotas of prefixes. */

import type { MessageInitShape } from "@bufbuild/protobuf";
import { partitionPoint } from "../../base/arrays.ts";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { compareBytes, hasPrefix } from "../../base/compare-bytes.ts";
import { coversPrefix, type Ranges } from "../../core/kv/auth/ranges.ts";
import type { KvStore, PrefixQuota } from "../../core/kv/kv-store.ts";
import { PREFIX_BYTES_MAX } from "../../core/kv/limits.ts";
import { rulesOf } from "../../core/kv/old-rules.ts";
import type { Server } from "../../core/server/server.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { type ListQuotasRequest, type ListQuotasResponseSchema, type PrefixQuotaSchema, Quotas } from "../gen/quotas_pb.ts";
import { inSteps, type LocalClient, type LocalOptions } from "../rpc/local-client.ts";
import type { Rpc } from "../rpc/rpc.ts";
import { ofKvError, Refusal } from "../rpc/terms/etcd-errors.ts";
import { turnsOf } from "../rpc/turns.ts";
import { type KeyspaceOptions, reading } from "./keyspace/keyspace-service.ts";

/** The most quotas in one answer, which is made in one slice. */
const PAGE_QUOTAS_MAX = 500;

export type QuotaOptions = LocalOptions & { readonly server: KeyspaceOptions["server"] & Pick<Server, "status"> };

export function quotaService(options: QuotaOptions): readonly Rpc[] {
  const { server } = options;
  const forRoot = { access: "root", needs: "caught-up" } as const;
  return [
    inSteps(options)(Quotas.method.set, forRoot, async ({ prefix, limitBytes }, client) => {
      checkQuota(prefix, limitBytes);
      await requireLevel(server, client);
      await write(client, prefix, Number(limitBytes));
      return {};
    }),
    inSteps(options)(Quotas.method.remove, forRoot, async ({ prefix }, client) => {
      await client.catchUp();
      const removed = server.store.quotas.get(prefix) !== undefined;
      if (removed) {
        await write(client, prefix, undefined);
      }
      return { removed };
    }),
    // A list may look at every quota and count millions of keys, so it takes turns with other requests.
    reading(server)(Quotas.method.list, (request, { readable, mayBeOld, isOpen, reply }) =>
      turnsOf(server).start(() => {
        if (isOpen()) {
          reply({ ...pageOf(server.store, request, readable), mayBeOld });
        }
        return true;
      }),
    ),
  ];
}

function pageOf(store: KvStore, request: ListQuotasRequest, readable: Ranges): MessageInitShape<typeof ListQuotasResponseSchema> {
  const found = listed(store.quotas.all, request, readable);
  const { quotaBytes, liveBytes } = store.stats();
  const isCounted = request.prefix.length > 0 && coversPrefix(readable, request.prefix);
  return {
    ...(isCounted && { prefixBytes: BigInt(store.quotas.liveBytesOf(request.prefix)) }),
    quotas: found.slice(0, PAGE_QUOTAS_MAX).map(messageOf),
    next: found[PAGE_QUOTAS_MAX]?.prefix ?? EMPTY_BYTES,
    store: messageOf({ prefix: EMPTY_BYTES, limitBytes: quotaBytes, usedBytes: liveBytes }),
  };
}

function messageOf({ prefix, limitBytes, usedBytes }: PrefixQuota): MessageInitShape<typeof PrefixQuotaSchema> {
  return { prefix, limitBytes: BigInt(limitBytes), usedBytes: BigInt(usedBytes) };
}

function checkQuota(prefix: Uint8Array, limitBytes: bigint): void {
  const refuse = (text: string): Refusal => new Refusal({ status: GRPC_STATUS.INVALID_ARGUMENT, text: `${text} Nothing was written.` });
  if (prefix.length === 0) {
    throw refuse("The prefix is empty. The setting quota_bytes limits the whole store.");
  }
  if (prefix.length > PREFIX_BYTES_MAX) {
    throw refuse(`The prefix has ${prefix.length} bytes, at most ${PREFIX_BYTES_MAX} are allowed.`);
  }
  if (limitBytes > Number.MAX_SAFE_INTEGER) {
    throw refuse(`The quota has ${limitBytes} bytes, at most ${Number.MAX_SAFE_INTEGER} are allowed.`);
  }
}

/** A server of an earlier release could not apply the command. A level never falls, so it still holds when the command is decided. */
async function requireLevel(server: QuotaOptions["server"], client: LocalClient): Promise<void> {
  const isKnown = (): boolean => rulesOf(server.status().replica.level).hasPrefixQuotas;
  if (!isKnown()) {
    await client.catchUp(); // the upgrade may have been finished at another server a moment ago
  }
  if (!isKnown()) {
    const text =
      "Quotas need a finished upgrade: start every server with this release, then run `synod upgrade finish`. Nothing was written.";
    throw new Refusal({ status: GRPC_STATUS.FAILED_PRECONDITION, text });
  }
}

async function write(client: LocalClient, prefix: Uint8Array, limitBytes: number | undefined): Promise<void> {
  const reply = await client.write({ kind: "setPrefixQuota", prefix, limitBytes });
  if (reply.kind === "error") {
    throw new Refusal(ofKvError(reply.error));
  }
}

/** A page of the quotas that were asked for, and one more if there is one. */
function listed(all: readonly PrefixQuota[], { prefix, from }: ListQuotasRequest, readable: Ranges): readonly PrefixQuota[] {
  return all
    .values()
    .drop(partitionPoint(all, (quota) => compareBytes(quota.prefix, from) < 0))
    .filter((quota) => hasPrefix(quota.prefix, prefix) || hasPrefix(prefix, quota.prefix))
    .filter((quota) => coversPrefix(readable, quota.prefix))
    .take(PAGE_QUOTAS_MAX + 1)
    .toArray();
}
