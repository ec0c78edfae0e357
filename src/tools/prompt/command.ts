/** The words of `synod client`. */
import type { Command } from "../frame/command.ts";

export const client: Command = {
  name: "client",
  summary: "open a prompt for GET, PUT and DELETE, or run commands from a pipe",
  args: {
    "[address]": "host:port of one or more servers, separated by commas (default localhost:8000)",
    "[tour]": "pass 'true' to begin with a tour of the commands, which stores sample data",
  },
  needs: "servers",
  run: async (job) => (await import("./client.ts")).runClient(job),
};
