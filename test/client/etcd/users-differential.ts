/**
 * The same random requests to Synod and to etcd, by several users whose rights keep changing: every answer, code and text must be the
 * same, but for `EXCEPTIONS`. Throws at the first difference.
 */
import { create, type JsonObject } from "@bufbuild/protobuf";
import { Auth, Watch } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { nextChance, type Prng, seedPrng } from "../../../src/base/prng.ts";
import { ApiClient } from "../../support/api-client.ts";
import {
  areRecent,
  comparable,
  compare,
  type DifferentialOptions,
  nameOtherFaults,
  type Tally,
  withoutLeasesOfKeys,
} from "./differential.ts";
import { call, pick, RandomRequests, type Request } from "./random-requests.ts";
import { RandomUsers, USERS } from "./random-users.ts";
import { EXCEPTIONS, hasEmptyRange } from "./users-exceptions.ts";

/** Callers besides `USERS`: one never logs in, the other has a token that no server gave out. */
const STRANGERS = ["nobody", "forger"];
/** Answers that describe the server. Only whether they are given is compared. */
const ABOUT_THE_SERVER = /^(Status|MemberList|Hash|HashKV|Defragment)$/;

/** Runs on two new stores. Users are off at first, and then mostly on. */
export async function compareUsers({ endpoints, seed, operations }: DifferentialOptions): Promise<Tally> {
  const contest = new Contest(endpoints, seedPrng(seed));
  try {
    await contest.begin();
    for (let i = 0; i < operations; i++) {
      await contest.step().catch((error: unknown) => {
        throw new Error(`seed ${seed}, request ${i}: ${(error as Error).message}`, { cause: error });
      });
    }
    return contest.tally;
  } finally {
    contest.close();
  }
}

class Contest {
  readonly tally: Tally = new Map();
  private readonly prng: Prng;
  private readonly data: RandomRequests;
  private readonly users: RandomUsers;
  private readonly clients: readonly ApiClient[];
  /** Each caller's token at Synod and at etcd. It is kept until the next login, also after it has ended. */
  private readonly tokens = new Map<string, readonly string[]>([["forger", ["forged.1", "forged.1"]]]);
  private revision = 1;
  private compacted = 0;
  /** Whether etcd is 3.7 or newer. */
  private isRecent = false;

  constructor(endpoints: readonly string[], prng: Prng) {
    this.prng = prng;
    this.data = new RandomRequests(prng);
    this.users = new RandomUsers(prng, this.data);
    this.clients = endpoints.map((endpoint) => new ApiClient(endpoint));
  }

  async begin(): Promise<void> {
    this.isRecent = await areRecent(this.clients);
  }

  async step(): Promise<void> {
    const chance = (probability: number): boolean => nextChance(this.prng, probability);
    const revisions = { revision: this.revision, compacted: this.compacted };
    const anybody = pick(this.prng, chance(0.1) ? STRANGERS : USERS);
    const askData = (asked: Request): Promise<void> => this.ask(hasEmptyRange(asked.request) ? "root" : anybody, asked);
    if (chance(0.08)) {
      await this.ask("nobody", this.users.login());
    } else if (chance(0.3)) {
      await this.ask(chance(0.8) ? "root" : anybody, this.users.administration());
    } else if (chance(0.1)) {
      await this.ask(anybody, this.users.other());
    } else if (chance(0.07)) {
      const { key, rangeEnd } = this.data.watch(revisions);
      await askData({ method: Watch.method.watch, request: { key, rangeEnd } } as unknown as Request);
    } else {
      await askData(this.data.next(revisions));
    }
  }

  close(): void {
    for (const client of this.clients) {
      client.close();
    }
  }

  private async ask(caller: string, asked: Request): Promise<void> {
    const { method, request } = asked;
    const [ours, theirs] = await Promise.all([this.askAt(0, caller, asked), this.askAt(1, caller, asked)]);
    const exception = EXCEPTIONS.find(
      ({ call, synod, etcd, only }) =>
        call.test(method.name) && synod.test(textOf(ours)) && etcd.test(textOf(theirs)) && (only?.(request) ?? true),
    );
    if (exception !== undefined) {
      return this.count(`exception: ${exception.why}`, ours);
    }
    if (this.isRecent && nameOtherFaults(method.name, [ours, theirs])) {
      return this.count(method.name, ours);
    }
    const shown = [ours, theirs]
      .map((answer) => (this.isRecent ? (withoutLeasesOfKeys(request, answer) as JsonObject) : answer))
      .map((answer) => ("code" in answer ? answer : ABOUT_THE_SERVER.test(method.name) ? {} : comparable({ ...answer, token: "" })));
    compare(`${caller}: ${method.name}`, method.name === "Watch" ? request : create(method.input, request), shown);
    this.count(method.name, ours);
    if (!("code" in ours)) {
      this.learn(asked, [ours, theirs]);
    } else if (caller === "root" && /invalid auth token|user name is empty/.test(textOf(ours))) {
      await this.ask("nobody", call(Auth.method.authenticate, this.users.loginOf("root")));
    }
  }

  private learn(asked: Request, answers: readonly JsonObject[]): void {
    const { method, request } = asked;
    this.users.learn(asked);
    this.revision = Math.max(this.revision, Number((answers[0]?.["header"] as JsonObject | undefined)?.["revision"] ?? 0));
    if (method.name === "Compact") {
      this.compacted = Number(request["revision"]);
    }
    if (method.name === "Authenticate") {
      this.tokens.set(
        `${request["name"]}`,
        answers.map((answer) => `${answer["token"]}`),
      );
    }
  }

  private count(name: string, answer: JsonObject): void {
    const { asked = 0, refused = 0 } = this.tally.get(name) ?? {};
    this.tally.set(name, { asked: asked + 1, refused: refused + ("code" in answer ? 1 : 0) });
  }

  /** A refused watcher is returned like a refused call, with the code -1. */
  private async askAt(side: number, caller: string, { method, request }: Request): Promise<JsonObject> {
    const client = this.clients[side] as ApiClient;
    client.token = this.tokens.get(caller)?.[side] ?? "";
    if (method.name !== "Watch") {
      return (await client.ask(method, request)) as JsonObject;
    }
    const stream = client.watch();
    stream.send({ requestUnion: { case: "createRequest", value: request } });
    const { canceled, cancelReason, watchId } = await stream.until("a watcher to be created", ({ created }) => created);
    stream.close();
    return { id: `${watchId}`, ...(canceled && { code: -1, message: cancelReason }) };
  }
}

function textOf(answer: JsonObject): string {
  return "code" in answer ? `${answer["message"]}` : "ok";
}
