/**
 * Runs and narrates a demonstration. For the unsafe quorum rule, this file runs from a copy of the program with that bug planted. Unlike
 * other runs, it continues after a violation to show the consequences.
 */
import { unreachable } from "../../src/base/assert.ts";
import { seedPrng, splitPrng } from "../../src/base/prng.ts";
import { newFound } from "../../src/core/kv/model.ts";
import { checkHistory } from "../../src/linearizability/check.ts";
import type { Operation } from "../../src/linearizability/operation.ts";
import { ApiClient } from "../api/client.ts";
import { Cluster } from "../cluster/cluster.ts";
import type { Failure } from "../cluster/monitor.ts";
import { Nemesis } from "../cluster/nemesis.ts";
import { Engine, MICROS_A_MILLI } from "../engine/engine.ts";
import { Tally } from "../engine/tally.ts";
import { describeAnswer, describeTime, nameServer, withNames } from "../narrate/words.ts";
import type { Observer } from "../observer.ts";
import { serverAddresses } from "../scenario/addresses.ts";
import { attempt, operationsOf } from "../workload/attempt.ts";
import type { Request } from "../workload/kv-messages.ts";
import { partsAnswered, partsAsked } from "../workload/parts.ts";
import { labelOf, textBytes } from "../workload/texts.ts";
import type { Demo, QuorumRule, Script, Step } from "./demo.ts";
import { DemoNarrator, wrap } from "./demo-narrator.ts";
import { PARTITION } from "./partition.ts";
import { RESTART } from "./restart.ts";

/** All demonstrations. */
export const DEMO_LIST: readonly Demo[] = [PARTITION, RESTART];

/** `rule` only chooses the wording; the running program decides how quorums count. */
export type DemoOptions = {
  readonly rule: QuorumRule;
  readonly drain: () => Promise<void>;
  /** Gets the lines. */
  readonly say: (line: string) => void;
};

/** The outcome of a demonstration. */
export type DemoEnd = { readonly isLinearizable: boolean; readonly disagreement: number | null };

const START_MS = 500;
const TEXT_WIDTH = 110;

/** A short glossary for the reader. */
const WORDS =
  "(The log has slots; a slot is decided once for ever. An elected coordinator has a ballot, round.server. Servers register sessions, so that a write that is tried twice happens once.)";

/** Runs and tells `demo`. */
export async function runDemo(demo: Demo, options: DemoOptions): Promise<DemoEnd> {
  const { say, rule } = options;
  const heading =
    rule === "live" ? "a quorum is a majority of the servers that answer (unsafe)" : "a quorum is a majority of the voters in the log";
  say(`=== ${demo.name}: ${heading} ===`);
  wrap(`${demo.about} ${WORDS}`, TEXT_WIDTH).forEach(say);
  say("");
  const run = new DemoRun(demo, options);
  await run.run();
  say("");
  const isLinearizable = judge(run.history, say);
  say("");
  wrap(demo.moral[rule], TEXT_WIDTH).forEach(say);
  return { isLinearizable, disagreement: run.narrator.disagreement };
}

/** Runs a script for `observer`, which hears its remarks as `operated`. Resolves to the first violation, if there is one. */
export function runScript(script: Script, drain: () => Promise<void>, observer: Observer): Promise<Failure | null> {
  return new DemoRun(script, { rule: "majority", drain, say: () => {} }, [observer]).run();
}

class DemoRun {
  readonly history: Operation[] = [];
  readonly narrator: DemoNarrator;
  private readonly demo: Script;
  private readonly rule: QuorumRule;
  private readonly cluster: Cluster;

  constructor(demo: Script, { rule, drain, say }: DemoOptions, observers: readonly Observer[] = []) {
    this.demo = demo;
    this.rule = rule;
    this.narrator = new DemoNarrator({
      rule,
      say,
      addresses: serverAddresses(demo.scenario.servers),
      answering: (server) => this.cluster.server(server)?.replicaStatus().live.length ?? 0,
    });
    this.cluster = new Cluster(demo.scenario, seedPrng(demo.scenario.seed), {
      world: { engine: new Engine(drain), tally: new Tally() },
      observers: [this.narrator, ...observers],
    });
  }

