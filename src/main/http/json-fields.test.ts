/** JSON requests against protobuf-es, for every request of our proto files: valid ones in all their forms, and damaged ones. */
import { deepEqual, equal, ok, throws } from "node:assert/strict";
import { test } from "node:test";
import { type DescMessage, fromJson, type JsonObject, type JsonValue, ScalarType, toBinary, toJson } from "@bufbuild/protobuf";
import { PutRequestSchema } from "../../api/gen/etcd/rpc_pb.ts";
import { FILES } from "../../api/rpc/catalog.ts";
import { pick, randomMessage } from "../../api/testing/random-message.ts";
import { messageOf } from "../../base/errors.ts";
import { nextChance, nextInt, type Prng, seedPrng } from "../../base/prng.ts";
import { SEED, sized } from "../../base/testing/run-settings.ts";
import { bytesOfEachJson, bytesOfJson } from "./json.ts";

const ROUNDS = sized({ short: 60, full: 400 });
const REQUESTS = [...new Set(FILES.flatMap(({ services }) => services.flatMap(({ methods }) => methods.map(({ input }) => input))))];

/** None has a space or inner padding, which only we refuse as base64. */
const ODD_VALUES: readonly JsonValue[] = [
  ...[0, 1, -1, 1.5, 7, 2 ** 31, 2 ** 32, 1e21, true, false],
  ...["0", "-1", "9223372036854775807", "9223372036854775808", "18446744073709551616"],
  ...[[], [null], [1], [[]], [{}], {}],
];
/** Not for whole numbers, which the library reads otherwise than etcd. `json.test.ts` has those. */
const ODD_TEXTS: readonly JsonValue[] = [
  ...["", "007", "0x10", "1e3", "1.0", "true", "EQUAL", "NOPUT", "a", "YQ", "YQ=", "Y\nQ==", "YQ!A", "Y\u0141==", "\ud800"],
  ["YQ=="],
];

function randomJson(prng: Prng, schema: DescMessage): JsonObject {
  const forms = {
    useProtoFieldName: nextChance(prng, 0.5),
    enumAsInteger: nextChance(prng, 0.5),
    alwaysEmitImplicit: nextChance(prng, 0.2),
  };
  return toJson(schema, randomMessage(prng, schema), forms) as JsonObject;
}

/** Sets one field, at any depth, to a value that may be wrong. That may also name it twice, or make a second choice of a oneof. */
function damage(prng: Prng, schema: DescMessage, json: JsonObject): void {
  const field = pick(prng, schema.fields);
  const value = json[field.name] ?? json[field.jsonName];
  const inner = Array.isArray(value) ? value.at(-1) : value;
  if (field.message !== undefined && field.message.fields.length > 0 && inner !== undefined && nextChance(prng, 0.8)) {
    damage(prng, field.message, inner as JsonObject);
  } else {
    const isInteger = field.scalar !== undefined && ScalarType[field.scalar].includes("INT");
    json[pick(prng, [field.name, field.jsonName])] = pick(prng, isInteger ? ODD_VALUES : [...ODD_VALUES, ...ODD_TEXTS]);
  }
}

/** The bytes, or the error. */
function outcomeOf(read: () => Uint8Array): Uint8Array | string {
  try {
    return read();
  } catch (error) {
    return messageOf(error);
  }
}

test("property: a valid request has the library's bytes, also beside unknown fields and behind another request", () => {
  const prng = seedPrng(SEED);
  for (const schema of REQUESTS) {
    for (let round = 0; round < ROUNDS / 4; round++) {
      const json = randomJson(prng, schema);
      const expected = toBinary(schema, fromJson(schema, json));
      const text = JSON.stringify({ unknown: randomJson(prng, schema), ...json }, null, nextInt(prng, 0, 2));
      deepEqual(bytesOfJson(schema, text), expected, text);
      deepEqual(bytesOfEachJson(schema, `${text}\n${text}`), [expected, expected], text);
    }
  }
});

test("property: a damaged request gives the library's bytes, or the library's error", () => {
  const prng = seedPrng(SEED);
  const counts = { read: 0, refused: 0 };
  for (const schema of REQUESTS.filter(({ fields }) => fields.length > 0)) {
    for (let round = 0; round < ROUNDS; round++) {
      const json = randomJson(prng, schema);
      damage(prng, schema, json);
      const text = JSON.stringify(json);
      const expected = outcomeOf(() => toBinary(schema, fromJson(schema, json)));
      const actual = outcomeOf(() => bytesOfJson(schema, text));
      if (`${actual} ${expected}`.includes("set multiple times")) {
        // There may be two faults. The library names the first in the text, and we the first in the proto file.
        equal(typeof actual, typeof expected, text);
      } else {
        deepEqual(actual, expected, text);
      }
      counts[typeof actual === "string" ? "refused" : "read"]++;
    }
  }
  ok(Math.min(counts.read, counts.refused) > REQUESTS.length, JSON.stringify(counts));
});

test("property: a text cut short is refused", () => {
  const prng = seedPrng(SEED);
  for (const schema of REQUESTS) {
    const text = JSON.stringify(randomJson(prng, schema));
    throws(() => bytesOfJson(schema, text.slice(0, nextInt(prng, 1, text.length))), SyntaxError);
  }
});

test("property: any text is base64 if it has digits, line ends and final padding, and gives the library's bytes", () => {
  const prng = seedPrng(SEED);
  const odd = ["=", "=", "\n", "\r", " ", "\t", "\f", "!", "\0", "\xc1", "\u0141"];
  for (let round = 0; round < 100 * ROUNDS; round++) {
    const oddShare = pick(prng, [0, 0.01, 0.2]);
    const length = nextInt(prng, 0, pick(prng, [10, 200]));
    const letters = Array.from({ length }, () => pick(prng, nextChance(prng, oddShare) ? odd : [..."AQz9+/-_"]));
    const value = letters.join("") + "=".repeat(nextInt(prng, 0, 4));
    const read = (): Uint8Array => bytesOfJson(PutRequestSchema, JSON.stringify({ value }));
    const digits = /^([\w+/\r\n-]*)[=\r\n]*$/.exec(value)?.[1]?.replace(/[\r\n]/g, "");
    if (digits === undefined || digits.length % 4 === 1) {
      throws(read, /base64/, JSON.stringify(value));
    } else {
      deepEqual(read(), toBinary(PutRequestSchema, fromJson(PutRequestSchema, { value: digits })), JSON.stringify(value));
    }
  }
});
