/** Both checksums against the values that the catalogue of CRC algorithms has. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { crc32c } from "./crc32c.ts";
import { crc32 } from "./native.ts";
import { utf8Encode } from "./utf8.ts";

test("the check values of the catalogue", () => {
  const digits = utf8Encode("123456789");
  equal(crc32c(digits), 0xe3069283);
  equal(crc32(digits), 0xcbf43926);
});
