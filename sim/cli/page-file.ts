/** The file of --html: the script and styles of page/, and a recording. It must need no other file and no network. */
import { accessSync, constants, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { gzipSync } from "node:zlib";
import { PACKAGE_ROOT } from "../../src/package/root.ts";
import type { Recording } from "../narrate/recording.ts";
import { describeOmission } from "../narrate/words.ts";
import { cannotWrite } from "./trace-file.ts";

export class PageFile {
  private readonly path: string;
  /** Read before the run, which may outlast the next build. */
  private readonly script = readFileSync(`${PACKAGE_ROOT}dist/simulator/page.js`, "utf8");
  private readonly styles = readFileSync(`${PACKAGE_ROOT}dist/simulator/page.css`, "utf8");

  /** Fails at once if the folder cannot be written to, and not after a long run. */
  constructor(path: string) {
    this.path = path;
    this.orFail(() => accessSync(dirname(path), constants.W_OK));
  }

  /** Returns a line for the user. The recording is in Base64, so no key or value can be taken for markup. */
  write(recording: Recording): string {
    const page = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'">
<title>Synod</title>
<style>${this.styles}</style>
<body>
<noscript>This page needs JavaScript. The simulator's flag --trace writes the same sentences as text.</noscript>
<script id="recording" type="text/plain">${gzipSync(JSON.stringify(recording)).toString("base64")}</script>
<script type="module">${this.script}</script>
</html>
`;
    this.orFail(() => writeFileSync(this.path, page));
    const omission = recording.isStory ? "" : describeOmission(recording);
    return `Wrote ${this.path}: ${recording.steps.length} steps. Open it in a browser.\n${omission && `${omission}\n`}`;
  }

  private orFail(work: () => void): void {
    try {
      work();
    } catch (error) {
      throw cannotWrite(`--html ${this.path}`, error);
    }
  }
}
