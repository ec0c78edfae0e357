/** The intakes of three connections that share room for one large request, on a clock moved by hand. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { Intake, SHARED_WAIT_MS_MAX } from "../intake.ts";
import { SHARE_MS, SharedIntake } from "./shared-intake.ts";

const LARGE = 100_000;

function world() {
  const clock = { now: 0 };
  const entered: string[] = [];
  const shared = new SharedIntake(LARGE);
  const port = { now: () => clock.now, defer: (work: () => void) => work(), wakeAt: () => {} };
  const connection = (name: string) => {
    const intake = new Intake(() => Number.POSITIVE_INFINITY, port, shared);
    const letIn = (): void => void entered.push(name);
    const send = (stream: number): void => (intake.enters(stream, LARGE) ? letIn() : intake.wait(stream, LARGE, letIn));
    return { intake, send };
  };
  return { clock, entered, a: connection("a"), b: connection("b"), c: connection("c") };
}

test("large requests of several connections enter in turn, and smaller ones pass", () => {
  const { entered, a, b, c } = world();
  a.send(1);
  b.send(1);
  equal(c.intake.enters(1, 60_000), true);
  c.send(3);
  deepEqual(entered, ["a"]);
  a.intake.leave(1);
  deepEqual(entered, ["a", "b"]);
  b.intake.leave(1);
  deepEqual(entered, ["a", "b", "c"]);
});

test("a client that stalls gives up its share, and no queue of them holds a request for long", () => {
  const { clock, entered, a, b, c } = world();
  a.send(1);
  b.send(1);
  c.send(1);
  clock.now = SHARE_MS;
  b.intake.onTimer();
  c.intake.onTimer();
  deepEqual(entered, ["a", "b"]);
  clock.now = SHARED_WAIT_MS_MAX;
  a.send(3);
  c.intake.onTimer();
  deepEqual(entered, ["a", "b", "a", "c"]);
});
