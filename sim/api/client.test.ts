/** The simulated client and port, against handlers that each test writes: deadlines, cancellation, flow control and death. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { create, toBinary } from "@bufbuild/protobuf";
import { KV, RangeResponseSchema, Watch } from "../../src/api/gen/etcd/rpc_pb.ts";
import { concatBytes } from "../../src/base/bytes.ts";
import { pathOf } from "../../src/grpc/terms/path.ts";
import type { OutflowSink, StreamHandler, UnaryHandler } from "../../src/grpc/terms/service.ts";
import { GRPC_STATUS } from "../../src/grpc/terms/status.ts";
import { Engine } from "../engine/engine.ts";
import { Host } from "../engine/host.ts";
import { drain } from "../testing/drain.ts";
import { ApiClient, type Options, revisionOf } from "./client.ts";
import { ClientPort } from "./port.ts";

const SECOND = 1_000_000;

/** Every response begins with its header, so this is also a WatchResponse. */
const responseAt = (revision: number): Uint8Array =>
  toBinary(RangeResponseSchema, create(RangeResponseSchema, { header: { revision: BigInt(revision) } }));

function serving(range: UnaryHandler, watch: StreamHandler = () => {}) {
  const engine = new Engine(drain);
  const host = new Host(engine, { index: 0, life: 1 }, () => {});
  const failures: unknown[] = [];
  const fail = (error: unknown): void => void failures.push(error);
  const services = { unary: new Map([[pathOf(KV.method.range), range]]), streaming: new Map([[pathOf(Watch.method.watch), watch]]) };
  const port = new ClientPort({ engine, host, clock: { nowMicros: () => engine.now }, fail, services });
  const api = new ApiClient({ engine, monitor: { fail }, machines: [{ port }, { port: null }] });
  const run = (): Promise<void> => engine.run(engine.now + 10 * SECOND);
  const ask = async (options: Options = {}, server = 0) => {
    const asked = api.call(server, KV.method.range, {}, options).then((result) => (result.ok ? revisionOf(result.response) : result));
    return await engine.finish(asked, engine.now + 10 * SECOND, () => false);
  };
  return { host, port, api, failures, run, ask };
}

const endOf = (answer: Awaited<ReturnType<ReturnType<typeof serving>["ask"]>>) =>
  typeof answer === "object" && answer !== null ? [answer.status, answer.outcome] : answer;

test("a handler sees token and deadline, and hears when the client gives up", async () => {
  const seen: unknown[] = [];
  const { ask, run } = serving((_, responder, stream) => {
    seen.push(responder.metadata(stream), responder.deadlineMs(stream));
    responder.onCancel(stream, (reason) => seen.push(reason, responder.isOpen(stream)));
  });
  deepEqual(endOf(await ask({ token: "t", deadlineMs: 300 })), [GRPC_STATUS.DEADLINE_EXCEEDED, "unknown"]);
  await run();
  deepEqual(endOf(await ask({ cancelAfterMs: 10 })), [GRPC_STATUS.CANCELLED, "unknown"]);
  await run();
  const agent = ["user-agent", "synod"];
  deepEqual(seen, [[agent, ["token", "t"]], 300, "deadline", false, [agent], undefined, "cancelled", false]);
});

test("a dead process answers nothing, and only a call that nobody heard is known to have failed", async () => {
  const { ask, host, port } = serving((_, responder, stream) => {
    host.kill();
    responder.reply(stream, responseAt(1));
    port.close();
  });
  deepEqual(endOf(await ask()), [GRPC_STATUS.UNAVAILABLE, "unknown"]);
  deepEqual(endOf(await ask({}, 1)), [GRPC_STATUS.UNAVAILABLE, "not-applied"]);
});

test("a long answer is put together from its pieces", async () => {
  const message = responseAt(300);
  const bytes = [...concatBytes([Uint8Array.of(0, 0, 0, 0, message.length), message])];
  let sink: OutflowSink | undefined;
  const begin = (given: OutflowSink): void => {
    sink = given;
  };
  const pull = (): void => sink?.take(Uint8Array.from(bytes.splice(0, 3)), bytes.length === 0);
  const { ask } = serving((_, responder, stream) => responder.replyLong(stream, { heldBytes: 0, begin, pull, close: () => {} }));
  equal(await ask(), 300);
});

test("a client that does not read holds the server back, and loses nothing", async () => {
  let sent = 0;
  const { api, run } = serving(
    () => {},
    (stream) => {
      const fill = (): void => {
        while (sent < 50 && stream.send(responseAt(sent + 1))) {
          sent++;
        }
        sent === 50 && stream.end();
      };
      stream.onDrain(fill);
      stream.onMessage(fill);
    },
  );
  const heard: unknown[] = [];
  const stream = api.open(0, Watch.method.watch, {
    windowBytes: 16,
    onMessage: (response) => heard.push(revisionOf(response)),
    onEnd: (failure) => heard.push(failure),
  });
  stream.pause();
  stream.send({});
  await run();
  deepEqual([sent, heard], [4, []]);
  stream.resume();
  await run();
  deepEqual(heard, [...Array.from({ length: 50 }, (_, at) => at + 1), null]);
  ok(!stream.isOpen);
});

test("an answer below a revision that the server has named is a violation, unless it repeats a numbered write", async () => {
  const revisions = [7, 7, 5, 6];
  const { ask, failures } = serving((_, responder, stream) => responder.reply(stream, responseAt(revisions.shift() ?? 0)));
  deepEqual([await ask(), await ask(), await ask({ metadata: [["synod-seq", "1"]] }), failures], [7, 7, 5, []]);
  await ask();
  match(String(failures[0]), /n1 answers Range at revision 6, although it had named revision 7/);
});
