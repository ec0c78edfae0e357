/** The words of `synod upgrade`. */
import type { Group } from "../frame/command.ts";

export const upgrade: Group = {
  name: "upgrade",
  summary: "finish an upgrade of the servers",
  notes:
    "Restart the servers with the new release, one at a time. Until you finish, you can go back the same way. See docs/operate/upgrading.md.",
  commands: [
    {
      name: "finish",
      needs: "admin",
      formats: ["simple", "json"],
      summary: "raise the cluster's level: new features work, and the earlier release can no longer be started",
      run: async (job) => (await import("./upgrade.ts")).runUpgradeFinish(job),
    },
  ],
};
