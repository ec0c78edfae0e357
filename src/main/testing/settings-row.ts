/** What `synod status` gets from a server with a test's configuration, as far as it follows from the settings. */

import type { ServerRow } from "../../api/operator/gather.ts";
import { row } from "../../api/operator/testing/answers.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import { accessSettings, clusterSettings } from "../access-settings.ts";

/** The servers have the ids from 1 on, and the endpoints from `10.0.0.1:8000` on. */
export function rowsOf(configs: readonly ServerConfig[], isRoot = true): readonly ServerRow[] {
  return configs.map((config, at) =>
    row(at + 1, {
      quorum: config.quorum,
      access: accessSettings(config, isRoot),
      clusterSettings: [...clusterSettings(config)],
      members: [{ paxosAddress: config.paxosAddress, live: true }],
    }),
  );
}
