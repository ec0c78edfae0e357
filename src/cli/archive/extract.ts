/** `synod archive extract`. */
import { resolve } from "node:path";
import { clearProgress, EXIT, type Flags, interruption, note, pipeFor, progressLine, show, textFlag } from "#client";
import { checkNewFile, snapshotOf, writeNewFile } from "../../archive/read/extract.js";
import { describePoint, isoTime } from "../../archive/read/point.js";
import { haveUsersChanged, readState } from "../../archive/read/state.js";
import { counted } from "../commands/file-work.js";
import { openFor, pointFor } from "./open.js";

const NEXT = "Give it to `synod restore`, or to `etcdutl snapshot restore --bump-revision 1000000000 --mark-compacted`.";

export async function runExtract([url = "", file = ""]: readonly string[], flags: Flags): Promise<number> {
  const pipe = await pipeFor(file, "archive extract URL");
  const path = resolve(file);
  if (pipe === undefined) {
    await checkNewFile(path);
  }
  const archive = await openFor(url, flags);
  try {
    const point = await pointFor(archive, flags);
    const store = await readState(archive, point);
    if (await haveUsersChanged(archive, point)) {
      archive.warn("Users and roles are as of the base before this revision, and had changed by the next. Check them after the restore.");
    }
    const pieces = snapshotOf(store, progressLine("Writing"));
    const image = store.openHistoryImage();
    const [keys, leases, users] = [store.stats().keys, store.leases.size, image.users.users.length];
    image.close();
    const content = `${counted(keys, "key")}, ${counted(leases, "lease")}, ${counted(users, "user")}`;
    if (pipe !== undefined) {
      for (const piece of pieces) {
        await pipe.write(piece);
      }
      note(`${describePoint(point)}\n${pipe.name}: ${content}.`);
      return EXIT.ok;
    }
    await writeNewFile(path, pieces, interruption());
    const { revision, timeline, clusterId, writtenMs, completeMs, askedMs } = point;
    const [writtenBy, completeUntil, at] = [writtenMs, completeMs, askedMs].map((ms) => (ms === undefined ? ms : isoTime(ms)));
    const result = {
      simple: () => [describePoint(point), `${path}: ${content}.`, NEXT],
      json: () => ({ file: path, revision, timeline: timeline.name, clusterId, at, writtenBy, completeUntil, keys, leases, users }),
    };
    await show(result, textFlag(flags, "writeOut"));
    return EXIT.ok;
  } finally {
    clearProgress();
  }
}
