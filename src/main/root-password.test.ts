/** Who hears the warnings of RootPasswordCheck. The test plays the server around a real store. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { Passwords } from "../api/rpc/auth/passwords.ts";
import { nodePorts } from "../api/testing/users-of.ts";
import { Store } from "../core/kv/store.ts";
import { storeWith } from "../core/kv/testing/users.ts";
import { RootPasswordCheck } from "./root-password.ts";

test("only root is warned of its password, and everybody that users are off", async (t) => {
  const passwords = new Passwords({ ...nodePorts(), cost: 4 });
  t.after(() => passwords.close());
  const warned = (store: unknown) =>
    new Promise((resolve) => {
      const log = (_level: string, code: string) => resolve([code, check.warnings(true).length, check.warnings(false).length]);
      const check: RootPasswordCheck = new RootPasswordCheck("another", passwords, { log } as never);
      const read = ({ answer }: { answer(): void }) => answer();
      check.start({ store, read, life: { phase: "running" }, knowledge: new Set(["own-log"]), nowMicros: () => 0 } as never);
    });
  deepEqual(await warned(storeWith({})), ["root-password-unused", 1, 0]);
  deepEqual(await warned(Store.empty()), ["users-off", 1, 1]);
});
