/** What a row of the wide benchmark is, and what it may use. */
import type { Servers } from "../../test/support/stores.ts";
import type { System } from "../common/systems.ts";
import type { Api } from "./api.ts";
import type { Input } from "./input.ts";

/** The interface that a row calls. It begins the row's name. */
export type Via = "grpc" | "json" | "library" | "command";

/** One store, as a row sees it. */
export type Place = {
  readonly system: System;
  readonly servers: Servers;
  /** The leader's `host:port`. */
  readonly address: string;
  /** A client of the leader, by the row's interface if that is JSON, and else by gRPC. */
  readonly api: Api;
  /** A client of the leader by gRPC, for what is not measured. */
  readonly grpc: Api;
  /** Both stores get the same. */
  readonly input: Input;
  /** A prefix that no other row writes to. */
  readonly prefix: string;
  /** Variables for the processes that the row starts. */
  readonly env: Readonly<Record<string, string>>;
  /** Another client like `api`, which is closed after the row. */
  connect(address?: string): Api;
  /** Runs a last check or a clean-up after the row, the last one first. */
  atEnd(action: () => unknown): void;
  /** Adds the CPU time of another process to the operation that runs. */
  charge(micros: number): void;
};

/** Does one operation, and rejects if its answer is wrong. `turn` counts the operations, and `lane` is below the row's `width`. */
export type Operation = (turn: number, lane: number) => Promise<unknown>;

/** An operation that uses up what `before` makes. It runs once in a round, and `before` is not measured. */
export type Prepared = { readonly before: () => Promise<unknown>; readonly run: Operation };

export type Work = Operation | Prepared;

export type Row<Data> = {
  /** `area/name`. */
  readonly name: string;
  /** Default: gRPC. */
  readonly via?: readonly Via[];
  /** Operations in flight. Default 1. */
  readonly width?: number;
  /** Makes the turns so many times as long, where much of the work comes only now and then, as a snapshot does. */
  readonly length?: number;
  /** It has no input that could grow, and runs at the usual size only. */
  readonly isFixed?: boolean;
  /** It waits for seconds, so it has one round and no warm-up. */
  readonly isOnce?: boolean;
  /** It would disturb other rows, so it gets servers of its own. */
  readonly isApart?: boolean;
  readonly work: (place: Place, data: Data) => Work | Promise<Work>;
};

/** Servers with data, which rows share. */
export type Scene<Data> = {
  /** Default 1. */
  readonly servers?: number;
  /** Changes how the servers start. */
  readonly setUp?: (system: System) => System;
  readonly fill: (place: Place) => Promise<Data>;
};

/** A row by one interface, with its scene. `name` is `via/area/name`. */
export type Case = Omit<Row<unknown>, "via"> & { readonly via: Via; readonly scene: Scene<unknown> };

export const BOTH: readonly Via[] = ["grpc", "json"];
/** The width of rows with small calls. */
export const MANY = 16;

export function casesOf<Data>(scene: Scene<Data>, rows: readonly Row<Data>[]): readonly Case[] {
  return rows.flatMap(({ via: interfaces = ["grpc"], name, work, ...rest }) =>
    interfaces.map((via) => ({
      ...rest,
      via,
      name: `${via}/${name}`,
      scene: rest.isApart ? { ...scene } : scene,
      work: (place: Place, data: unknown) => work(place, data as Data),
    })),
  );
}

/** One operation that does each of `operations` in turn. */
export function inTurn(operations: readonly Operation[]): Operation {
  return (turn, lane) => (operations[turn % operations.length] as Operation)(turn, lane);
}

export function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}
