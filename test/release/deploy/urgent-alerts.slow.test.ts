/**
 * Whatever `synod status` calls urgent fires a critical alert, and the innocent fire none. Each case goes from the servers' answers through
 * the code of their metrics into promtool. A new kind of problem does not compile until it has a case here.
 */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { diagnose } from "../../../src/api/operator/diagnosis.ts";
import { laxAccess } from "../../../src/api/operator/differences.ts";
import type { ServerRow } from "../../../src/api/operator/gather.ts";
import { type Init, paxos, refusing, row, silent } from "../../../src/api/operator/testing/answers.ts";
import { explain, type Problem } from "../../../src/api/operator/verdict.ts";
import { textOf } from "../../../src/main/http/metrics/text-format.ts";
import { verdictMetrics } from "../../../src/main/http/metrics/verdict-metrics.ts";
import { withCluster } from "../../support/cluster.ts";
import { askHttp } from "../../support/http-ask.ts";
import { synod } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { ALERTS, missing, output } from "./tools.ts";

const skip = missing("promtool");

/** The text of /metrics at each server; undefined for one that does not answer. */
type Scrape = ReadonlyArray<string | undefined>;
/** One scrape a minute, and the alerts of `severity` that fire at some time, by name. */
type Story = { readonly name: string; readonly scrapes: readonly Scrape[]; readonly fires: readonly string[]; readonly severity?: string };

/** Longer than the longest wait of an alert. */
const MINUTES = 17;
const lasting = (scrape: Scrape, minutes = MINUTES): readonly Scrape[] => Array(minutes).fill(scrape);

function seriesOf(scrapes: readonly Scrape[]): ReadonlyArray<{ series: string; values: string }> {
  const values = new Map<string, string[]>();
  for (const [minute, scrape] of scrapes.entries()) {
    for (const [server, page] of scrape.entries()) {
      const lines = page === undefined ? "up 0" : `up 1\n${page}`;
      for (const [, name, labels = "", value = ""] of lines.matchAll(/^(up|synod_\w+)(?:\{(.*)\})? (\S+)$/gm)) {
        const series = `${name}{job="synod",instance="${server}",${labels}}`;
        const history = values.get(series) ?? Array(scrapes.length).fill("stale");
        history[minute] = value;
        values.set(series, history);
      }
    }
  }
  return [...values].map(([series, history]) => ({ series, values: history.join(" ") }));
}

async function judge(stories: readonly Story[]): Promise<void> {
  const tests = stories.map(({ name, scrapes, fires, severity = "critical" }) => ({
    name,
    interval: "1m",
    input_series: seriesOf(scrapes),
    promql_expr_test: [
      {
        expr: `group by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="${severity}"}[1h]))`,
        eval_time: `${scrapes.length - 1}m`,
        exp_samples: fires.map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 })),
      },
    ],
  }));
  await output(["sh", "-c", "cat | promtool test rules /dev/stdin"], { input: JSON.stringify({ rule_files: [ALERTS], tests }) });
}

type Changes = Omit<Init, "$typeName" | "$unknown">;
type MemberChanges = { readonly live?: boolean; readonly disk?: string; readonly absence?: string; readonly kind?: string };

/** Server `id` of three, which sees server 3 as `third` says. Server 2 coordinates. */
function server(id: number, third: MemberChanges = {}, changes: Changes = {}): ServerRow {
  const members = [1, 2, 3].map((one) => ({
    ...{ replicaId: BigInt(one), paxosAddress: paxos(one), kind: "voter", electable: true, live: true },
    ...(one === 3 && third),
  }));
  const voters = members.filter(({ kind }) => kind === "voter");
  const live = members.filter((member) => member.live).map(({ paxosAddress }) => paxosAddress);
  const configuration = { epoch: 1n, tieBreak: 1n, settled: true };
  return row(id, { members, voters, live, configuration, removeAfterMs: 5000n, access: { plain_text: "false" }, ...changes });
}

const all = (third: MemberChanges = {}, changes: Changes = {}): readonly ServerRow[] => [1, 2, 3].map((id) => server(id, third, changes));
const withThird = (last: ServerRow, third: MemberChanges = {}): readonly ServerRow[] => [server(1, third), server(2, third), last];
const DOWN = { live: false };
const NO_QUORUM = { role: "candidate", coordinator: "", blocked: "Only 1 of 3 voters answers" };

/** `fires` is empty for a problem that is never urgent. `scraped` stands in for `rows` where Prometheus sees more than the command. */
type Case = { readonly rows: readonly ServerRow[]; readonly fires: readonly string[]; readonly scraped?: readonly ServerRow[] };

