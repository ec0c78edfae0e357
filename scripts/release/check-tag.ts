/** `check-tag.ts TAG`: the first step of .github/workflows/release.yml. Fails unless the checkout is the release that the tag names. */
import { changelogOf, fail, readManifest } from "./files.ts";

const [tag] = process.argv.slice(2);
const { version } = readManifest();
if (tag !== `v${version}`) {
  fail(`the tag is ${tag}, but the version is ${version}`, "npm run release -- VERSION, commit, and tag that commit");
}
if (!changelogOf(version)) {
  fail(`CHANGELOG.md has no section "## ${version}"`, "write it, commit, and tag that commit");
}
