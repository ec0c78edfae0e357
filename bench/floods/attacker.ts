/** A process that floods one port until it is ended: `attacker.ts API PORT NAME`. A connection that the server closes is opened anew. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { APIS, type ApiName } from "../common/load/messages.ts";
import { ATTACKS, type Attack, LARGE_VALUE, Talker } from "./attacks.ts";

/** Between two tries of a connection. */
const REDIAL_MS = 100;
/** Connections are opened in groups, as fast as the server accepts them. */
const DIALS_AT_ONCE = 200;

const [apiName, port, name] = process.argv.slice(2);
const api = APIS[apiName as ApiName];

async function dial(): Promise<Socket | null> {
  const socket = connect({ host: "127.0.0.1", port: Number(port), noDelay: true });
  socket.on("error", () => {}); // "close" follows
  await Promise.race([once(socket, "connect"), once(socket, "close")]).catch(() => {});
  return socket.destroyed ? null : socket;
}

/** Opens one connection and floods it until it closes. */
async function flood({ first, again }: Attack, dialled: () => void): Promise<void> {
  const socket = await dial();
  dialled();
  if (socket === null) {
    return;
  }
  const closed = once(socket, "close").catch(() => {});
  const talker = new Talker(api);
  socket.resume();
  socket.write(Buffer.concat([talker.begin(0), first(talker)]));
  while (again !== null && !socket.destroyed) {
    if (!socket.write(again(talker))) {
      await Promise.race([once(socket, "drain").catch(() => {}), closed]);
    } else {
      await new Promise(setImmediate);
    }
  }
  await closed;
}

async function forEver(attack: Attack, dialled: () => void): Promise<never> {
  for (;;) {
    await flood(attack, dialled);
    await sleep(REDIAL_MS);
  }
}

const attack = ATTACKS.find((each) => each.name === name);
if (attack === undefined || api === undefined) {
  throw new Error(`no flood ${name} of ${apiName}`);
}
const writer = await dial();
if (writer !== null) {
  const talker = new Talker(api);
  writer.write(Buffer.concat([talker.begin(65_535), talker.put(LARGE_VALUE)]));
  writer.resume();
  await sleep(REDIAL_MS);
}
for (let opened = 0; opened < attack.connections; opened += DIALS_AT_ONCE) {
  const group = Array.from({ length: Math.min(DIALS_AT_ONCE, attack.connections - opened) });
  await Promise.all(group.map(() => new Promise<void>((dialled) => void forEver(attack, dialled))));
}
