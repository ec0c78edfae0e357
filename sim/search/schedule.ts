/**
 * One schedule: a transcript (src/paxos/testdata/README.md) that runs with the invariants off, and is judged by harm. Only commands change
 * the cluster, so `commands` alone repeats the run. It has five commands of its own:
 * - `recover n1 n2`: a forced recovery from these disks. The result takes the place of the first.
 * - `relocate n1 n6`: a server takes its disk to another address.
 * - `echo pong to n1`: each such message that has arrived, in whatever life, arrives again, the oldest first.
 * - `serve`: all faults end, and the servers that run must serve if they have a quorum.
 * - `depart n2 n2 n1 pause=500`: after `serve`, these servers stop cleanly in turn, or start again. Under `shrinking` the others must go on.
 */
import { assert, present } from "../../src/base/assert.ts";
import { mergeSurvivors } from "../../src/core/offline/merge.ts";
import { onlyVoter, recordsOfNewLife } from "../../src/core/offline/new-life.ts";
import type { ReplicaState } from "../../src/paxos/replica.ts";
import { configurationBatch } from "../../src/paxos/terms/batch.ts";
import { UNASSIGNED } from "../../src/paxos/terms/ids.ts";
import { applyRecord } from "../../src/paxos/terms/record.ts";
import type { ScriptedServer } from "../../src/paxos/testing/scripted-server.ts";
import { Runner } from "../../src/paxos/testing/transcript.ts";
import { type Filter, matches } from "../../src/paxos/testing/transcript-cluster.ts";
import { addressOf } from "../../src/paxos/testing/transcript-servers.ts";
import { filterOf, numberOf, parseWords } from "../../src/paxos/testing/transcript-words.ts";
import { Judge } from "./judge.ts";
import { demandService, depart } from "./service.ts";

export class Schedule {
  readonly commands: string[] = [];
  readonly judge = new Judge();
  private readonly runner = new Runner();
  readonly cluster = this.runner.cluster;
  /** Whether `serve` had a quorum, and so demanded something. */
  hasServed = false;
  private readonly wiped: string[] = [];

  constructor() {
    this.cluster.checksInvariants = false;
    this.cluster.onEffect = (name, effect) => this.judge.onEffect(name, this.cluster.server(name), effect);
  }

  run(...commands: readonly string[]): void {
    for (const command of commands) {
      this.commands.push(command);
      this.perform(command);
    }
  }

  /** Null while the server is down. */
  stateOf(name: string): ReplicaState | null {
    return this.cluster.server(name).state;
  }

  private perform(command: string): void {
    const words = parseWords(command);
    const { plain, named } = words;
    const name = plain[1] ?? "";
    switch (plain[0]) {
      case "recover":
        return this.recover(name, plain.slice(1));
      case "relocate":
        return this.relocate(name, plain[2] ?? "");
      case "echo":
        return this.echo(filterOf(plain.slice(1), named));
      case "serve":
        this.hasServed = demandService(this.cluster, this.judge, (one) => this.perform(one));
        return;
      case "depart":
        assert(this.hasServed && this.commands.at(-2) === "serve", "servers depart from a cluster that serves");
        return depart(this.cluster, this.judge, (one) => this.perform(one), {
          names: plain.slice(1),
          pauseMs: numberOf(words, "pause", 0),
        });
      case "wipe":
        return void this.wipe(name);
      case "start":
        this.forgetHellos(name);
        break;
      case "read":
        this.judge.onRead(present(this.stateOf(name), "a server that reads runs"));
    }
    this.runner.run(command);
  }

  private echo(filter: Filter): void {
    for (const flight of new Set(this.cluster.arrived.filter((one) => matches(filter, one)))) {
      this.cluster.release(flight);
    }
    this.cluster.settle();
  }

  /** The server keeps its settings, and draws other random numbers. */
  private wipe(name: string): ScriptedServer {
    const { options } = this.cluster.server(name);
    this.runner.run(`wipe ${name}`);
    this.judge.hasAllDisks = false;
    this.wiped.push(options.address);
    // The wiped server may be a joiner that has moved to a founder's address.
    this.judge.mayFoundAgain ||= [...this.cluster.servers.values()].some(
      ({ options: { join, list } }) => join.length === 0 && 2 * list.filter((one) => this.wiped.includes(one)).length > list.length,
    );
    return Object.assign(this.cluster.server(name), { options: { ...options, seed: options.seed + 1000 } });
  }

  /** The premise of PROTOCOL §4.8: a new server gets no Hello that was sent to an earlier process. */
  private forgetHellos(name: string): void {
    if (this.cluster.server(name).disk.durable.replica === UNASSIGNED) {
      for (const flights of [this.cluster.held, this.cluster.arrived]) {
        flights.splice(0, flights.length, ...flights.filter(({ to, message }) => to !== name || message.kind !== "hello"));
      }
    }
  }

  private relocate(from: string, to: string): void {
    const server = this.stopped(from);
    assert(!this.cluster.servers.has(to), "a server moves to a free address");
    assert(server.disk.durable.replica !== UNASSIGNED, "only a member moves");
    const list = server.options.list.map((listed) =>
      listed === server.address ? addressOf(to) : listed === addressOf(to) ? server.address : listed,
    );
    server.options = { ...server.options, address: addressOf(to), list };
    this.judge.hasAllDisks = false;
    this.cluster.rename(from, to);
  }

  private recover(to: string, names: readonly string[]): void {
    const merged = mergeSurvivors(names.map((name) => ({ name, durable: this.stopped(name).disk.durable })));
    if (merged.kind === "refused") {
      return this.cluster.write(merged.text);
    }
    const { snapshots, durable: old } = this.stopped(merged.survivor.name).disk;
    const { disk, address } = this.wipe(to);
    const { diskId } = disk.durable;
    const configuration = onlyVoter(merged.configuration, address, diskId);
    const lineage = { number: old.lineage.number + 1, random: BigInt(1000 + this.wiped.length) };
    const identity = { clusterId: old.clusterId, lineage, diskId, replica: configuration.tieBreak, round: merged.promised.round };
    const entries = [...merged.entries, configurationBatch(configuration)];
    for (const record of recordsOfNewLife({ ...merged, ...identity, snapshot: old.snapshot, entries })) {
      applyRecord(disk.durable, record);
    }
    for (const [index, file] of snapshots) {
      disk.snapshots.set(index, file);
    }
    this.judge.onRecovery(lineage, this.judge.logOf(old.lineage).slice(0, merged.absentQuorum ? merged.decided : undefined));
    this.cluster.write(`${to} is recovered up to slot ${merged.last}; ${merged.absentQuorum ? "writes may be" : "nothing is"} lost`);
  }

  private stopped(name: string): ScriptedServer {
    assert(this.stateOf(name) === null, "a disk is taken while its server is down");
    return this.cluster.server(name);
  }
}
