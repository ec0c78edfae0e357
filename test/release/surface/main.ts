/**
 * `npm run release -- surface [RELEASE]`: adds the checkout's surface to the record, and for a release its protos. It must never remove.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { presentFacts } from "./present.js";
import { writeImage } from "./protos.js";
import { RECORD, readRecord, render } from "./record.js";

const [release] = process.argv.slice(2);
writeFileSync(RECORD, render([...readRecord(), ...(await presentFacts())]));
if (release !== undefined) {
  const { status, stderr } = await writeImage(release);
  assert.equal(status, 0, stderr);
}
