/** Tests the check of one history with answers written by hand. */
import { throws } from "node:assert/strict";
import { test } from "node:test";
import { OneHistory } from "./one-history.ts";

const red = { key: "apple", value: "red", revision: 2 };
const green = { key: "apple", value: "green", revision: 3 };

test("two servers may not give one revision to different puts", () => {
  const history = new OneHistory();
  history.wrote(0, red);
  history.read(1, "apple", 2, red);
  throws(() => history.wrote(2, { ...red, value: "blue" }), /n3 says that revision 2 put apple = blue/);
});

test("a read must show a put at its revision, also one that is acknowledged later", () => {
  const history = new OneHistory();
  history.read(1, "apple", 3, red);
  history.wrote(0, green);
  throws(() => history.conclude(), /n2 reads apple at revision 3 without the put of revision 3/);
});

test("a restore may lose the puts after its snapshot, and no others", () => {
  const history = new OneHistory();
  history.wrote(0, red);
  history.wrote(0, green);
  history.beginEra({ kept: 2, revision: 2 });
  history.wrote(1, { ...green, key: "pear" });
  history.read(1, "apple", 3, red);
  history.conclude();
  history.read(1, "apple", 3, null);
  throws(() => history.conclude(), /without the put of revision 2/);
});
