/** `ResponseSlicer` on drawn streams of responses, cut into drawn pieces. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nextInt, seedPrng } from "../base/prng.ts";
import { decode, encode, message } from "../client/wire/protobuf.ts";
import { ResponseSlicer, SLICE_BYTES } from "./response-slices.ts";

const Response = message({ id: [2, "number"], events: [11, "bytes", "repeated"] });
const EVENT_BYTES_MAX = 3 * SLICE_BYTES;

test("the slices of a response are messages that add up to it, and each is small", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const prng = seedPrng(seed);
    const pick = (...choices: readonly number[]): number => choices[nextInt(prng, 0, choices.length)] as number;
    const responseOf = (id: number) => {
      const [count, bytesMax] =
        [[0, 1] as const, [3, 40] as const, [5000, 100] as const, [12, EVENT_BYTES_MAX] as const][pick(0, 1, 2, 3)] ?? assert.fail();
      return { id, events: Array.from({ length: count }, (_, at) => Buffer.alloc(nextInt(prng, 0, bytesMax), at)) };
    };
    const sent = [0, 1, 2, 3, 0].map(responseOf);
    const stream = Buffer.concat(
      sent.flatMap((response) => {
        const [prefix, bytes] = [Buffer.alloc(5), encode(Response, response)];
        prefix.writeUInt32BE(bytes.length, 1);
        return [prefix, bytes];
      }),
    );
    const slicer = new ResponseSlicer();
    const received = [{ id: 0, events: [] as Uint8Array[] }];
    for (let at = 0, end = 0; at < stream.length; at = end) {
      end = at + pick(1, 3, 700, 16_384);
      for (const { bytes, isLast } of slicer.push(stream.subarray(at, end))) {
        const [slice, response] = [decode(Response, bytes), received.at(-1) ?? assert.fail()];
        assert.ok(bytes.length < 3 * EVENT_BYTES_MAX);
        response.id ||= slice.id;
        response.events.push(...slice.events);
        received.push(...(isLast ? [{ id: 0, events: [] }] : []));
      }
    }
    assert.deepEqual(received.slice(0, -1), sent, `seed ${seed}`);
  }
});
