/**
 * The rounds: which kind a seed is, and the clusters that they attack. Strangers meet one that stays from round to round, since some things
 * grow slowly. After a round that failed, the folder of its cluster is kept, with what was sent last.
 */
import { join } from "node:path";
import { Cluster } from "../../support/cluster.ts";
import type { Settings } from "../../support/server-process.ts";
import { damagedFiles, FILES_SETTINGS } from "./files.ts";
import { liesOfMember } from "./lies.ts";
import type { RoundOptions, Seen } from "./round.ts";
import { Journal } from "./speech.ts";
import { strangersAt } from "./strangers.ts";
import { Watch, type Watched } from "./watch.ts";

export const KINDS = ["my_addr", "my_paxos", "files", "member"] as const;
export type Kind = (typeof KINDS)[number];

type Play = {
  readonly run: (watched: Watched, options: RoundOptions) => Promise<Seen>;
  /** For a cluster of its own, which is harmed and thrown away; null: the one that stays. */
  readonly own: Settings | null;
};

const PLAYS: Readonly<Record<Kind, Play>> = {
  my_addr: { run: (watched, options) => strangersAt("my_addr", watched, options), own: null },
  my_paxos: { run: (watched, options) => strangersAt("my_paxos", watched, options), own: null },
  member: { run: liesOfMember, own: {} },
  files: { run: damagedFiles, own: FILES_SETTINGS },
};

export type Row = Seen & { readonly kind: Kind; readonly seed: number; readonly said: number };

const SERVERS = 3;
const LAST_SAID = 5;

export function kindOf(seed: number): Kind {
  return KINDS[seed % KINDS.length] ?? "my_addr";
}

export class Rounds {
  private standing: Watched | null = null;

  /** One round; the noise lasts `ms`. Never rejects: what it finds is in the row. */
  async run(seed: number, ms: number): Promise<Row> {
    const kind = kindOf(seed);
    const { run, own } = PLAYS[kind];
    const journal = new Journal();
    const watched = own === null ? (this.standing ?? (await begin({}))) : await begin(own);
    const seen = await run(watched, { seed, ms, journal }).catch((error: unknown) => failed(error));
    const isClean = seen.problems.length === 0;
    if (own === null) {
      this.standing = isClean ? watched : null;
    }
    const { cluster } = watched;
    if (!isClean) {
      journal.write(join(cluster.folder, "said-last.jsonl"));
    }
    if (watched !== this.standing) {
      await cluster.close(!isClean);
    }
    const last = isClean ? [] : journal.last(LAST_SAID).map((text) => `said last: ${text}`);
    return { ...seen, problems: [...seen.problems, ...last], kind, seed, said: journal.said };
  }

  async close(): Promise<void> {
    await this.standing?.cluster.close();
    this.standing = null;
  }
}

async function begin(settings: Settings): Promise<Watched> {
  const cluster = await Cluster.create({ size: SERVERS, settings });
  cluster.start();
  await cluster.awaitCoordinator();
  return { cluster, watch: await Watch.begin(cluster) };
}

function failed(error: unknown): Seen {
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { answered: 0, writes: 0, grownMib: 0, problems: [text] };
}
