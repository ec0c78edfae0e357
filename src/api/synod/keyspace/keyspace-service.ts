/**
 * The service Keyspace: a tree of all keys, a search over them, and the versions of one. Its calls only read, in slices between other requests.
 * They are linearizable while a quorum answers; without one they still show what this server has, and say so.
 */

import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import type { Ranges } from "../../../core/kv/auth/ranges.ts";
import type { Keys } from "../../../core/kv/auth/rights.ts";
import type { ReadWaiter } from "../../../core/server/requests/reads.ts";
import type { Server } from "../../../core/server/server.ts";
import type { StoreError } from "../../../core/server/terms/store-error.ts";
import { Keyspace } from "../../gen/keyspace_pb.ts";
import { numberOf } from "../../rpc/messages.ts";
import { checkName } from "../../rpc/request-bounds.ts";
import { cold, type Rpc } from "../../rpc/rpc.ts";
import { Refusal } from "../../rpc/terms/etcd-errors.ts";
import { ofStoreError } from "../../rpc/terms/synod-errors.ts";
import { turnsOf } from "../../rpc/turns.ts";
import type { KeyPage } from "./key-pages.ts";
import { PrefixPage } from "./prefix-page.ts";
import type { RevisionTimes } from "./revision-times.ts";
import { SearchPage } from "./search-page.ts";
import { UsagePage } from "./usage-page.ts";
import { readVersions } from "./versions.ts";

/** How long a quorum may take to confirm that this server's state is current. */
const CONFIRM_MICROS_MAX = 1_000_000;

export type KeyspaceOptions = {
  readonly server: Pick<Server, "read" | "readStale" | "store" | "nowMicros" | "clock">;
  readonly times: Pick<RevisionTimes, "spanOf">;
};

/** A call whose turn to read has come. */
type Reader<Response> = {
  /** No quorum has confirmed that the state is the newest. */
  readonly mayBeOld: boolean;
  readonly readable: Ranges;
  isOpen(): boolean;
  /** Call it once. The call is refused instead, unless its caller may still read all of `shown`: by default `readable`. */
  reply(response: Response, shown?: readonly Keys[]): void;
};

export function keyspaceService({ server, times }: KeyspaceOptions): readonly Rpc[] {
  const make = reading(server);
  /** Makes a page in slices, and hands it over unless its client is gone. */
  const gather = <Page extends KeyPage>(page: Page, { isOpen }: Pick<Reader<never>, "isOpen">, done: (page: Page) => void): void =>
    turnsOf(server).start(() => {
      if (!isOpen()) {
        return true;
      }
      const isDone = page.step();
      if (isDone) {
        done(page);
      }
      return isDone;
    });
  return [
    make(Keyspace.method.listPrefix, ({ prefix, from, limit, deleted }, reader) => {
      const { store } = server;
      const { mayBeOld, readable } = reader;
      const revision = BigInt(store.revision);
      const page = new PrefixPage(prefix, { store, readable, from, limit, withDeleted: deleted });
      gather(page, reader, ({ entries, next, searched }) =>
        reader.reply({ revision, entries, next, searched: BigInt(searched), mayBeOld }),
      );
    }),
    make(Keyspace.method.usage, ({ prefix, from, depth }, reader) => {
      const { mayBeOld, readable } = reader;
      const page = new UsagePage(prefix, depth, { store: server.store, readable, from, limit: 0, withDeleted: false });
      gather(page, reader, ({ entries, next }) => reader.reply({ entries, next, mayBeOld }));
    }),
    make(
      Keyspace.method.findKeys,
      ({ text, from, limit, deleted }, reader) => {
        const { store } = server;
        const { mayBeOld, readable } = reader;
        const revision = BigInt(store.revision);
        const page = new SearchPage(text, { store, readable, from, limit, withDeleted: deleted });
        gather(page, reader, ({ entries, next, searched }) =>
          reader.reply({ revision, entries, next, searched: BigInt(searched), mayBeOld }),
        );
      },
      ({ text }) => checkName("text", text.length),
    ),
    make(Keyspace.method.history, ({ key, before, limit }, reader) => {
      const { store } = server;
      const versions = readVersions(store, times, { key, before: numberOf(before), limit });
      const { revision, compactedRevision } = store;
      const { mayBeOld } = reader;
      reader.reply({ ...versions, revision: BigInt(revision), compactedRevision: BigInt(compactedRevision), mayBeOld }, [{ key }]);
    }),
  ];
}

/** Declares a call that waits for its turn to read. `check` may throw a Refusal before that. */
export function reading(server: KeyspaceOptions["server"]) {
  return <In extends DescMessage, Out extends DescMessage>(
    method: DescMethodUnary<In, Out>,
    serve: (request: MessageShape<In>, reader: Reader<MessageInitShape<Out>>) => void,
    check?: (request: MessageShape<In>) => void,
  ): Rpc =>
    cold(
      method,
      { access: "reader", needs: "data" },
      (request, { responder, stream, who }) =>
        new Promise<MessageInitShape<Out>>((resolve, reject) => {
          check?.(request);
          const isOpen = (): boolean => responder.isOpen(stream);
          const answer = (mayBeOld: boolean) => (): void => {
            const { readable } = who;
            const reply = (response: MessageInitShape<Out>, shown: readonly Keys[] = readable): void => {
              const refused = shown.reduce((first, keys) => first ?? who.checkRead(keys), who.check());
              refused === undefined ? resolve(response) : reject(new Refusal(refused));
            };
            serve(request, { mayBeOld, readable, isOpen, reply });
          };
          const fail = (error: StoreError): void => reject(new Refusal(ofStoreError(error)));
          const deadline = server.nowMicros() + CONFIRM_MICROS_MAX;
          const stale: ReadWaiter = { deadline, answer: answer(true), fail };
          server.read({ deadline, answer: answer(false), isGone: () => !isOpen(), fail: () => server.readStale(stale) });
        }),
    );
}
