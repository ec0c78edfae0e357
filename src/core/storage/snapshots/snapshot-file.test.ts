/** A snapshot file of an earlier format is still read and checked. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TestDisk } from "../../../../sim/testing/test-disk.ts";
import { present } from "../../../base/assert.ts";
import { writeAt } from "../directory/layout.ts";
import { readContent, readPlace } from "./snapshot-file.ts";

/** One chunk with the bytes 1, 2, 3, as the code of format 6 wrote it. Must never be made anew. */
const FORMAT_6 =
  "U1lTTgYAAAAAAAAAAAAAAAECAwFkWKx8f5FviNsr4STgUJYJAQADAQIDAQMBDjEyNy4wLjAuMTo5MDAxIDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAw" +
  "MDAxAQIOMTI3LjAuMC4xOjkwMDIgMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDIBAw4xMjcuMC4wLjE6OTAwMyAwMDAwMDAwMDAwMDAwMDAwMDAw" +
  "MDAwMDAwMDAwMDAwMwEEAQO65MwVcjaiIwEQA27I2ZiPhcN6EwAAAAAAAADFAAAAQ8AjoQAAAAAGAAAAvMCejlNZU04=";

test("a chunk of format 6 has no CRC, and is checked by its hash", async () => {
  const fileSystem = new TestDisk().fileSystem();
  await fileSystem.makeDirectory("/data");
  const file = await fileSystem.open("/data/old", { mode: "create", durable: true });
  await writeAt(file, 0, Buffer.from(FORMAT_6, "base64"));
  const place = present((await readContent(file, "old")).chunks[0], "the file has a chunk");
  assert.deepEqual([...(await readPlace(file, "old", place))], [1, 2, 3]);
  await writeAt(file, place.offset, Uint8Array.of(9));
  await assert.rejects(readPlace(file, "old", place), { kind: "corrupt" });
});
