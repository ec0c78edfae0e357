/** Recent events, as the servers logged them. */
import type { JSX } from "preact";
import { type Happening, Recording } from "../../../src/api/gen/recording_pb.ts";
import { useMembers } from "../../members/context.ts";
import { useNews } from "../../members/news.ts";
import { Old } from "../../parts/old.tsx";
import { newestOf } from "./happenings.ts";
import { momentText } from "./moment-text.ts";

const EVERY_MS = 1000;
const SHOWN = 8;
const KEPT = 100;

export function Lately(): JSX.Element {
  const members = useMembers();
  const { news, error } = useNews(EVERY_MS, async (endpoint, kept: readonly Happening[] = []) => {
    const { happenings } = await members.askAt(endpoint, Recording.method.happenings, { after: kept.at(-1)?.number ?? 0n });
    return [...kept, ...happenings].slice(-KEPT);
  });
  const events = newestOf(news.values(), SHOWN);
  return (
    <section class="lately" aria-labelledby="lately">
      <h2 id="lately" class="aloud">
        Recent events
      </h2>
      <Old error={error} />
      <ol>
        {events.map(({ atMs, text }) => (
          <li key={`${atMs} ${text}`}>
            <time class="soft">{momentText(atMs)}</time>
            <span>{text.split("`").map((part, index) => (index % 2 === 0 ? part : <code key={index}>{part}</code>))}</span>
          </li>
        ))}
      </ol>
    </section>
  );
}
