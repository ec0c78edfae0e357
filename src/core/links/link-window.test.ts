import { ok } from "node:assert/strict";
import { test } from "node:test";
import { LinkWindow } from "./link-window.js";

const PERIOD = 100_000;

test("the window grows for a near peer whose CPU limit lets it read once in 100 ms, and now and then not at all", () => {
  let asked = 0;
  const window = new LinkWindow(() => asked++);
  const answer = (now: number): void => {
    for (; asked > 0; asked--) {
      window.onReceipt(now);
    }
  };
  window.prepare(0);
  answer(0);
  // Data always waits, so the sender fills the window after each receipt.
  const fill = (now: number): void => {
    while (window.room > 0) {
      window.prepare(now);
      window.sent += Math.max(0, Math.min(window.quarter, window.room));
    }
    window.flush(now);
  };
  fill(0);
  for (let period = 1; period <= 30; period++) {
    for (let due = period % 6 === 0 ? 0 : asked; due > 0; due--, asked--) {
      window.onReceipt(period * PERIOD);
      fill(period * PERIOD);
    }
  }
  ok(window.received > 6_000_000, `only ${window.received} bytes in 3 s`);
});
