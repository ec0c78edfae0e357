/**
 * Each server's audit log agrees with the decided log (docs/reference/audit-log.md). No line names a change that did not happen. None is
 * omitted by a life that has applied it, unless that life caught up by a snapshot.
 */
import { utf8Encode } from "../../../src/base/utf8.ts";
import type { Command } from "../../../src/core/kv/operations/command.ts";
import type { Reply } from "../../../src/core/kv/operations/reply.ts";
import type { Origin } from "../../model/model.ts";
import { inRange, nameOf, type Version } from "../../model/versions.ts";
import { Violation } from "../../observer.ts";
import type { Replay } from "./replay.ts";

type Line = Partial<Record<"user" | "target" | "role" | "op" | "key" | "range_end" | "result", string>> &
  Partial<Record<"revision" | "slot" | "deleted", number>>;

/** A change that some audit log must name. */
type Due = { readonly slot: number; readonly name: string };

const OBSCURE_KEY = /"(key|range_end)_(cut|base64)"/;
const OF_TOKENS: readonly string[] = ["login", "endTokens", "renewTokens"];

const nameOfWrite = (op: string, key: string, revision: number): string => `the ${op} of ${key} at revision ${revision}`;
const nameOfChange = (slot: number, user = "", role = ""): string => `the change of user "${user}" and role "${role}" in slot ${slot}`;

/** The audit log of one life, for as long as no snapshot replaces its state. */
export class AuditTrail {
  readonly named = new Set<string>();
  due: Due[] = [];
  /** What the server had applied at the last check. Its lines have been written since. */
  private applied = 0;

  check(server: number, applied: number): number {
    const ripe = this.due.filter(({ slot }) => slot <= this.applied);
    const omitted = ripe.find(({ name }) => !this.named.has(name));
    if (omitted !== undefined) {
      throw new Violation("audit", `n${server + 1} has applied slot ${omitted.slot}, and its audit log omits ${omitted.name}`);
    }
    this.due = this.due.filter(({ slot }) => slot > this.applied);
    this.applied = applied;
    return ripe.length;
  }
}

export class AuditChecker {
  private readonly replay: Replay;
  /** What each revision changed, and the user who asked for it. */
  private readonly writes = new Map<number, { readonly versions: readonly Version[]; readonly user: string | undefined }>();
  private readonly changes = new Set<string>();
  private versionsSeen: number;
  /** The end of the log that a forced recovery kept. Lines about that part are not checked. */
  private readonly inherited: Pick<Replay, "slot" | "revision">;

  constructor(replay: Replay) {
    this.replay = replay;
    this.inherited = { slot: replay.slot, revision: replay.revision };
    this.versionsSeen = replay.model.versions.all.length;
  }

  /** The log has run a command. Returns what the server that took it must record, and what every server must. */
  ran({ slot, signature }: Origin, command: Command, reply: Reply): { readonly ofTaker: readonly Due[]; readonly ofAll: readonly Due[] } {
    const { users, versions: history } = this.replay.model;
    if (command.kind === "auth" && reply.kind === "auth" && !OF_TOKENS.includes(command.change.kind)) {
      const { change } = command;
      const name = nameOfChange(slot, "name" in change ? change.name : "", "role" in change ? change.role : "");
      this.changes.add(name);
      return { ofTaker: [], ofAll: [{ slot, name }] };
    }
    const versions = history.all.slice(this.versionsSeen);
    this.versionsSeen = history.all.length;
    if (versions.length > 0) {
      this.writes.set(reply.revision, { versions, user: users.all.find(({ id }) => id === signature?.caller)?.name });
    }
    const names = versions.map(({ key, pair, revision }) => nameOfWrite(pair === undefined ? "delete" : "put", nameOf(key), revision));
    return { ofTaker: names.map((name) => ({ slot, name })), ofAll: [] };
  }

  /** Checks one line of a server, and returns the change that it names as made. */
  read(server: number, text: string): string | undefined {
    const line = JSON.parse(text) as Line;
    const { result, slot, revision, op, key } = line;
    const isInherited = slot === undefined ? (revision ?? 0) < this.inherited.revision : slot <= this.inherited.slot;
    if ((result !== "ok" && result !== "applied") || isInherited) {
      return undefined;
    }
    const isWrite = op !== undefined && key !== undefined && !OBSCURE_KEY.test(text);
    const change = slot === undefined ? undefined : nameOfChange(slot, line.target, line.role);
    if (isWrite ? !this.hasHappened(line) : change !== undefined && !this.changes.has(change)) {
      throw new Violation("audit", `n${server + 1} records what the log does not have: ${text}`);
    }
    return isWrite ? nameOfWrite(op, key, revision ?? 0) : result === "applied" ? change : undefined;
  }

  private hasHappened({ op, key = "", range_end: end, revision = 0, deleted = 1, user }: Line): boolean {
    const write = this.writes.get(revision);
    const keys = { key: utf8Encode(key), ...(end !== undefined && { rangeEnd: utf8Encode(end) }) };
    const made = write?.versions.filter((one) => (one.pair === undefined) === (op === "delete") && inRange(nameOf(one.key), keys));
    return deleted === 0 || ((made?.length ?? 0) >= deleted && (write?.user ?? user) === user);
  }
}
