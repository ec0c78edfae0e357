/** The calls of a server that still reads its disk, over a real socket. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { Admin } from "../../api/gen/admin_pb.ts";
import { connect } from "../../grpc/client.ts";
import { GrpcServer } from "../../grpc/server.ts";
import { metadataGet } from "../../grpc/terms/metadata.ts";
import { pathOf } from "../../grpc/terms/path.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { startupServices } from "./startup.ts";

test("Status tells the progress, and each call gets the code by which a command goes on waiting", async (t) => {
  const server = new GrpcServer(startupServices("anybody", () => "This server reads its log."));
  t.after(() => server.close());
  const { port } = await server.listen("127.0.0.1", 0);
  const nothing = (): void => {};
  const channel = connect({ host: "127.0.0.1", port }, { onConnected: nothing, onRefused: nothing, onClosed: nothing });
  t.after(() => channel.close());
  for (const [method, text] of [
    [Admin.method.status, "This server reads its log."],
    [Admin.method.backup, "This server is starting."],
  ] as const) {
    const { status, statusMessage, trailers } = await channel.unary(pathOf(method), new Uint8Array());
    deepEqual(
      [status, statusMessage, metadataGet(trailers, "synod-outcome"), metadataGet(trailers, "synod-code")],
      [GRPC_STATUS.UNAVAILABLE, text, "not-applied", "starting"],
    );
  }
});
