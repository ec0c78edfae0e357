import { existsSync } from "node:fs";
import { join } from "node:path";
import { isInUse } from "../../terminal/input/path.ts";

/** Whether a server has data in `dataDir`, flat or in the folder `member`. Other files there, such as `lost+found`, do not count. */
export function hasData(dataDir: string): boolean {
  return existsSync(join(dataDir, "synod-format")) || isInUse(join(dataDir, "member"));
}
