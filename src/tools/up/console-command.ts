/** CONSOLE at the prompt of `synod up`: the link that was printed at the start stops working after 12 hours, or with a logout. */

import type { AdminClient } from "../../connect/admin-client.ts";
import { newWebAddress } from "../../main/web-address.ts";
import type { ReplCommand } from "../prompt/interpreter.ts";
import type { Access } from "./access.ts";

/** The link leads to a server that has just answered. */
export function consoleCommand(client: AdminClient, { scheme, secret }: Access): ReplCommand {
  return {
    name: "CONSOLE",
    usage: "CONSOLE",
    summary: "print a new link to the web console",
    wordsMin: 0,
    wordsMax: 0,
    run: async () => {
      const { clientAddress, clusterId } = await client.status();
      return newWebAddress(`${scheme}://${clientAddress}`, secret, clusterId);
    },
  };
}
