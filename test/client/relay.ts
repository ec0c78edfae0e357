/** A TCP relay between a client and one server, which can lose what either side sends. It needs no privileges and never alters a byte. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

/** Clients dial `endpoint` in place of the server's address. */
export class Relay {
  /** The number of connections that clients have opened until now. */
  accepted = 0;
  private readonly server = createServer({ noDelay: true });
  private readonly clients = new Set<Socket>();
  private loses: "nothing" | "answers" | "everything" = "nothing";

  /** Starts a relay to `address`, which is `host:port`. */
  static async to(address: string): Promise<Relay> {
    const relay = new Relay();
    const [host = "", port] = address.split(":");
    relay.server.on("connection", (client) => relay.join(client, connect({ host, port: Number(port), noDelay: true })));
    await once(relay.server.listen(0, "127.0.0.1"), "listening");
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
    client.on("data", (bytes) => this.loses === "everything" || server.write(bytes));
    server.on("data", (bytes) => this.loses !== "nothing" || client.write(bytes));
    client.on("close", () => {
      this.clients.delete(client);
      server.end();
    });
    server.on("close", () => this.loses !== "nothing" || client.end());
    for (const socket of [client, server]) {
      socket.on("error", () => undefined); // "close" follows
    }
  }
}
