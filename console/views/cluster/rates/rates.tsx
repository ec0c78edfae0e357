/** How many writes clients made in the last two minutes, how long they took, and where none was answered. */
import type { JSX } from "preact";
import { Recording } from "../../../../src/api/gen/recording_pb.ts";
import { rateText } from "../../../../src/api/operator/traffic.ts";
import { joined } from "../../../../src/base/quantities.ts";
import { useCluster, useMembers } from "../../../members/context.ts";
import { useNews } from "../../../members/news.ts";
import { countText, duration } from "../../../parts/format.ts";
import { Old } from "../../../parts/old.tsx";
import { added, RECENT_SECONDS, ratesOf, recentOf, SHOWN_MS, seriesOf, type Told } from "./series.ts";
import { Strip } from "./strip.tsx";

const EVERY_MS = 1000;

export function Rates(): JSX.Element {
  const members = useMembers();
  const { rows = [], health } = useCluster() ?? {};
  const { news, error } = useNews(EVERY_MS, async (endpoint, kept: Told | undefined) =>
    added(kept, await members.askAt(endpoint, Recording.method.observe, { after: kept?.newest ?? 0n })),
  );
  const told = [...news.values()];
  const { points, endMs, pauses } = seriesOf(told, health?.state === "blocked");
  const isCurrent = error === undefined && told.length > 0;
  const { writes, medianUs, p99Us } = recentOf(isCurrent ? told : []);
  // Each server counts only its own clients' writes, and forgets them when it ends.
  const missing = rows.flatMap(({ replicaId, status }) => {
    const isWhole = status === undefined ? news.has(replicaId) : status.boot <= 1n || status.uptimeMs > SHOWN_MS;
    return isWhole || replicaId === 0 ? [] : [String(replicaId)];
  });
  const rates = ratesOf(points).map((rate) => (rate === 0 && missing.length > 0 ? undefined : rate));
  const shared = { endMs, pauses };
  return (
    <section aria-label="The last two minutes" class="rates">
      <Old error={error} />
      <div class="strip">
        <p>
          <span class="small soft">Writes, last {RECENT_SECONDS} s</span>
          <br />
          <b>{isCurrent ? rateText(writes / RECENT_SECONDS) : "–"}</b> <span class="soft">a second</span>
        </p>
        <Strip {...shared} label="Writes a second" lines={[rates]} nameOf={countText} namesGaps />
      </div>
      <div class="strip">
        <p>
          <span class="small soft">Write latency, last {RECENT_SECONDS} s</span>
          <br />
          {medianUs === undefined || p99Us === undefined ? (
            <b class="soft">–</b>
          ) : (
            <>
              <b>{duration(medianUs)}</b> <span class="soft">median,</span> {duration(p99Us)} <span class="soft">p99</span>
            </>
          )}
        </p>
        <Strip
          {...shared}
          label="Write latency"
          lines={[points.map((point) => point.medianUs), points.map((point) => point.p99Us)]}
          nameOf={duration}
          namesGaps={false}
        />
      </div>
      {missing.length > 0 && (
        <p class="small soft">
          Writes that went through {missing.length === 1 ? "server" : "servers"} {joined(missing)} may be missing.
        </p>
      )}
    </section>
  );
}
