/**
 * Starts embedded servers in steps. Each opens its disk, which may settle its address; each gets the ports that it still lacks; then all
 * start with the list of these addresses. A start that fails must never leave a port, a lock or a timer behind.
 */
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { newestConfiguration } from "../../core/server/start/directory-checks.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import { SILENT_LOGGER } from "../../core/server/terms/logger.ts";
import { MemoryFileSystem } from "../adapters/memory-file-system.ts";
import { NodeFileSystem } from "../adapters/node-file-system.ts";
import { NodeRandom } from "../adapters/node-random.ts";
import { assemble, type RunningServer } from "../assemble.ts";
import { type Disk, openDisk } from "../directory/disk.ts";
import { createLogger } from "../logger.ts";
import { Credentials } from "../tls/credentials.ts";
import { provideSelfSigned } from "../tls/self-signed.ts";
import { addressesOf, configOf } from "./options.ts";
import { checkTimersRun, watchTimers } from "./real-timers.ts";
import type { EmbeddedServer, ServerOptions } from "./types.ts";

const HOST = "127.0.0.1";

/** Two free ports, which are held so that the system gives them to nobody else until the server listens. */
type Ports = { readonly myAddr: string; readonly myPaxos: string; readonly releasePorts: () => void };

type Opened = { readonly options: ServerOptions; readonly disk: Disk };

/** A server before its start. */
type Prepared = Opened & Ports;

/** The steps that undo a start so far, by the thing that each of them frees. */
type Undo = Map<object, () => unknown>;

/** Starts one server for each element of `all`. Those without `replica` and `join` form a cluster, and get time to elect its coordinator. */
export async function launch(all: readonly ServerOptions[]): Promise<readonly EmbeddedServer[]> {
  await checkTimersRun();
  const undo: Undo = new Map();
  try {
    const named = all.flatMap(addressesOf);
    const opened = await allOf(all.map((options) => open(options, named, undo)));
    const members = opened.flatMap(({ disk }) => newestConfiguration(disk.storage.durable)?.roster ?? []);
    const needed = [...named, ...members.map(({ address }) => address), ...opened.flatMap(({ disk }) => disk.owner ?? [])];
    const prepared = await allOf(opened.map((one) => prepare(one, needed, undo)));
    const replica = prepared.map(({ myPaxos }) => myPaxos);
    return await allOf(prepared.map((one) => start(one, replica, undo)));
  } catch (error) {
    await Promise.allSettled([...undo.values()].map((step) => step()));
    throw error;
  }
}

/** Stops every server, then rejects if one of them had failed. */
export async function stopAll(servers: readonly EmbeddedServer[]): Promise<void> {
  await allOf(servers.map((server) => server.stop()));
}

async function open(options: ServerOptions, needed: readonly string[], undo: Undo): Promise<Opened> {
  const { myAddr, myPaxos, releasePorts } = await reservePorts(needed, undo);
  releasePorts(); // they only complete the settings
  const draft = configOf(options, { myAddr, myPaxos, replica: [options.myPaxos ?? myPaxos] });
  const disk = await openDisk(draft, options.inMemory === true ? new MemoryFileSystem() : new NodeFileSystem());
  undo.set(disk, () => disk.storage.close());
  return { options, disk };
}

async function prepare({ options, disk }: Opened, needed: readonly string[], undo: Undo): Promise<Prepared> {
  const ports = await reservePorts(needed, undo);
  return { options, disk, ...ports, myPaxos: options.myPaxos ?? disk.owner ?? ports.myPaxos };
}

async function reservePorts(needed: readonly string[], undo: Undo): Promise<Ports> {
  const client = await reservePort(needed, undo);
  const paxos = await reservePort(needed, undo);
  const releasePorts = (): void => {
    client.release();
    paxos.release();
  };
  return { myAddr: client.address, myPaxos: paxos.address, releasePorts };
}

/** Skips the ports of the addresses in `needed`, which the system offers as long as nobody listens there. */
async function reservePort(needed: readonly string[], undo: Undo): Promise<{ readonly address: string; readonly release: () => void }> {
  const skipped: (() => void)[] = []; // held, so that each is offered once
  for (;;) {
    const holder = createServer((socket) => socket.destroy());
    const release = (): void => void holder.close();
    undo.set(holder, release);
    await once(holder.listen({ host: HOST, port: 0, exclusive: true }), "listening");
    const { port } = holder.address() as AddressInfo;
    if (!needed.some((address) => address.includes(`:${port}`))) {
      for (const releaseSkipped of skipped) {
        releaseSkipped();
      }
      return { address: `${HOST}:${port}`, release };
    }
    skipped.push(release);
  }
}

async function start(prepared: Prepared, replica: readonly string[], undo: Undo): Promise<EmbeddedServer> {
  const { options, myAddr, myPaxos, disk, releasePorts } = prepared;
  const config = configOf(options, { myAddr, myPaxos, replica });
  const isQuiet = (options.onLog ?? options.logLevel ?? options.logFormat) === undefined;
  const log = isQuiet ? SILENT_LOGGER : createLogger(config, options.onLog);
  await provideSelfSigned(config, log);
  const credentials = new Credentials({ config, random: new NodeRandom(), log });
  undo.delete(disk); // the assembly closes it from here on
  const running = await assemble({ config, log, disk, credentials, isLocal: true, beforeListen: releasePorts });
  watchTimers(running.closed);
  const server = handleOf(running, config);
  undo.set(server, server.stop);
  if (options.replica === undefined && options.join === undefined) {
    if (replica.length === 1) {
      running.elect(); // saves the wait for the first tick, which would double the time of a start
    }
    await running.awaitCoordinator();
  }
  return server;
}

function handleOf(running: RunningServer, { clientAddress, paxosAddress }: ServerConfig): EmbeddedServer {
  let beginStop: (() => void) | null = running.stop;
  const closed = running.closed.then(({ failure }) => {
    beginStop = null; // a caller that keeps the handle must not keep the whole store in memory
    if (failure !== null) {
      throw failure;
    }
  });
  closed.catch(() => {}); // an unhandled rejection would end the caller's process; `stop` reports the failure too
  const stop = (): Promise<void> => {
    beginStop?.();
    return closed;
  };
  return { endpoint: clientAddress, peerAddress: paxosAddress, closed, stop, [Symbol.asyncDispose]: stop };
}

/** Like `Promise.all`, but rejects only when nothing is running any more. */
async function allOf<T>(promises: readonly Promise<T>[]): Promise<readonly T[]> {
  await Promise.allSettled(promises);
  return Promise.all(promises);
}
