/**
 * The load generator must notice every answer that is not the right one: a benchmark that counts failures as successes flatters. Its
 * connection talks over a real socket to stores that are honest, or lie in one way each. Measures nothing.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { Call, type Method } from "../../../bench/common/load/call.ts";
import { Connection } from "../../../bench/common/load/connection.ts";
import { APIS, type ApiName, Gets, KEY_BYTES, Puts } from "../../../bench/common/load/messages.ts";
import { bytesField, GRPC_PREFIX_BYTES, numberField } from "../../../bench/common/load/protobuf.ts";
import { openPlain } from "../../../bench/common/load/socket.ts";
import { GetRequestSchema, GetResponseSchema, PutRequestSchema } from "../../../src/api/gen/keyvaluestore_pb.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import type { UnaryHandler } from "../../../src/grpc/terms/service.ts";
import { GRPC_STATUS } from "../../../src/grpc/terms/status.ts";

const EMPTY = new Uint8Array(0);

/** Answers as etcd 3.4 gives them: a header first, ids of 64 bits in it. */
const header = (revision: number): Buffer => {
  const id = Buffer.from([0x10, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01]);
  return bytesField(1, Buffer.concat([id, revision === 0 ? EMPTY : numberField(3, revision), numberField(4, 2)]));
};
const range = (key: string, value: string): Buffer => {
  const pair = Buffer.concat([bytesField(1, Buffer.from(key)), numberField(2, 5), numberField(3, 700), bytesField(5, Buffer.from(value))]);
  return Buffer.concat([header(700), bytesField(2, pair), numberField(4, 1)]);
};

type Answers = { readonly put: () => Uint8Array; readonly get: (key: string, value: string | undefined) => Uint8Array | null };

const HONEST: Readonly<Record<ApiName, Answers>> = {
  synod: {
    put: () => EMPTY,
    get: (_, value) => (value === undefined ? null : toBinary(GetResponseSchema, create(GetResponseSchema, { value }))),
  },
  etcd: { put: () => header(700), get: (key, value) => (value === undefined ? header(700) : range(key, value)) },
};

/** Puts `keys` values and gets them again, and key 9, which is absent: the faults, in the order put 0, put 1, ..., get 0, get 1, ..., get 9. */
async function faults(api: ApiName, answers: Answers, valueBytes = 256): Promise<Array<string | null>> {
  const stored = new Map<string, string>();
  const put: UnaryHandler = (message, responder, stream) => {
    const { key, value } = fromBinary(PutRequestSchema, message);
    stored.set(key, value);
    responder.reply(stream, answers.put());
  };
  const get: UnaryHandler = (message, responder, stream) => {
    const { key } = fromBinary(GetRequestSchema, message);
    const answer = answers.get(key, stored.get(key));
    if (answer === null) {
      responder.fail(stream, GRPC_STATUS.NOT_FOUND, "Key not found.");
    } else {
      responder.reply(stream, answer);
    }
  };
  const { putPath, getPath } = APIS[api];
  const server = new GrpcServer({
    unary: new Map([
      [putPath, put],
      [getPath, get],
    ]),
    streaming: new Map(),
  });
  const { port } = await server.listen("127.0.0.1", 0);
  const found: Array<string | null> = [];
  let wake: () => void = () => {};
  const connection = new Connection((onBytes) => openPlain(port, onBytes), {
    onDone: (_, call) => {
      found.push(call.fault);
      wake();
    },
    onLost: (_, reason) => assert.fail(reason),
  });
  await connection.ready;
  for (const [method, keys] of [
    [new Puts(APIS[api], valueBytes), [0, 1, 2, 3]],
    [new Gets(APIS[api], valueBytes), [0, 1, 2, 3, 9]],
  ] as const) {
    const calls = keys.map((key) => Object.assign(new Call(0, method), { key }));
    const done = new Promise<void>((resolve) => {
      wake = () => connection.open === 0 && resolve();
    });
    for (const call of calls) {
      connection.send(call);
    }
    connection.flush();
    await done;
  }
  connection.close();
  server.close();
  return found;
}

const GOOD = Array<null>(8).fill(null);

for (const api of ["synod", "etcd"] as const) {
  test(`${api}: right answers are right, and an absent key is noticed`, async () => {
    for (const valueBytes of [KEY_BYTES, 256, 100_000]) {
      const found = await faults(api, HONEST[api], valueBytes);
      assert.deepEqual(found.slice(0, -1), GOOD, `values of ${valueBytes} bytes`);
      assert.match(found.at(-1) ?? "", /absent|gRPC status 5/);
    }
  });

  test(`${api}: another key's value, a changed byte and a short value are noticed`, async () => {
    const lies: Array<(value: string) => string> = [
      (value) => value.replace("000002", "000003"),
      (value) => `${value.slice(0, -1)}w`,
      (value) => value.slice(0, -1),
    ];
    for (const lie of lies) {
      const get = (key: string, value = ""): Uint8Array | null => HONEST[api].get(key, key.endsWith("2") ? lie(value) : value);
      const found = await faults(api, { ...HONEST[api], get });
      assert.deepEqual(found.slice(0, 6), GOOD.slice(0, 6));
      assert.equal(found[6], "key 2 does not have the value that was put");
    }
  });
}

test("etcd: a put without a revision is noticed", async () => {
  const found = await faults("etcd", { ...HONEST.etcd, put: () => header(0) });
  assert.equal(found[0], "the answer to a put has no revision");
});

test("requests are what the service's definition says, and differ by key", () => {
  const sent = (method: Method, key: number): Buffer => {
    const body = method.body(Object.assign(new Call(0, method), { key }));
    assert.equal(body.readUInt32BE(1), body.length - GRPC_PREFIX_BYTES);
    return body.subarray(GRPC_PREFIX_BYTES);
  };
  const { key, value } = fromBinary(PutRequestSchema, sent(new Puts(APIS.synod, 300), 123_456));
  assert.equal(key, "bench-key-123456");
  assert.equal(value, `bench-key-123456${"v".repeat(300 - KEY_BYTES)}`);
  assert.equal(fromBinary(GetRequestSchema, sent(new Gets(APIS.synod, 300), 42)).key, "bench-key-000042");
});
