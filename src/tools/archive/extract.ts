/** `synod archive extract`. */
import { resolve } from "node:path";
import { UNKNOWN_TTL_SECONDS } from "../../archive/format/part.ts";
import { snapshotOf } from "../../archive/read/extract.ts";
import { describePoint, isoTime } from "../../archive/read/point.ts";
import { readKeys } from "../../archive/read/state.ts";
import { chooseUsers, describeUsers } from "../../archive/read/users.ts";
import { counted } from "../../base/quantities.ts";
import { CliError, EXIT } from "../../terminal/errors.ts";
import { isSet } from "../../terminal/flags.ts";
import { pipeFor } from "../../terminal/output/pipe.ts";
import { note } from "../../terminal/output/print.ts";
import { progressLine } from "../../terminal/output/progress.ts";
import { checkNewFile, interruptionFor, save } from "../../terminal/output/save.ts";
import { andQuotas, noteQuotasInFile } from "../backup/quotas.ts";
import type { Job } from "../frame/command.ts";
import { openFor, pointFor } from "./open.ts";

const NEXT =
  "Give it to `synod restore` or `synod snapshot restore`. For an etcd: `etcdutl snapshot restore --bump-revision 1000000000 --mark-compacted`.";

export async function runExtract(job: Job): Promise<void> {
  const { flags } = job;
  const [url = "", file = ""] = job.args;
  const to = (await pipeFor(file, "archive extract URL")) ?? resolve(file);
  if (typeof to === "string") {
    checkNewFile(to);
  }
  const archive = await openFor(url, flags);
  const point = await pointFor(archive, flags);
  const { store, ...ofBase } = await readKeys(archive, point);
  const chosen = await chooseUsers(archive, point, ofBase);
  if (chosen.opensCluster && !isSet(flags, "allowNoAuth")) {
    throw new CliError(
      `authentication was on at revision ${point.revision}, but no base has its users: anybody could read the restored keys`,
      {
        exitCode: EXIT.io,
        hint: "--allow-no-auth\nand keep clients away from the restored cluster until you have added its users and run auth enable",
      },
    );
  }
  if (chosen.match === "older" && chosen.users.isEnabled && !isSet(flags, "allowOldUsers")) {
    throw new CliError(
      `users, roles or quotas changed after ${isoTime(chosen.savedMs)}, and no base has that: old limits or revoked access would return`,
      {
        exitCode: EXIT.io,
        hint: "--allow-old-users\nand repeat those changes before clients reach the restored cluster\nan archiver that still runs saves such a base when you stop it",
      },
    );
  }
  const doubt = describeUsers(chosen);
  if (doubt !== undefined) {
    archive.warn(doubt);
  }
  if (ofBase.guessedLeases > 0) {
    archive.warn(
      `The archiver did not learn the time to live of ${counted(ofBase.guessedLeases, "lease")}. The file has ${UNKNOWN_TTL_SECONDS} s.`,
    );
  }
  store.loadUsers(chosen.users);
  await save(to, snapshotOf(store, progressLine("Writing")), { existing: "keep", signal: interruptionFor(to) });
  noteQuotasInFile(chosen.users.quotas.length);
  const [keys, leases, users] = [store.stats().keys, store.leases.size, chosen.users.users.length];
  const content = `${counted(keys, "key")}, ${counted(leases, "lease")}, ${counted(users, "user")}${andQuotas(store)}`;
  if (typeof to !== "string") {
    note(`${describePoint(point)}\n${to.name}: ${content}.`);
    return;
  }
  const { revision, timeline, clusterId, writtenMs, completeMs, askedMs } = point;
  const [writtenBy, completeUntil, at] = [writtenMs, completeMs, askedMs].map((ms) => (ms === undefined ? ms : isoTime(ms)));
  const counts = { keys, leases, users, usersMatch: chosen.match };
  const result = {
    simple: () => [describePoint(point), `${to}: ${content}.`, NEXT],
    json: () => ({
      file: to,
      revision,
      timeline: timeline.name,
      clusterId,
      at,
      writtenBy,
      completeUntil,
      ...counts,
      timelineCause: point.cause,
    }),
  };
  await job.show(result);
}
