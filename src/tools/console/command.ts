/** The words of `synod console`. */
import type { Command } from "../frame/command.ts";

export const webConsole: Command = {
  name: "console",
  summary: "print a link to the web console, valid for 12 hours",
  needs: "admin",
  run: async (job) => (await import("./console.ts")).runConsole(job),
};
