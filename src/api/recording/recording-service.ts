/**
 * The calls of synod.Recording: what this server records of its own work. They answer from memory at any time and change nothing. One file of this
 * folder has the answer to each.
 */
import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { Recording } from "../../gen/recording_pb.js";
import { pathOf } from "../../grpc/path.js";
import type { UnaryHandler } from "../../grpc/service.js";
import { GRPC_STATUS } from "../../grpc/status.js";
import type { Server } from "../../server/server.js";
import { decodeOr, encode } from "../messages.js";
import { chronicle } from "./chronicle.js";
import { observation } from "./observation.js";
import { tracing } from "./tracing.js";

/** Handlers by full path. */
export function recordingHandlers(
  server: Pick<Server, "observe" | "recorder" | "happenings" | "identity">,
): ReadonlyMap<string, UnaryHandler> {
  return new Map([
    answering(Recording.method.observe, (request) => observation(server, request)),
    answering(Recording.method.trace, (request) => tracing(server, request)),
    answering(Recording.method.happenings, (request) => chronicle(server, request)),
  ]);
}

/** The path of a method, and its handler. */
function answering<Request extends DescMessage, Response extends DescMessage>(
  method: DescMethodUnary<Request, Response>,
  answer: (request: MessageShape<Request>) => MessageInitShape<Response>,
): readonly [string, UnaryHandler] {
  const handler: UnaryHandler = (message, responder, stream) => {
    const request = decodeOr(method.input, message, undefined);
    if (request === undefined) {
      responder.fail(stream, GRPC_STATUS.INVALID_ARGUMENT, "The request is not a valid protobuf message of its type.");
      return;
    }
    responder.reply(stream, encode(method.output, answer(request)));
  };
  return [pathOf(method), handler];
}
