/** A TCP relay between a client and one server, which can lose what either side sends. It needs no privileges and never alters a byte. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

const TLS_HANDSHAKE = 0x16;

/** Clients dial `endpoint` in place of the server's address. */
export class Relay {
  /** Where new connections go: `host:port`. */
  address = "";
  /** The number of connections that clients have opened until now. */
  accepted = 0;
  /** How many of them began with a handshake of TLS. */
  handshakes = 0;
  /** Bytes from the server wait this long. Set it before clients connect, so that none overtake others. */
  delayMs = 0;
  /** The same for bytes from the client. */
  requestDelayMs = 0;
  private readonly stranded = new WeakSet<Socket>();
  private readonly server = createServer({ noDelay: true });
  private readonly clients = new Set<Socket>();
  private loses: "nothing" | "answers" | "everything" = "nothing";

  /** Starts a relay to `address`, which is `host:port`. It listens at `ownPort`, or at any free one. */
  static async to(address: string, ownPort = 0): Promise<Relay> {
    const relay = new Relay();
    relay.address = address;
    relay.server.on("connection", (client) => {
      const [host = "", port] = relay.address.split(":");
      relay.join(client, connect({ host, port: Number(port), noDelay: true }));
    });
    await once(relay.server.listen(ownPort, "127.0.0.1"), "listening");
    return relay;
  }

  get endpoint(): string {
    return `127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  /** The number of connections that are open. */
  get connections(): number {
    return this.clients.size;
  }

  /** From now on these bytes vanish. The connections stay open, so neither side is told. */
  lose(what: "answers" | "everything"): void {
    this.loses = what;
  }

  /** The open connections lose everything for good, as when a firewall forgets them. New ones work. */
  strand(): void {
    for (const client of this.clients) {
      this.stranded.add(client);
    }
  }

  /** Keeps the answers on the open connections back until `meanwhile` is over, and then delivers them in one piece. */
  async holdAnswers(meanwhile: () => Promise<unknown>): Promise<void> {
    for (const client of this.clients) {
      client.cork();
    }
    await meanwhile();
    for (const client of this.clients) {
      client.uncork();
    }
  }

  /** Breaks the open connections. New ones lose nothing. */
  reset(): void {
    this.loses = "nothing";
    for (const client of this.clients) {
      client.destroy();
    }
  }

  close(): void {
    this.reset();
    this.server.close();
  }

  private join(client: Socket, server: Socket): void {
    this.accepted++;
    this.clients.add(client);
    client.once("data", (bytes) => {
      this.handshakes += Number(bytes[0] === TLS_HANDSHAKE);
    });
    client.on(
      "data",
      (bytes) => this.loses === "everything" || this.stranded.has(client) || after(this.requestDelayMs, () => server.write(bytes)),
    );
    const answer = (pass: () => void): void => {
      if (this.loses === "nothing" && !this.stranded.has(client)) {
        after(this.delayMs, pass);
      }
    };
    server.on("data", (bytes) => answer(() => client.write(bytes)));
    client.on("close", () => {
      this.clients.delete(client);
      after(this.requestDelayMs, () => server.end());
    });
    server.on("close", () => answer(() => client.end()));
    for (const socket of [client, server]) {
      socket.on("error", () => undefined); // "close" follows
    }
  }
}

function after(delayMs: number, pass: () => void): void {
  void (delayMs === 0 ? pass() : setTimeout(pass, delayMs));
}
