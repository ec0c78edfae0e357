/**
 * The steps of `synod migrate`. Each runs on every member, and must never start or stop a server.
 *
 * Why no acknowledged write is lost: such a write is in the logs of a majority. A member switches only if its stopped server has logged
 * nothing that the copy lacks. Synod forms a cluster only of all members, and etcd only of a majority, each with the same copy.
 */
import { rmdirSync } from "node:fs";
import { asTyped, EXIT, type Flags, isSet, oneOf, print, textFlag } from "#client";
import { NodeFileSystem } from "../../adapters/node-file-system.js";
import { told } from "../commands/file-work.js";
import { connectionTo } from "./cluster.js";
import { check, copy, verify } from "./copying.js";
import { ETCD } from "./etcd.js";
import { makeFolder, namesIn } from "./files.js";
import { readMember } from "./member.js";
import { Move } from "./move.js";
import { refusal } from "./refusal.js";
import { becomeServiceUser } from "./service-user.js";
import { switchOver, undo } from "./switching.js";
import { SYNOD } from "./synod.js";

const STEPS = { check, copy, switch: switchOver, verify, undo };

/** Resolves to the exit status. */
export async function runStep(step: keyof typeof STEPS, flags: Flags, serverFlags: Flags): Promise<number> {
  const isBack = oneOf(textFlag(flags, "to") ?? "synod", "--to", ["synod", "etcd"]) === "etcd";
  const [from, to] = isBack ? [SYNOD, ETCD] : [ETCD, SYNOD];
  const commandFor = (next: string): string => asTyped(`synod migrate ${next}${isBack ? " --to etcd" : ""} -- FLAGS`);
  const isDry = isSet(flags, "dryRun");
  const member = await readMember(flags, serverFlags);
  const { folders } = member;
  folders.checkMovable();
  const connection = await connectionTo(member); // reads the operator's own certificates
  becomeServiceUser(folders);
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
    await print(await told(STEPS[step]({ member, connection, from, to, move, isDry, commandFor })));
    return EXIT.ok;
  } finally {
    await lock.release();
    if (namesIn(folders.moves).length === 0) {
      rmdirSync(folders.moves);
    }
  }
}
