/** One connection of HTTP/1.1, with one request at a time. Node's own client takes longer for a request than either server does. */
import { connect, type Socket } from "node:net";
import { splitAddress } from "../../src/base/address.ts";

export type HttpAnswer = { readonly status: number; readonly body: Buffer };

const LINE_END = "\r\n";

/** Reads one answer. It yields how many bytes it wants next, or the text that ends them, and gets those bytes. */
type Reading = Generator<number | string, HttpAnswer, Buffer>;

function* readAnswer(): Reading {
  const head = (yield LINE_END + LINE_END).toString("latin1");
  const status = Number(head.slice("HTTP/1.1 ".length, "HTTP/1.1 200".length));
  const length = /^content-length: (\d+)/im.exec(head)?.[1];
  if (length !== undefined) {
    return { status, body: yield Number(length) };
  }
  const chunks: Buffer[] = [];
  for (;;) {
    const chunkBytes = Number.parseInt((yield LINE_END).toString(), 16);
    if (chunkBytes === 0) {
      break;
    }
    chunks.push(yield chunkBytes);
    yield LINE_END;
  }
  while ((yield LINE_END).length > 0) {
    // Trailers are not used.
  }
  return { status, body: Buffer.concat(chunks) };
}

type Asked = {
  readonly reading: Reading;
  wanted: number | string;
  readonly resolve: (answer: HttpAnswer) => void;
  readonly reject: (error: Error) => void;
};

export class HttpConnection {
  private readonly socket: Socket;
  private unread: Buffer[] = [];
  private unreadBytes = 0;
  private asked: Asked | undefined;

  constructor(address: string) {
    this.socket = connect({ ...splitAddress(address), noDelay: true });
    this.socket.on("data", (bytes: Buffer) => this.receive(bytes));
    this.socket.on("error", (error) => this.asked?.reject(error));
    this.socket.on("close", () => this.asked?.reject(new Error("the server closed the connection")));
  }

  /** `start` is the method and the path, and `headers` are whole lines. */
  ask(start: string, headers: string, body: Uint8Array): Promise<HttpAnswer> {
    return new Promise((resolve, reject) => {
      const reading = readAnswer();
      this.asked = { reading, wanted: reading.next().value as string, resolve, reject };
      const head = `${start} HTTP/1.1\r\nhost: localhost\r\n${headers}content-length: ${body.length}\r\n\r\n`;
      this.socket.write(Buffer.concat([Buffer.from(head), body]), (error) => error && reject(error));
    });
  }

  close(): void {
    this.socket.destroy();
  }

  private receive(bytes: Buffer): void {
    this.unread.push(bytes);
    this.unreadBytes += bytes.length;
    while (this.asked !== undefined) {
      const taken = this.take(this.asked.wanted);
      if (taken === undefined) {
        return;
      }
      const step = this.asked.reading.next(taken);
      if (step.done) {
        this.asked.resolve(step.value);
        this.asked = undefined;
      } else {
        this.asked.wanted = step.value;
      }
    }
  }

  /** Undefined until all of it has come. */
  private take(wanted: number | string): Buffer | undefined {
    const isCount = typeof wanted === "number";
    if (isCount && this.unreadBytes < wanted) {
      return undefined;
    }
    const all = this.unread.length === 1 ? (this.unread[0] as Buffer) : Buffer.concat(this.unread);
    const end = isCount ? wanted : all.indexOf(wanted);
    const rest = end < 0 ? all : all.subarray(isCount ? end : end + wanted.length);
    this.unread = rest.length === 0 ? [] : [rest];
    this.unreadBytes = rest.length;
    return end < 0 ? undefined : all.subarray(0, end);
  }
}
