/**
 * The steps of `synod migrate`. Each runs on every member, and must never start or stop a server.
 *
 * Why no acknowledged write is lost: such a write is in the logs of a majority. A member switches only if its stopped server has logged
 * nothing that the copy lacks. Synod forms a cluster only of all members, and etcd only of a majority, each with the same copy.
 * stopped.ts has the argument for a Synod that does not run.
 */

import { rmdirSync } from "node:fs";
import { NodeFileSystem } from "../../main/adapters/node-file-system.ts";
import { asTyped, shellWord } from "../../terminal/as-typed.ts";
import { badArgument, refusal } from "../../terminal/errors.ts";
import { type Flags, isSet, listFlag, oneOf, textFlag } from "../../terminal/flags.ts";
import { print } from "../../terminal/output/print.ts";
import type { Dialer } from "../frame/command.ts";
import { connectionTo, withServiceSecret } from "./cluster.ts";
import { check, copy, verify } from "./copying.ts";
import { acceptedIn } from "./differences.ts";
import { ETCD } from "./etcd.ts";
import { makeFolder, namesIn } from "./files.ts";
import { type Member, type Request, readMember } from "./member.ts";
import { Move } from "./move.ts";
import { becomeServiceUser } from "./service-user.ts";
import { switchOver, undo } from "./switching.ts";
import { SYNOD } from "./synod.ts";

const STEPS = { check, copy, switch: switchOver, verify, undo };
const LOSSES: readonly string[] = ["lost-quorum", "later-writes"];

export async function runStep(
  step: keyof typeof STEPS,
  request: Pick<Request, "flags" | "serverFlags" | "parse">,
  { dial, dialAdmin }: Dialer,
): Promise<void> {
  const { flags } = request;
  const isBack = oneOf(textFlag(flags, "to") ?? "synod", "--to", ["synod", "etcd"]) === "etcd";
  if (!isBack && flags["from"] !== undefined) {
    throw badArgument("--from names directories of a stopped Synod", "adding --to etcd, or leaving the flag out");
  }
  const [from, to] = isBack ? [SYNOD, ETCD] : [ETCD, SYNOD];
  const commandFor = (next: string): string => commandOf(next, isBack, flags);
  const isDry = isSet(flags, "dryRun");
  const names = acceptedIn(flags);
  const remembers = step === "check" ? "none" : step === "copy" ? "unswitched" : "any";
  const readAgain = (): Member => readMember({ ...request, from: from.name, to: to.name, remembers });
  const member = readAgain();
  // A step loses writes only if its own command says so.
  const accepted = [...new Set([...member.accepted.filter((name) => !LOSSES.includes(name)), ...names])];
  const { folders } = member;
  folders.checkMovable();
  const ofOperator = await connectionTo(member, step === "verify" ? member.service : member.old);
  becomeServiceUser(member);
  const connection = { ...withServiceSecret(ofOperator, member), dial, dialAdmin };
  const lock = await new NodeFileSystem().lock(makeFolder(folders.moves));
  try {
    const move = Move.latest(folders);
    const { record } = move;
    if (record?.copy !== undefined && (step === "switch" || step === "undo") && record.copy.walDir !== folders.walDir) {
      throw refusal(
        `the copy was made ${record.copy.walDir === undefined ? "without --wal-dir" : `with --wal-dir ${record.copy.walDir}`}`,
        "the same flags",
      );
    }
    if (move.isInterrupted) {
      if (isDry || !(step === "switch" || step === "undo")) {
        throw refusal("a switch of this member's files was interrupted", commandFor(record?.isUndone === true ? "undo" : "switch"));
      }
      move.settle();
    }
    await print(await STEPS[step]({ member, connection, from, to, move, isDry, accepted, commandFor, readAgain }));
  } finally {
    await lock.release();
    if (namesIn(folders.moves).length === 0) {
      rmdirSync(folders.moves);
    }
  }
}

/** The command for another step, with those of `flags` that it needs again. */
function commandOf(step: string, isBack: boolean, flags: Flags): string {
  const again = (name: string, key = name): string[] => listFlag(flags, key).map((text) => `--${name} ${shellWord(text)}`);
  const member = flags["dataDir"] === undefined ? ["-- FLAGS"] : again("data-dir", "dataDir");
  const loss = acceptedIn(flags).includes("lost-quorum") ? ["--accept lost-quorum"] : [];
  const sources = step === "check" || step === "copy" ? [...again("etcdutl"), ...again("from"), ...loss] : [];
  return [asTyped(`synod migrate ${step}`), ...(isBack ? ["--to etcd"] : []), ...sources, ...member].join(" ");
}