const CASES: Readonly<Record<Problem, readonly [Case, ...Case[]]>> = {
  silent: [
    { rows: [1, 2, 3].map(silent), fires: ["SynodNoQuorum"] },
    { rows: withThird(silent(3), DOWN), fires: ["SynodUrgent"] },
  ],
  refusing: [
    { rows: [1, 2, 3].map((id) => refusing(id, "not ready")), scraped: all({}, NO_QUORUM), fires: ["SynodBlocked"] },
    { rows: withThird(refusing(3, "not ready")), fires: [] },
  ],
  clusters: [{ rows: withThird(server(3, {}, { clusterId: "c2" })), fires: ["SynodMembersDiffer"] }],
  diverged: [{ rows: withThird(server(3, {}, { divergence: "It holds other data than server 2." })), fires: ["SynodUrgent"] }],
  blocked: [
    { rows: all({}, NO_QUORUM), fires: ["SynodBlocked"] },
    { rows: all({}, { role: "candidate", coordinator: "" }), fires: ["SynodUrgent"] },
    { rows: all({}, { stuck: "Nothing is decided." }), fires: ["SynodBlocked"] },
  ],
  fenced: [{ rows: all({}, { fenced: true }), fires: ["SynodBlocked"] }],
  full: [{ rows: withThird(server(3, {}, { full: true })), fires: ["SynodUrgent"] }],
  moved: [{ rows: withThird(server(3, {}, { paxosAddress: paxos(4) }), DOWN), fires: ["SynodUrgent"] }],
  "half restored": [
    {
      rows: withThird(row(3, { role: "founding", clusterId: "", snapshotSlot: 5n, blocked: "It waits." }), DOWN),
      fires: ["SynodBlocked", "SynodUrgent"],
    },
  ],
  "cut off": [{ rows: withThird(server(3), { ...DOWN, absence: "It has another secret." }), fires: ["SynodUrgent"] }],
  unfit: [{ rows: all({ disk: "full" }), fires: ["SynodUrgent"] }],
  stuck: [{ rows: withThird(server(3, {}, { stuck: "Its link is full." })), fires: ["SynodBlocked"] }],
  "lax access": [{ rows: withThird(server(3, {}, { access: { plain_text: "true" } })), fires: ["SynodMembersDiffer"] }],
  unreached: [{ rows: withThird(silent(3)), fires: [] }],
  behind: [{ rows: all({ kind: "observer" }), fires: [] }],
  changing: [{ rows: all({}, { configuration: { epoch: 2n, tieBreak: 1n, settled: false } }), fires: [] }],
  // It ends within seconds, so it cannot last until an alert.
  starting: [{ rows: withThird(server(3, {}, { uptimeMs: 100n }), DOWN), scraped: all(), fires: [] }],
};

function problemOf(rows: readonly ServerRow[]): Problem | undefined {
  const diagnosis = diagnose(rows);
  return diagnosis.kind === "working"
    ? (diagnosis.trouble?.kind ?? (laxAccess(rows).length > 0 ? "lax access" : undefined))
    : diagnosis.kind;
}

function scrapeOf(rows: readonly ServerRow[]): Scrape {
  return rows.map(({ status }) => status && verdictMetrics(status).map(textOf).join(""));
}

test("each problem fires a critical alert if status calls it urgent, and only then", { skip }, async () => {
  const stories = Object.entries(CASES).flatMap(([name, cases]) =>
    cases.map(({ rows, scraped = rows, fires }) => {
      deepEqual([problemOf(rows), explain(rows).urgency === "now"], [name, fires.length > 0]);
      return { name, scrapes: lasting(scrapeOf(scraped)), fires };
    }),
  );
  await judge(stories);
});

test("the innocent are not paged", { skip }, async () => {
  const [well, restarting] = [all(), withThird(silent(3), DOWN)].map(scrapeOf) as [Scrape, Scrape];
  const election = scrapeOf([server(1, DOWN, NO_QUORUM), server(2, DOWN, NO_QUORUM), silent(3)]);
  const restart = [election, ...lasting(restarting, 2)];
  const withoutTls = scrapeOf(withThird(server(3, {}, { access: { plain_text: "true" } })));
  const warning = scrapeOf(all({}, { warnings: ["A certificate expires soon."] }));
  const cutFollowers = scrapeOf([server(1, DOWN), server(2), server(3)]);
  await judge([
    { name: "a rolling restart of three minutes each", scrapes: [well, ...restart, ...restart, ...restart, ...lasting(well)], fires: [] },
    { name: "a rolling change to TLS", scrapes: [...lasting(withoutTls, 12), ...lasting(well)], fires: [] },
    { name: "followers that hear only the coordinator", scrapes: lasting(cutFollowers), fires: [] },
    { name: "a warning", scrapes: lasting(warning), fires: [] },
    { name: "a warning, also as a warning", scrapes: lasting(warning), fires: [], severity: "warning" },
  ]);
});

test("real servers fire for a fence and for a lost server, and not while all is well", { skip }, async () => {
  await withCluster({ size: 3 }, async (cluster) => {
    const run = (...words: readonly string[]) => synod([...words, "--endpoints", cluster.endpoints.join()]);
    const scrapeWhen = (what: string, pattern: RegExp): Promise<Scrape> =>
      until(what, async () => {
        const pages = await Promise.all(
          cluster.servers.map(async ({ running, clientAddress }) =>
            running ? (await askHttp(clientAddress, "/metrics", "", { method: "GET" })).text : undefined,
          ),
        );
        const values = pages.flatMap((page) => page?.match(/(?<=^synod_(urgency|blocked) )\d/gm)?.join("") ?? []);
        return pattern.test(values.sort().join(" ")) ? pages : null;
      });
    const well = await scrapeWhen("no urgency", /^00 00 00$/);
    equal((await run("fence")).status, 0);
    const fenced = await scrapeWhen("the fence", /^21 21 21$/);
    equal((await run("fence", "--lift")).status, 0);
    await cluster.others(await cluster.awaitCoordinator())[0]?.kill();
    const lost = await scrapeWhen("the coordinator to miss a server", /^00 20$/);
    await judge([
      { name: "well", scrapes: lasting(well), fires: [] },
      { name: "fenced", scrapes: lasting(fenced), fires: ["SynodBlocked"] },
      { name: "lost", scrapes: lasting(lost), fires: ["SynodUrgent"] },
    ]);
  });
});
