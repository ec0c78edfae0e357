/** The answer to Happenings: what happened at this server, in sentences. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Server } from "../../../core/server/server.ts";
import type { HappeningsRequest, HappeningsResponseSchema } from "../../gen/recording_pb.ts";

export function chronicle(
  { happenings }: Pick<Server, "happenings">,
  { after }: HappeningsRequest,
): MessageInitShape<typeof HappeningsResponseSchema> {
  return {
    happenings: happenings.after(Number(after)).map(({ number, wallMs, text }) => ({ number: BigInt(number), atMs: BigInt(wallMs), text })),
  };
}
