/**
 * Every long-lived loop of the client (loops.ts) in every passing state (states.ts), on real servers. All loops go through a state
 * together, each with a client of its own, and each twice: started before the state, and during it. The state ends once all have met it.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ONLY_IN_FULL } from "../../../../src/base/testing/run-settings.ts";
import { type Client, type ClientEvent, connect, type RequestOptions, type StoreError } from "../../../../src/client/index.ts";
import { buildOf, LAST_RELEASE } from "../../../support/release.ts";
import { KINDS, lacks, type Servers, withServers } from "../../../support/stores.ts";
import { PATIENCE_MS, pause, until, within } from "../../../support/wait.ts";
import { patient } from "../faults/cast.ts";
import { LOOPS, type Loop, type Run } from "./loops.ts";
import { RENEWED_CERTIFICATE, SLOW, STATES, type State } from "./states.ts";

/** The state lasts this much longer once all loops have met it, so that each tries again. */
const LINGER_MS = 700;

/** Lets a cell wait until the state has begun, and until it is over. The state waits for all cells in turn. */
class Cues {
  readonly isReady = Promise.withResolvers<void>();
  readonly hasMet = Promise.withResolvers<void>();
  private readonly begun: Promise<void>;
  private readonly over: Promise<void>;

  constructor(begun: Promise<void>, over: Promise<void>) {
    this.begun = begun;
    this.over = over;
  }

  untilBegun(): Promise<void> {
    this.isReady.resolve();
    return this.begun;
  }

  untilOver(): Promise<void> {
    this.isReady.resolve();
    this.hasMet.resolve();
    return this.over;
  }
}

/** What one cell has to play with. */
type Scene = {
  readonly state: State;
  readonly cues: Cues;
  readonly db: Client;
  /** Resolves when a request has failed, or a connection has broken. */
  readonly troubled: Promise<void>;
  /** Resolves when a loop has told `observe` that it waits. In a state without a warning, it is `troubled`. */
  readonly waiting: Promise<void>;
  readonly start: (loop: Loop, options: RequestOptions) => Run;
};
type Row = { readonly title: string; readonly skip?: string | false | undefined; play(scene: Scene): Promise<void> };

/** `step`, unless the loop fails first. */
function unlessFailed({ result }: Run, what: string, step: Promise<unknown>): Promise<unknown> {
  return within(what, Promise.race([step, result.then(() => step)]));
}

function startOf(run: Run): Promise<unknown> {
  return unlessFailed(run, "the start", run.started?.() ?? run.result);
}

function hasCodeOf({ codes = ["refused"] }: State): (error: StoreError) => boolean {
  return (error) => codes.includes(error.code);
}

async function playEarly(loop: Loop, { state, cues, troubled, waiting, start }: Scene): Promise<void> {
  const run = start(loop, { timeoutMs: PATIENCE_MS });
  await startOf(run);
  await cues.untilBegun();
  // A write on a connection that is just breaking would be in doubt, and be repeated for the whole of its long timeout.
  await (state.stopsReads === true && unlessFailed(run, "the client to notice", troubled));
  const stirred = Promise.resolve(run.stir?.());
  await unlessFailed(run, "the loop to wait", state.stopsReads === true ? waiting : Promise.race([waiting, stirred]));
  await cues.untilOver();
  try {
    await unlessFailed(run, "the loop to go on", stirred.then(run.goesOn));
  } catch (error) {
    if (loop.title !== "watch" || state.restores === undefined) {
      throw error;
    }
    await assert.rejects(within("the watch to throw", run.result), { code: "compacted" }); // it cannot yield every change, and has to say so
  }
}

async function playLate(loop: Loop, { state, cues, troubled, waiting, start }: Scene): Promise<void> {
  await cues.untilBegun();
  const run = start(loop, {});
  if (loop.startsByCall === true && state.delaysCalls !== true) {
    // Some states allow all that it needs.
    await startOf(run).catch((error) => assert.ok(hasCodeOf(state)(error), error));
  } else if (state.turnsAway === "all" || (state.turnsAway !== undefined && loop.queues === true)) {
    await assert.rejects(within("the failure", run.result), hasCodeOf(state));
  } else {
    const started = startOf(run);
    await Promise.race([started, loop.startsByCall === true ? troubled : waiting]);
    await cues.untilOver();
    await unlessFailed(run, "the loop to go on", started.then(run.goesOn));
  }
}

async function playCall({ state, cues, db }: Scene): Promise<void> {
  await cues.untilBegun();
  await assert.rejects(db.put("single", ""), hasCodeOf(state));
  await cues.untilOver();
  if (state.isAtStart !== true) {
    await db.put("single", "", { timeoutMs: PATIENCE_MS });
  }
}

