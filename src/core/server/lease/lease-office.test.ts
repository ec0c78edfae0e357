/** LeaseOffice over a real store. The test decides when entries are applied, and how read rounds end. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../../sim/testing/test-clock.ts";
import { leaseId, NO_SESSION } from "../../kv/model.ts";
import { type Command, decodeCommand } from "../../kv/operations/command.ts";
import { Store } from "../../kv/store.ts";
import { DEAF, payloadOf } from "../../kv/testing/kit.ts";
import { seededRandom } from "../../storage/testing/storage-world.ts";
import { LeaseOffice, QUESTIONS_WAITING_MAX } from "./lease-office.ts";

const LEASE = leaseId(7n);

/** An office that has taken over a lease of two seconds. */
function inOffice() {
  const [clock, store] = [new TestClock(), Store.empty()];
  const proposed: Command[] = [];
  const rounds: Array<{ answer(): void; fail(): void }> = [];
  const answers: Array<number | null> = [];
  const office = new LeaseOffice({
    clock,
    random: seededRandom(1),
    pingMs: 100,
    driver: { wantTurn: () => {}, deliver: () => {}, replica: { coordinator: null } as never },
    applier: { store, unappliedUpTo: () => null },
    recorder: { proposing: () => {} },
    reads: { read: (round) => void rounds.push(round as never) },
    writes: { submitOwn: (bytes) => proposed.push(decodeCommand(bytes)) as never },
    answer: (_to, given) => answers.push(...given.map(({ seconds }) => seconds)),
  });
  const apply = (commands = proposed.splice(0)) => {
    store.applyBatch(
      store.appliedSlot + 1,
      payloadOf(commands.map((command) => ({ session: NO_SESSION, seq: 0, firstUnacked: 0, command }))),
      DEAF,
    );
    office.onApplied();
  };
  const run = (ms: number) => {
    for (let passed = 0; passed < ms; passed += 50) {
      clock.advance(50);
      office.tick(clock.nowMicros());
    }
    return proposed.map(({ kind }) => kind);
  };
  /** Returns the read round of the renewals, if they were taken. */
  const renew = (count = 1) => {
    office.ask(null, new Array(count).fill({ number: 1, lease: LEASE, renews: true }));
    office.flush();
    return rounds.pop();
  };
  apply([{ kind: "grantLease", lease: LEASE, ttlSeconds: 2 }]);
  office.onCoordination(true);
  apply();
  return { apply, run, renew, answers };
}

test("a renewal of a lease whose End is proposed waits for that, and then hears that the lease is gone", () => {
  const { apply, run, renew, answers } = inOffice();
  deepEqual(run(3000), ["endLease"]);
  renew()?.answer();
  equal(answers.length, 0);
  apply();
  deepEqual(answers, [null]);
});

test("an office that learns of another's take-over claims the leases again, and gives them their full time", () => {
  const { apply, run } = inOffice();
  run(1500);
  apply([{ kind: "takeOverLeases", office: 99n }]);
  deepEqual(run(0), ["takeOverLeases"]);
  apply();
  deepEqual(run(1900), []);
  deepEqual(run(1000), ["endLease"]);
});

test("questions above QUESTIONS_WAITING_MAX are dropped, and a failed read round makes room", () => {
  const { renew, answers } = inOffice();
  const full = renew(QUESTIONS_WAITING_MAX);
  equal(renew(), undefined);
  full?.fail();
  renew()?.answer();
  deepEqual(answers, [2]);
});
