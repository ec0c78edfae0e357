/** The happenings of several servers become one list. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { HappeningSchema } from "../../../src/api/gen/recording_pb.js";
import { namedBy, newestOf } from "./happenings.js";

const at = (atMs: number, text: string) => create(HappeningSchema, { atMs: BigInt(atMs), text });

test("an event that several servers report is listed once, and again an hour later", () => {
  const gone = "Server 3 lost its vote.";
  const lists = [
    [at(1000, gone), at(9_000_000, gone)],
    [at(1400, gone), at(2000, "Server 1 took over from server 3.")],
  ];
  deepEqual(
    newestOf(lists, 8).map(({ atMs, text }) => [atMs, text]),
    [
      [9_000_000, gone],
      [2000, "Server 1 took over from server 3."],
      [1400, gone],
    ],
  );
  deepEqual(newestOf(lists, 1).length, 1);
});

test("a server without an id goes by its address", () => {
  const { text } = namedBy("a:1", at(0, "This server reports: Nobody knows this server."));
  deepEqual(text, "The server at a:1 reports: Nobody knows the server at a:1.");
});

test("what servers report as their own view names them, in one line", () => {
  const lists = [
    [at(1000, "Server 2 reports: Too few answer.")],
    [at(1200, "Server 1 reports: Too few answer."), at(9000, "Server 1 reports: Enough.")],
  ];
  deepEqual(
    newestOf(lists, 8).map(({ text }) => text),
    ["Server 1 reports: Enough.", "Servers 1, 2 report: Too few answer."],
  );
});