function rowsOf(state: State): readonly Row[] {
  const early = state.isAtStart === true ? [] : LOOPS;
  const late = LOOPS.filter(({ isEarlyOnly }) => isEarlyOnly !== true);
  return [
    ...early.map((loop) => ({ ...loop, play: (scene: Scene) => playEarly(loop, scene) })),
    ...late.map((loop) => ({ title: `${loop.title}, started meanwhile`, play: (scene: Scene) => playLate(loop, scene) })),
    ...(state.codes === undefined ? [] : [{ title: "a single write fails", play: playCall }]),
  ];
}

/** Each warning names the state, and no loop has warned twice. On a busy machine any first connection may be slow. */
function checkWarnings({ warning, restores }: State, events: readonly ClientEvent[]): void {
  const allowed = [warning, SLOW, restores === "nothing of the loops" ? /has lost its claim/ : undefined];
  const subjects = new Set<string>();
  for (const { error } of events.filter((event) => event.kind === "background-error")) {
    const subject = error.message.replace(/ waits: .*/s, "");
    assert.ok(allowed.some((text) => text?.test(error.message)) && !subjects.has(subject), error);
    subjects.add(subject);
  }
}

async function playState(t: TestContext, state: State, servers: Servers): Promise<void> {
  await using cleanUp = new AsyncDisposableStack();
  const relay = await servers.relay();
  // Only a restore moves the store, and the other states leave this client alone.
  await using other = patient(state.restores === undefined ? servers.endpoints : relay.endpoint, { ...state.access, observe: () => {} });
  const rows = rowsOf(state);
  const namespaces = rows.map((_, index) => `${index}/`);
  const play = await state.prepare({ servers, relay, other, namespaces, cleanUp });
  const [begun, over] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];

  const playCell = async (row: Row, namespace: string, cues: Cues): Promise<void> => {
    const events: ClientEvent[] = [];
    const [troubled, warned] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const observe = (event: ClientEvent): void => {
      events.push(event);
      if (event.kind === "background-error") {
        warned.resolve();
      } else if (event.kind === "disconnected" || (event.kind === "request" && (event.error?.code ?? "cancelled") !== "cancelled")) {
        troubled.resolve();
      }
    };
    const timeouts = { timeoutMs: PATIENCE_MS, dialTimeoutMs: PATIENCE_MS, silenceMs: 2000 };
    await using db = connect(play.endpoint ?? relay.endpoint, { ...timeouts, ...state.access, ...play.client, observe });
    const forgets = state.restores === "nothing of the loops";
    const cell = {
      db: db.namespace(namespace),
      other: other.namespace(namespace),
      events,
      isRestored: state.restores !== undefined,
      forgets,
    };
    const start: Scene["start"] = (loop, options) => loop.start({ ...cell, options });
    const waiting = state.warning === undefined ? troubled.promise : warned.promise;
    await row.play({ state, cues, db, troubled: troubled.promise, waiting, start });
    checkWarnings(state, events);
  };

  const cells = rows.map((row, index) => {
    const cues = new Cues(begun.promise, over.promise);
    const title = `${state.title} on ${servers.kind}: ${row.title}`;
    const done = t.test(title, { skip: row.skip ?? false }, () => playCell(row, namespaces[index] ?? "", cues));
    return { cues, done: done.finally(() => void cues.untilOver()) };
  });
  try {
    await Promise.all(cells.map(({ cues }) => cues.isReady.promise));
    await play.begin?.();
    begun.resolve();
    await Promise.all(cells.map(({ cues }) => cues.hasMet.promise));
    await pause(LINGER_MS);
    await play.end?.();
    await until("the other client to be back", () => other.revision());
  } finally {
    begun.resolve();
    over.resolve();
    await Promise.all(cells.map(({ done }) => done));
  }
}

const TOGETHER = { concurrency: true };

test("long-lived loops outlast passing states", { concurrency: 4 }, async (table) => {
  const columns = KINDS.flatMap((kind) =>
    STATES.filter(({ only = kind }) => only === kind).map((state) => {
      const skip = ((kind === "etcd" || state.isQuick !== true) && ONLY_IN_FULL) || lacks(kind);
      return table.test(`${state.title} on ${kind}`, { ...TOGETHER, skip }, (t) =>
        withServers(kind, state.servers ?? {}, (servers) => playState(t, state, servers)),
      );
    }),
  );
  const ofLastRelease = table.test("a refused certificate on the last release", { ...TOGETHER, skip: ONLY_IN_FULL }, async (t) => {
    const { program, lack } = await buildOf(LAST_RELEASE);
    if (program === undefined) {
      return t.skip(lack);
    }
    const state = { ...RENEWED_CERTIFICATE, title: "a certificate that the last release refuses" };
    await withServers("Synod", { ...state.servers, program: [process.execPath, program, "server"] }, (servers) =>
      playState(t, state, servers),
    );
  });
  await Promise.all([...columns, ofLastRelease]);
});
