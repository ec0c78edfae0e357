/** The spellings of a number in a JSON request. The answer to a question for a lease repeats the id that the server has read. */
import { deepEqual } from "node:assert/strict";
import { askHttp } from "../../support/http-ask.ts";
import { testOnBoth } from "../../support/stores.ts";

const REFUSED = 400;
const IDS: Readonly<Record<string, string | number>> = {
  "9007199254740993.0": "9007199254740993",
  "1.234567890123456789e18": "1234567890123456789",
  "-92233720368547758.08E+2": "-9223372036854775808",
  "1000e-2": "10",
  '"1e3"': "1000",
  '"1000.0"': "1000",
  '"-5"': "-5",
  "1.0000000000000000001": REFUSED,
  "1e-400": REFUSED,
  "1.5": REFUSED,
  "9.223372036854775808e18": REFUSED,
  ...Object.fromEntries(["0x10", "007", "+5", " ", "", " 5", "5 ", "1.5", "1e30", "1.", ".5"].map((text) => [`"${text}"`, REFUSED])),
};

testOnBoth("a number in JSON is read exactly and by JSON's grammar, with or without quotes", {}, async (servers) => {
  const read: Record<string, string | number> = {};
  for (const spelling of Object.keys(IDS)) {
    const { status, text } = await askHttp(servers.endpoint(0), "/v3/lease/timetolive", `{"ID":${spelling}}`);
    read[spelling] = status === 200 ? JSON.parse(text).ID : status;
  }
  deepEqual(read, IDS);
});
