/** The log lines about a membership change, and which server writes them. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { type Configuration, genesisConfiguration } from "../../../paxos/terms/configuration.ts";
import { address, diskId, replicaId } from "../../../paxos/terms/ids.ts";
import { changesBetween, MemberNews } from "./member-news.ts";

const member = (n: number) => ({ address: address(`h${n}:1`), diskId: diskId(`${n}`.padStart(32, "0")) });
const THREE = genesisConfiguration([1, 2, 3].map(member));
const ids = (...numbers: readonly number[]) => numbers.map(replicaId);
const TWO_VOTE: Configuration = { ...THREE, voters: ids(1, 2) };

test("each member that a change concerns gets a sentence", () => {
  deepEqual(changesBetween(THREE, TWO_VOTE), ["Server 3 lost its vote until it is back and keeps up."]);
  deepEqual(changesBetween(TWO_VOTE, THREE), ["Server 3 votes now."]);
  deepEqual(changesBetween(THREE, { ...TWO_VOTE, roster: THREE.roster.slice(0, 2) }), ["Server 3 was removed."]);
  const roster = [...THREE.roster, { ...member(4), replica: replicaId(4), electable: true }];
  deepEqual(changesBetween(THREE, { ...THREE, roster }), ["Server 4 joined at h4:1."]);
});

test("the coordinator tells a change once, when it has its next ballot", () => {
  const told: string[] = [];
  const replica = { membership: { noted: THREE }, coordinator: {}, candidate: null as object | null };
  const log = { log: (_level: string, _code: string, text: string) => told.push(text) };
  const news = new MemberNews({ log, replica: replica as never });
  news.tick();
  replica.membership.noted = TWO_VOTE;
  replica.candidate = {};
  news.tick();
  deepEqual(told, []);
  replica.candidate = null;
  news.tick();
  news.tick();
  deepEqual(told, ["Server 3 lost its vote until it is back and keeps up."]);
});
