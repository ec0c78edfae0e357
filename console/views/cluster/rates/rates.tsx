/** How many writes clients made in the last two minutes, how long they took, and where none was answered. */
import type { JSX } from "preact";
import { Recording } from "../../../../src/api/gen/recording_pb.ts";
import { useMembers } from "../../../members/context.ts";
import { useNews } from "../../../members/news.ts";
import { countText, duration } from "../../../parts/format.ts";
import { Old } from "../../../parts/old.tsx";
import { useCalm } from "../../../parts/use-calm.ts";
import { added, lastSecond, pointOf, ratesOf, seriesOf, type Told } from "./series.ts";
import { nameOfLatency, nameOfRate, Strip } from "./strip.tsx";

/** Lines move this often, numbers once a second. */
const EVERY_MS = 250;
/** After this long without an answer, the latency of earlier writes would mislead. */
const WAITS_MS = 1000;

/** `elections`: when they were. */
export function Rates({ elections }: { readonly elections: readonly number[] }): JSX.Element {
  const members = useMembers();
  const { news, error } = useNews(EVERY_MS, async (endpoint, kept: Told | undefined) =>
    added(kept, await members.askAt(endpoint, Recording.method.observe, { after: kept?.newest ?? 0n })),
  );
  const told = [...news.values()];
  const { points, endMs, pauses } = seriesOf(told);
  const calm = useCalm(lastSecond(told), endMs);
  const isCurrent = error === undefined && told.length > 0;
  const { writes, medianUs, p99Us } = isCurrent ? calm : pointOf([]);
  const isWaiting = isCurrent && pauses.some(({ isOpen, fromMs }) => isOpen && (medianUs === undefined || endMs - fromMs >= WAITS_MS));
  const shared = { endMs, pauses, elections };
  return (
    <section aria-label="The last two minutes" class="rates">
      <Old error={error} />
      <div class="strip">
        <p>
          <span class="small soft">Writes</span>
          <br />
          <b>{isCurrent ? countText(writes < 1 ? writes : Math.round(writes)) : "–"}</b> <span class="soft">a second</span>
        </p>
        <Strip {...shared} label="Writes a second" lines={[ratesOf(points)]} nameOf={nameOfRate} namesGaps />
      </div>
      <div class="strip">
        <p>
          <span class="small soft">Write latency</span>
          <br />
          {isWaiting || medianUs === undefined || p99Us === undefined ? (
            <b class={isWaiting ? "fire" : "soft"}>{isWaiting ? "waits" : "–"}</b>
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
          nameOf={nameOfLatency}
          namesGaps={false}
        />
      </div>
    </section>
  );
}
