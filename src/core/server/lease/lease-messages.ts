/** The payloads of LeaseAsk and LeaseAnswer: questions about leases, those of one turn as one message, and what the coordinator says. */
import { ByteReader, ByteWriter, MalformedBytes } from "../../../base/bytes.ts";
import { type LeaseId, leaseId } from "../../kv/model.ts";

/** The most questions in one message. */
export const QUESTIONS_MAX = 10_000;

export type LeaseQuestion = {
  /** Given once in the life of the asking server, so that an answer is never another question's. */
  readonly number: number;
  readonly lease: LeaseId;
  /** Whether the lease is to have its full time again; else how much is left is all that is asked. */
  readonly renews: boolean;
};

/** `seconds`: what the lease has left, its full time after a renewal; null where there is no such lease. */
export type LeaseAnswer = { readonly number: number; readonly seconds: number | null };

export function writeQuestions(questions: readonly LeaseQuestion[]): Uint8Array {
  const writer = new ByteWriter();
  for (const { number, lease, renews } of questions) {
    writer.varint(number).boolean(renews).big64(lease);
  }
  return writer.finish();
}

/** Throws MalformedBytes. */
export function readQuestions(payload: Uint8Array): readonly LeaseQuestion[] {
  return readAll(payload, (reader) => {
    const number = reader.varint();
    const renews = reader.boolean();
    return { number, renews, lease: leaseId(reader.big64()) };
  });
}

export function writeAnswers(answers: readonly LeaseAnswer[]): Uint8Array {
  const writer = new ByteWriter();
  for (const { number, seconds } of answers) {
    writer.varint(number).varint(seconds === null ? 0 : seconds + 1);
  }
  return writer.finish();
}

/** Throws MalformedBytes. */
export function readAnswers(payload: Uint8Array): readonly LeaseAnswer[] {
  return readAll(payload, (reader) => {
    const number = reader.varint();
    const seconds = reader.varint();
    return { number, seconds: seconds === 0 ? null : seconds - 1 };
  });
}

function readAll<T>(payload: Uint8Array, readOne: (reader: ByteReader) => T): readonly T[] {
  const reader = new ByteReader(payload);
  const all: T[] = [];
  while (reader.remaining > 0) {
    if (all.length === QUESTIONS_MAX) {
      throw new MalformedBytes(`more than ${QUESTIONS_MAX} questions or answers about leases`);
    }
    all.push(readOne(reader));
  }
  return all;
}
