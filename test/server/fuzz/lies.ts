/**
 * Rounds of a member that lies. It may lose or change data, and take servers out of service: Paxos trusts its members. It must not end a
 * server, and each must start again on what the lies left on its disk.
 */
import { nextInt } from "../../../src/base/prng.ts";
import { pause, until } from "../../support/wait.ts";
import { Liar } from "./liar.ts";
import { inLanes, type RoundOptions, type Seen } from "./round.ts";
import type { Watched } from "./watch.ts";

const WRITES = 20;
/** A member may remove another, whose server then says so and ends: no lie is needed for it. */
const REMOVED = /ended by itself: exit status 78|"code":"halted"/;

/** Before a server that has ended is looked at again. */
const ENDED_PAUSE_MS = 100;

export async function liesOfMember({ cluster, watch }: Watched, options: RoundOptions): Promise<Seen> {
  const client = cluster.client();
  for (let i = 0; i < WRITES; i++) {
    await client.put(`before ${i}`, "the lies"); // so that there are words to twist
  }
  const liar = await Liar.inPlaceOf(cluster.server(cluster.servers.length - 1));
  const honest = cluster.servers.slice(0, -1);
  // With a long suspect_ms, each new stream of the liar makes a server replace its pending dial, which then never connects.
  await until("the others to reach the liar", async () => (liar.serversHeard === honest.length ? true : null));
  const heardBefore = liar.heardCount;
  const problems = [
    ...(await inLanes(options, async (prng) => {
      const server = cluster.server(nextInt(prng, 0, honest.length));
      if (!server.running) {
        await pause(ENDED_PAUSE_MS);
        return REMOVED.test(`${server.crash}`) ? null : server.crash;
      }
      const to = server.paxosAddress;
      const frames = liar.draw(prng);
      options.journal.note(to, { what: frames.map(([what]) => what).join(", "), pieces: frames.map(([, bytes]) => bytes) });
      await liar.tell(to, frames).catch((error: unknown) => {
        if (server.running) {
          throw error;
        }
      });
      return null;
    })),
  ];
  liar.close();
  const { grownMib, problems: found } = await watch.look();
  for (const server of honest.filter(({ running }) => running)) {
    const { status, signal } = await server.stop();
    if (status !== 0) {
      problems.push(`server ${server.index} was asked to stop and ended with ${signal ?? `status ${status}`}`);
    }
    server.start();
    await until(`server ${server.index} to answer after its restart`, async () =>
      !server.running || (await server.status()) !== null ? true : null,
    );
  }
  const after = await watch.look();
  const wrong = [...found, ...after.problems].filter((text) => !REMOVED.test(text));
  return { answered: liar.heardCount - heardBefore, writes: WRITES, grownMib, problems: [...wrong, ...problems] };
}
