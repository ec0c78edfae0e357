/** The quotas that apply to a folder's keys. */
import type { JSX } from "preact";
import type { ListQuotasResponse, PrefixQuota } from "../../../../src/api/gen/quotas_pb.ts";
import { QUOTA_SHARE_HIGH, shareUsed } from "../../../../src/base/quota-share.ts";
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