  async run(): Promise<Failure | null> {
    const { cluster, demo } = this;
    const { engine } = cluster;
    const nemesis = new Nemesis(cluster, demo.scenario);
    cluster.startAll(splitPrng(seedPrng(demo.scenario.seed)), START_MS);
    for (const step of demo.steps) {
      engine.schedule(step.at * MICROS_A_MILLI, () => this.take(step));
    }
    await engine.run(demo.scenario.durationMs * MICROS_A_MILLI);
    nemesis.end();
    return cluster.monitor.failure;
  }

  private take(step: Step): void {
    switch (step.kind) {
      case "say":
        if (step.under === undefined || step.under === this.rule) {
          this.tell(step.text, "-- ");
        }
        return;
      case "ask":
        this.ask(step);
        return;
      case "status":
        for (const server of step.servers) {
          this.tellStatus(server);
        }
        return;
      case "look":
        this.look(step.key);
        return;
      default:
        unreachable(step);
    }
  }

  private tell(text: string, mark = ""): void {
    const { engine, monitor } = this.cluster;
    this.narrator.tell(engine.now, text, mark);
    monitor.tell((observer) => observer.operated?.(engine.now, text));
  }

  private ask({ client, server, key, input }: Extract<Step, { kind: "ask" }>): void {
    const { cluster } = this;
    const { engine } = cluster;
    const start = engine.now;
    const api = new ApiClient(cluster);
    const bytes = textBytes(key, 0);
    const keys = [{ name: key, bytes }];
    const request: Request = {
      operation:
        input.op === "put"
          ? { kind: "put", key: bytes, value: textBytes(input.value, 0) }
          : { kind: input.op === "delete" ? "deleteRange" : "range", key: bytes },
    };
    const asked = partsAsked(request, keys);
    cluster.monitor.tell((observer) => observer.asked?.(start, client, server, key, input));
    api.spawn(async () => {
      const answer = await attempt(api, request, { server, options: { deadlineMs: this.demo.scenario.workload.timeoutMs }, number: null });
      const parts = answer.kind === "ok" ? partsAnswered(request, asked, answer.result, keys) : asked;
      for (const operation of operationsOf(parts, answer, { client, server, start, end: engine.now })) {
        this.history.push(operation);
        cluster.monitor.tell((observer) => observer.answered?.(engine.now, operation));
      }
    });
  }

  private tellStatus(index: number): void {
    const status = this.cluster.server(index)?.replicaStatus();
    if (status === undefined) {
      this.tell(`${nameServer(index)} is down.`);
      return;
    }

    const coordinator = status.coordinator === null ? "knows no coordinator" : `coordinator ${withNames(status.coordinator)}`;
    if (this.rule === "live") {
      // The server's explanation of a missing quorum assumes the real rule.
      this.tell(`The status of ${nameServer(index)}: ${coordinator}; ${status.live.map(withNames).join(" ")} answer.`);
      return;
    }
    const blocked = status.blocked === null ? "nothing stands in the way." : withNames(status.blocked);
    this.tell(`The status of ${nameServer(index)}: ${coordinator}; ${status.live.map(withNames).join(" ")} answer; ${blocked}`);
  }

  private look(key: string): void {
    const found = newFound();
    for (const { server, index } of this.cluster.machines) {
      if (server === null) {
        this.tell(`${nameServer(index)} is down.`);
      } else {
        const holds = server.store.find(textBytes(key, 0), found)
          ? `"${labelOf(found.bytes, found.valueFrom, found.valueEnd)}"`
          : "nothing";
        this.tell(`${nameServer(index)} holds ${key} = ${holds}.`);
      }
    }
  }
}

/** Asks the checker that knows nothing of the servers whether the clients' history can be explained. */
function judge(history: readonly Operation[], say: (line: string) => void): boolean {
  const result = checkHistory(history);
  if (result.kind === "linearizable") {
    say("The clients' history is linearizable: one order of all operations explains every answer.");
    return true;
  }
  if (result.kind === "gave-up") {
    say(`The checker gave up at key ${result.key}.`);
    return false;
  }
  say("The clients' history is NOT linearizable: no order of these operations explains their answers:");
  for (const operation of result.contradiction) {
    const end = operation.end === null ? "open" : `${describeTime(operation.end)} s`;
    say(`  ${describeTime(operation.start)} s to ${end}: c${operation.client} ${describeAnswer(operation)}`);
  }
  return false;
}
