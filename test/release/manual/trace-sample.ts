/** Holds a page's sample of `--trace` against real servers. */
import { deepEqual, doesNotMatch, match } from "node:assert/strict";
import type { Running } from "../../support/running.ts";
import { until } from "../../support/wait.ts";
import { shapesOf, type shell } from "./reader.ts";

/** Each line of the sample in `text` must have its like in the output of `up`. Chance decides which appear, so the PUT is repeated. */
export async function checkTraceSample({ run }: Awaited<ReturnType<typeof shell>>, up: Running, text: string): Promise<void> {
  match(up.output, /sends prepare .*receives promise .*Ready\./s);
  // The one election of a start need not meet a failure.
  const wanted = shapesOf(text).filter((shape) => !shape.includes("fail_rate refuses prepare"));
  let server = 0;
  await until("every line of the sample", async () => {
    await run(`bin/synod put apple green --endpoints 127.0.0.1:800${server++ % 3}`);
    const seen = new Set(shapesOf(up.output));
    deepEqual(
      wanted.filter((shape) => !seen.has(shape)),
      [],
    );
  });
  doesNotMatch(up.output, /green|unreadable|\d{10}[^.]|(forward|slot=\d+) \w+Session (to|from)/);
}
