/**
 * The calls of synod.Recording: what this server records of its own work. They answer from memory at any time and change nothing. One file of this
 * folder has the answer to each.
 */

import type { Server } from "../../../core/server/server.ts";
import { Recording } from "../../gen/recording_pb.ts";
import { cold, type Rpc } from "../../rpc/rpc.ts";
import { chronicle } from "./chronicle.ts";
import { observation } from "./observation.ts";
import { tracing } from "./tracing.ts";

export function recordingService(server: Pick<Server, "observe" | "recorder" | "happenings" | "identity">): readonly Rpc[] {
  return [
    cold(Recording.method.observe, { access: "reader", needs: "own-log" }, (request) => observation(server, request)),
    cold(Recording.method.trace, { access: "reader", needs: "own-log" }, (request) => tracing(server, request)),
    cold(Recording.method.happenings, { access: "reader", needs: "own-log" }, (request) => chronicle(server, request)),
  ];
}
