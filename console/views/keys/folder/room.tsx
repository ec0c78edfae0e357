/** The quotas that apply to a folder's keys. */
import type { JSX } from "preact";
import type { ListQuotasResponse, PrefixQuota } from "../../../../src/api/gen/quotas_pb.ts";
import { partitionPoint } from "../../../../src/base/arrays.ts";
import { compareBytes, hasPrefix } from "../../../../src/base/compare-bytes.ts";
import { KEY_OVERHEAD_BYTES, QUOTA_SHARE_HIGH, shareUsed } from "../../../../src/base/quota-share.ts";
import type { Step } from "../../../../src/revert/plan.ts";
import { sizeText } from "../../../parts/format.ts";
import { nameOf, textOf } from "../../../parts/key-name.ts";

const QUOTAS_SHOWN_MAX = 10;

/** Those around the folder come first. */
export function Room({ quotas }: Pick<ListQuotasResponse, "quotas">): JSX.Element | null {
  return quotas.length === 0 ? null : (
    <ul class="quotas" aria-label="Quotas">
      {quotas.slice(0, QUOTAS_SHOWN_MAX).map((quota) => (
        <Quota key={nameOf(quota.prefix)} quota={quota} />
      ))}
      {quotas.length > QUOTAS_SHOWN_MAX && <li class="soft">More quotas are in the folders below.</li>}
    </ul>
  );
}

/** Says which quota has no room for the keys of `steps`, which are in order. */
export function shortageOf(steps: readonly Step[], quotas: readonly PrefixQuota[]): string | undefined {
  for (const { prefix, usedBytes, limitBytes } of quotas) {
    const from = partitionPoint(steps, ({ key }) => compareBytes(key, prefix) < 0);
    const below = steps.slice(
      from,
      partitionPoint(steps, ({ key }) => compareBytes(key, prefix) < 0 || hasPrefix(key, prefix)),
    );
    const needed = below.reduce((sum, { key, after }) => sum + key.length + (after?.length ?? 0) + KEY_OVERHEAD_BYTES, 0);
    const lacking = needed - Number(limitBytes - usedBytes);
    if (needed > 0 && lacking > 0) {
      return `The quota of ${textOf(nameOf(prefix)) || "the store"} lacks ${sizeText(lacking)} for them. Delete other keys there, or have it raised.`;
    }
  }
  return undefined;
}

function Quota({ quota }: { readonly quota: PrefixQuota }): JSX.Element {
  const [usedBytes, limitBytes] = [Number(quota.usedBytes), Number(quota.limitBytes)];
  const share = shareUsed({ usedBytes, limitBytes });
  return (
    <li class={share >= QUOTA_SHARE_HIGH ? "high" : undefined}>
      <progress value={share} aria-hidden="true" />
      <span>
        <code>{textOf(nameOf(quota.prefix))}</code> uses {sizeText(usedBytes)} of its quota of {sizeText(limitBytes)}
      </span>
    </li>
  );
}
