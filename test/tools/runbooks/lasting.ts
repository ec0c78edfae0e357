/** The commands that stay connected until they are stopped: how to start each, and how to see that it still works. */
import { join } from "node:path";
import { freePorts } from "../../support/processes.ts";
import type { Running } from "../../support/running.ts";
import { type Site, TTL_SECONDS } from "./site.ts";

/** What one process of a command is given. */
export type Place = {
  readonly site: Site;
  /** Unique among the processes, and fit for keys and file names. */
  readonly id: string;
  /** The flags with which a mirror connects to its destination. */
  readonly destinationFlags: readonly string[];
  /** Starts the command with these words after its name. */
  readonly start: (...words: readonly string[]) => Running;
};

/** A write that came after the runbook: `app/TOKEN` has the value TOKEN. */
export type News = { readonly token: string; readonly revision: number };

export type Started = {
  readonly running: Running;
  /** Whether it shows work that is as fresh as the news. It is asked again and again. */
  readonly works: (news: News) => boolean | Promise<boolean>;
};

export type Lasting = {
  /** As in the program's list. */
  readonly command: string;
  /** Tells several uses of one command apart. */
  readonly use?: string;
  readonly start: (place: Place) => Promise<Started>;
};

/** Longer than any test. */
const LONG_SECONDS = 3600;

export const LASTING: readonly Lasting[] = [
  { command: "watch", start: async ({ start }) => printing(start("app/", "--prefix", "--rev=1")) },
  { command: "lock", start: async ({ site, id, start }) => queueing(site, id, start(id, `--ttl=${TTL_SECONDS}`)) },
  { command: "lock", use: "waiting", start: waitForLock },
  { command: "elect", start: async ({ site, id, start }) => queueing(site, id, start(id, "me", `--ttl=${TTL_SECONDS}`)) },
  { command: "elect", use: "--listen", start: listen },
  { command: "lease keep-alive", start: keepLease },
  { command: "make-mirror", start: mirror },
  { command: "make-mirror", use: "--exact", start: mirrorExactly },
  { command: "archive run", start: archive },
  { command: "top", start: async ({ start }) => repeating(start("--interval=300ms"), /"missing":\[\]/) },
  { command: "client", start: async ({ start }) => prompting(start(), ({ token }) => `GET app/${token}`) },
  { command: "client", use: "WATCH", start: watchFromPipe },
  { command: "up", start: up },
];

function printing(running: Running): Started {
  return { running, works: ({ token }) => running.output.includes(token) };
}

/** It works if it prints `line` once more. */
function repeating(running: Running, line: RegExp): Started {
  const from = new Map<News, number>();
  return {
    running,
    works(news) {
      from.set(news, from.get(news) ?? running.output.length);
      return line.test(running.output.slice(from.get(news)));
    },
  };
}

/** Types the next line as soon as the last has been answered. */
function prompting(running: Running, lineOf: (news: News) => string): Started {
  let typedAt = -1;
  return {
    running,
    works(news) {
      const hasAnswered = running.output.includes(news.token);
      if (!hasAnswered && running.output.length > typedAt) {
        typedAt = running.output.length;
        running.child.stdin.write(`${lineOf(news)}\n`);
      }
      return hasAnswered;
    },
  };
}

/** It works if the time that its lease has left goes up. A waiter that has lost its lease queues with a new one. */
function queueing(site: Site, name: string, running: Running): Started {
  const last = new Map<News, number>();
  return {
    running,
    async works(news) {
      const keys = [...(await site.db.namespace(`${name}/`).getAll()).keys()];
      const seconds = await site.secondsLeft(BigInt(`0x${keys.find((key) => key !== "0") ?? "0"}`));
      const before = last.get(news) ?? seconds;
      last.set(news, seconds);
      return before > 0 && seconds > before;
    },
  };
}

async function waitForLock({ site, id, start }: Place): Promise<Started> {
  await site.putWithLease(`${id}/0`, "", await site.grant(LONG_SECONDS));
  return queueing(site, id, start(id, `--ttl=${TTL_SECONDS}`));
}

async function listen({ site, id, start }: Place): Promise<Started> {
  const lease = await site.grant(LONG_SECONDS);
  const { running, works } = printing(start(id, "--listen"));
  let proclaimed: News | undefined;
  return {
    running,
    async works(news) {
      if (proclaimed !== news) {
        await site.putWithLease(`${id}/0`, news.token, lease);
        proclaimed = news;
      }
      return works(news);
    },
  };
}

async function keepLease({ site, start }: Place): Promise<Started> {
  return repeating(start((await site.grant(TTL_SECONDS)).toString(16)), /keepalived/);
}

/** Into the same cluster, so that each runbook meets both of its sides. */
async function mirror({ site, id, destinationFlags, start }: Place): Promise<Started> {
  const running = start(site.firstEndpoints.join(), "--prefix=app/", `--dest-prefix=${id}/`, ...destinationFlags);
  return copying(running, (token) => site.db.get(`${id}/${token}`));
}

/** An empty store is a copy of the source at its first revision. */
async function mirrorExactly({ site, destinationFlags, start }: Place): Promise<Started> {
  const target = await site.addTarget();
  const copy = site.clientOf(target);
  return copying(start(target.endpoints.join(), "--exact", ...destinationFlags), (token) => copy.get(`app/${token}`));
}

function copying(running: Running, copyOf: (token: string) => Promise<string | undefined>): Started {
  return { running, works: async ({ token }) => (await copyOf(token)) === token };
}

async function archive({ site, id, start }: Place): Promise<Started> {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  return {
    running: start(join(site.folder, id), "--every=200ms", `--metrics=${address}`),
    async works({ revision }) {
      const page = await (await fetch(`http://${address}/metrics`)).text();
      return Number(/^synod_archive_revision (\d+)$/m.exec(page)?.[1]) >= revision;
    },
  };
}

async function watchFromPipe({ start }: Place): Promise<Started> {
  const running = start();
  running.child.stdin.end("WATCH app/\n");
  await running.prints(/Watching/);
  return printing(running);
}

/** It has a server of its own, which shares the secret's file. */
async function up({ start }: Place): Promise<Started> {
  const [port, paxosPort] = await freePorts(2);
  const running = start("1", `--port=${port}`, `--paxos-port=${paxosPort}`);
  await running.prints(/Running\./);
  return prompting(running, ({ token }) => `PUT news ${token}\nGET news`);
}
