/** The row "ordinary-day": nothing breaks for long, and no load lasts. Each step resembles a harm against which Synod has a guard. */
import { type ClientHttp2Session, connect, constants } from "node:http2";
import { setImmediate } from "node:timers/promises";
import { create, toBinary } from "@bufbuild/protobuf";
import { PutRequestSchema, WatchRequestSchema } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { grpcMessage } from "../../support/byte-stream.ts";
import { CutNetwork } from "../../support/cut-network.ts";
import { openCall } from "../../support/http2-call.ts";
import { awaitProbe } from "../../support/runbook.ts";
import { pause } from "../../support/wait.ts";
import { AdviceWatch } from "./advice.ts";
import type { Day } from "./day.ts";
import { throttle } from "./faults.ts";

const DIP_MS = 2500;
const STREAMS = { count: 25_600, atOnce: 256 };

export async function playOrdinaryDay(day: Day): Promise<void> {
  const network = new CutNetwork(3);
  const program = ["env", "SYNOD_ADMIN_FROM=anywhere", ...day.contender.program]; // the member is replaced from another host
  const { leader, first, second } = await day.found({ network, program });
  const { servers, writer } = day;
  const advice = day.contender.kind === "Synod" ? new AdviceWatch(servers.cluster.servers) : undefined;
  const limit = (index: number): Disposable => throttle([servers.cluster.server(index)], 20, 100);
  const dip = async (index: number): Promise<void> => {
    await pause(1000);
    using _ = network.narrow(index);
    await pause(DIP_MS);
  };
  await day.watchThrough(1000, async () => {
    for (const index of [first, second, first, leader]) {
      await Promise.all([writer.putMore([index], { count: 75, valueBytes: 10_000, everyMs: 67 }), dip(index)]);
    }
    await writer.putMore([first, second], { count: 90, valueBytes: 100_000, everyMs: 33 });
    await writer.putMore([first], { count: 24, valueBytes: 1_000_000 });
    await watchBriefly(day, first);
    for (const index of [first, second, leader]) {
      await servers.stop(index);
      day.start(index);
      using _ = index === second ? limit(index) : undefined;
      await awaitProbe(servers.endpoint(index), ["/readyz", "/health"]);
    }
    await writer.holdDuring(() => day.kill(first)); // no store can answer a put that reaches a server as it is killed
    if (!(await day.replace(first))) {
      return false;
    }
    advice?.expectCpu();
    const limited = await servers.leader();
    using _ = limit(limited);
    const followers = servers.cluster.others(limited).map(({ index }) => index);
    await writer.putMore(followers, { count: 200, valueBytes: 100_000, everyMs: 50 });
    return true;
  });
  const falseAdvice = await advice?.stop();
  console.error("False advice:", falseAdvice);
  day.note({ ...(falseAdvice && { falseAdvice: falseAdvice.length }) });
}

/** Opens watch streams and cancels each once it is confirmed, as Go does, beside puts on the same connection. */
async function watchBriefly({ servers, writer }: Day, index: number): Promise<void> {
  const key = Buffer.from("watched");
  const watch = grpcMessage(
    toBinary(WatchRequestSchema, create(WatchRequestSchema, { requestUnion: { case: "createRequest", value: { key } } })),
  );
  const put = grpcMessage(toBinary(PutRequestSchema, create(PutRequestSchema, { key: Buffer.from("beside") })));
  let session: ClientHttp2Session | undefined;
  const open = (method: string) => {
    session =
      session?.closed === false && !session.destroyed
        ? session
        : connect(`http://${servers.endpoint(index)}`).on("error", ({ message }) =>
            console.error("The connection of the watches failed:", message),
          );
    return openCall(session, `/etcdserverpb.${method}`).on("error", ({ message }) => console.error(`${method} failed:`, message));
  };
  const isAnswered = (stream: ReturnType<typeof open>): Promise<boolean> =>
    new Promise((resolve) => stream.once("data", () => resolve(true)).once("close", () => resolve(false)));
  const puts = setInterval(() => writer.count(isAnswered(open("KV/Put").end(put))), 20);
  const watchInTurn = async (): Promise<void> => {
    for (let done = 0; done < STREAMS.count / STREAMS.atOnce; done++) {
      const stream = open("Watch/Watch");
      stream.write(watch);
      if (!(await isAnswered(stream))) {
        writer.count(Promise.resolve(false));
      }
      stream.close(constants.NGHTTP2_CANCEL);
    }
  };
  await Promise.all(Array.from({ length: STREAMS.atOnce }, watchInTurn));
  clearInterval(puts);
  await setImmediate(); // Node refuses a call that was opened in the same turn as the close
  session?.close();
}
