/**
 * Narrates a demonstration for readers who do not know the protocol: faults, elections, decisions and the first disagreement. It must
 * change nothing.
 */

import type { Input, Operation } from "../../src/linearizability/operation.ts";
import { formatBallot } from "../../src/paxos/terms/ballot.ts";
import type { Effect, Event } from "../../src/paxos/terms/effect.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import type { WalRecord } from "../../src/paxos/terms/record.ts";
import { describeBatch } from "../../src/paxos/views/describe.ts";
import { describeAnswer, describeInput, describeTime, NAMING, nameServer, nameServers, withNames } from "../narrate/words.ts";
import type { Observer } from "../observer.ts";
import type { Fault } from "../scenario/faults.ts";
import type { QuorumRule } from "./demo.ts";

const TIME_WIDTH = 8;
const TEXT_WIDTH = 100;

/** The quorum rule, the output, and a view of the cluster. */
export type DemoNarratorOptions = {
  readonly rule: QuorumRule;
  readonly say: (line: string) => void;
  /** How many servers, itself included, have answered this one lately. */
  readonly answering: (server: number) => number;
  /** The servers' addresses in the order of their numbers. */
  readonly addresses: readonly Address[];
};

/** A value of a slot, and the server that decided it first. */
type Decision = { readonly words: string; readonly server: number };

/** Prints a sentence for each event that matters to agreement. */
export class DemoNarrator implements Observer {
  private readonly options: DemoNarratorOptions;
  /** The values of each slot by their digests, in the order in which they were first decided somewhere. */
  private readonly decided = new Map<number, Map<string, Decision>>();
  /** `server slot` to the digest of what that server decided there last, its former lives included. */
  private readonly own = new Map<string, string>();
  /** The promises for each ballot and the acceptances for each slot that a server has received. */
  private readonly counted = new Map<string, Set<number>>();

  /** The first slot in which two servers differ. */
  disagreement: number | null = null;

  constructor(options: DemoNarratorOptions) {
    this.options = options;
  }

  /** Prints `text` with its time and `mark`, wrapped if it is long. */
  tell(at: number, text: string, mark = ""): void {
    const lines = wrap(text, TEXT_WIDTH);
    for (const [i, line] of lines.entries()) {
      const head = i === 0 ? `${describeTime(at).padStart(TIME_WIDTH)}  ${mark}` : " ".repeat(TIME_WIDTH + 2 + mark.length);
      this.options.say(head + line);
    }
  }

  started(at: number, server: number, life: number): void {
    this.tell(at, `${nameServer(server)} starts${life === 1 ? " on an empty disk" : " again"}.`);
  }

  ended(at: number, server: number, how: string): void {
    this.tell(at, `${nameServer(server)} ${how}.`);
  }

  fault(at: number, fault: Fault, phase: "begins" | "ends"): void {
    if (fault.kind === "split") {
      const groups = fault.groups.map(nameServers).join(" | ");
      this.tell(at, phase === "begins" ? `The network splits: ${groups}.` : "The network is whole again.", "** ");
    }
  }

  asked(at: number, client: number, server: number, key: string, input: Input): void {
    this.tell(at, `Client c${client} asks ${nameServer(server)}: ${describeInput(key, input)}.`);
  }

  answered(at: number, operation: Operation): void {
    this.tell(at, `Client c${operation.client} ${describeAnswer(operation)}.`);
  }

  logged(at: number, server: number, level: string, text: string): void {
    if (level === "fatal" || level === "error") {
      const said = withNames(text.split("\n")[0] ?? "");
      this.tell(at, `${nameServer(server)} logs: ${said}`);
    }
  }

  synced(_at: number, server: number, records: readonly WalRecord[]): void {
    for (const record of records) {
      if (record.kind === "accept") {
        this.count(`${server} accepts ${record.slot}`, server);
      }
    }
  }

  stepped(at: number, server: number, event: Event, effects: readonly Effect[]): void {
    if (event.kind === "receive") {
      const from = this.options.addresses.indexOf(event.address);
      if (event.message.kind === "promise") {
        this.count(`${server} is promised ${formatBallot(event.message.ballot)}`, from);
      } else if (event.message.kind === "accepted") {
        for (const slot of event.message.slots) {
          this.count(`${server} accepts ${slot}`, from);
        }
      }
    }
    for (const effect of effects) {
      if (effect.kind === "coordination" && effect.active) {
        const ballot = formatBallot(effect.ballot);
        this.count(`${server} is promised ${ballot}`, server);
        const votes = this.votes(`${server} is promised ${ballot}`, server);
        this.tell(at, `${nameServer(server)} is elected, with ballot ${ballot}, by the promises of ${votes}.`);
      } else if (effect.kind === "apply") {
        this.onDecided(at, server, effect);
      }
    }
  }

  private count(what: string, by: number): void {
    this.counted.getOrInsert(what, new Set()).add(by);
  }

  /** `n1 n2: 2 of the 2 that answer it`. */
  private votes(what: string, server: number): string {
    const votes = [...(this.counted.get(what) ?? [])].sort((a, b) => a - b);
    const { rule, answering, addresses } = this.options;
    const of = rule === "live" ? `the ${answering(server)} servers that answer ${nameServer(server)}` : `the ${addresses.length} voters`;
    return `${nameServers(votes)}: ${votes.length} of ${of}`;
  }

  private onDecided(at: number, server: number, { slot, batch }: Extract<Effect, { kind: "apply" }>): void {
    const values = this.decided.getOrInsertComputed(slot, () => new Map<string, Decision>());
    const before = this.own.get(`${server} ${slot}`);
    this.own.set(`${server} ${slot}`, batch.digest);
    const [first] = values.values();
    const same = values.get(batch.digest);
    const name = nameServer(server);
    if (same === undefined) {
      const words = describeBatch(batch, NAMING);
      values.set(batch.digest, { words, server });
      const votes = this.votes(`${server} accepts ${slot}`, server);
      this.tell(
        at,
        `Slot ${slot} is decided${first === undefined ? "" : ` at ${name}`}: ${words}. Accepted by ${votes}.`,
        first === undefined ? "" : "!! ",
      );
      if (first !== undefined) {
        this.onDisagreement(at, slot, first);
      }
    } else if (values.size > 1) {
      const had = before === undefined || before === batch.digest ? "" : `; ${name} itself had decided ${values.get(before)?.words}`;
      this.tell(at, `Slot ${slot} is decided at ${name} as at ${nameServer(same.server)}: ${same.words}${had}.`, "!! ");
    }
  }

  private onDisagreement(at: number, slot: number, first: Decision): void {
    this.disagreement ??= slot;
    this.tell(
      at,
      `Agreement is broken: slot ${slot} was decided at ${nameServer(first.server)} with another value: ${first.words}.`,
      "!! ",
    );
  }
}

/** `text` in lines of at most `width` characters where its words allow it. */
export function wrap(text: string, width: number): readonly string[] {
  const lines: string[] = [];
  let line = "";
  for (const word of text.split(" ")) {
    if (line !== "" && line.length + 1 + word.length > width) {
      lines.push(line);
      line = word;
    } else {
      line = line === "" ? word : `${line} ${word}`;
    }
  }
  return [...lines, line];
}
