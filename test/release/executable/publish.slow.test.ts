// Only in a full run.
/**
 * The last step of the release's workflow, with the real gh, buildah and helm, and a real registry that asks for a password. GitHub has a
 * stand-in. The builds are small files, since the script only checks their sums and passes them on.
 */
import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { hashSync } from "bcryptjs";
import { archiveName, packageNames, writeChecksums } from "../../../scripts/release/files.ts";
import { Host } from "../../support/host.ts";
import { networkTest } from "../../support/own-network.ts";
import { ROOT, SYNOD } from "../../support/processes.ts";
import { missing } from "../deploy/tools.ts";
import { VERSION } from "../package/instructions.ts";
import { GitHub } from "./github.ts";

const TEST_MS = 300_000;
const REGISTRY = "127.0.0.1:5000";
const TOKEN = "token-of-the-run";
const IMAGE = `${REGISTRY}/some-owner/synod:${VERSION}`;
const PUBLISH = `node ${join(ROOT, "scripts/release/publish.ts")} ${REGISTRY} builds`;
/** Node's name of each processor, and that of images. */
const PROCESSORS = { x64: "amd64", arm64: "arm64" };

function newRunner(): Host {
  const folder = join(tmpdir(), "runner");
  const places = { HOME: folder, XDG_CONFIG_HOME: folder, XDG_RUNTIME_DIR: folder, SSL_CERT_FILE: join(folder, "synod-certs/ca.crt") };
  const workflow = {
    GITHUB_REPOSITORY: "Some-Owner/Synod",
    GITHUB_SERVER_URL: "https://127.0.0.1",
    GITHUB_ACTOR: "owner",
    GH_TOKEN: TOKEN,
  };
  return new Host({
    folder,
    env: { ...places, ...workflow, GH_HOST: "127.0.0.1", GH_ENTERPRISE_TOKEN: TOKEN, GH_NO_UPDATE_NOTIFIER: "1" },
  });
}

async function startRegistry(runner: Host): Promise<void> {
  const tls = { certificate: "synod-certs/server-127.0.0.1.crt", key: "synod-certs/server-127.0.0.1.key" };
  const auth = { htpasswd: { realm: "test", path: "passwords" } };
  const storage = { filesystem: { rootdirectory: runner.path("registry") } };
  writeFileSync(runner.path("passwords"), `owner:${hashSync(TOKEN, 4)}\n`);
  writeFileSync(runner.path("registry.yaml"), JSON.stringify({ version: "0.1", http: { addr: REGISTRY, tls }, auth, storage }));
  await runner.start("docker-registry serve registry.yaml").prints(/listening on/);
}

async function makeBuilds(runner: Host): Promise<void> {
  for (const [arch, imageArch] of Object.entries(PROCESSORS)) {
    const folder = runner.path(`builds/${arch}`);
    mkdirSync(folder, { recursive: true });
    const paths = [archiveName(VERSION, arch), ...packageNames(VERSION)].map((name) => join(folder, name));
    for (const path of paths) {
      writeFileSync(path, `the bytes of ${path}`);
    }
    writeChecksums(folder, paths);
    await runner.run(`buildah() { command buildah --root="$PWD/images" --runroot="$PWD/run" --storage-driver=vfs "$@"; }
      container=$(buildah from scratch)
      buildah copy $container ${paths[0]} /
      buildah config --arch ${imageArch} $container
      buildah commit --rm $container docker-archive:${folder}/image.tar:synod:latest`);
  }
}

async function checkRegistry(runner: Host): Promise<void> {
  const { manifests } = JSON.parse(await runner.run(`skopeo inspect --raw docker://${IMAGE}`));
  deepEqual(
    manifests.map(({ platform }: { platform: { architecture: string } }) => platform.architecture),
    Object.values(PROCESSORS),
  );
  for (const [arch, imageArch] of Object.entries(PROCESSORS)) {
    await runner.run(`skopeo copy --override-arch ${imageArch} docker://${IMAGE} dir:pulled-${arch}`);
    const [layer] = JSON.parse(readFileSync(runner.path(`pulled-${arch}/manifest.json`), "utf8")).layers;
    equal(await runner.run(`tar -tzf pulled-${arch}/${layer.digest.replace("sha256:", "")}`), `${archiveName(VERSION, arch)}\n`);
  }
  const rendered = await runner.run(`helm template synod oci://${REGISTRY}/some-owner/synod/charts/synod --version ${VERSION}`);
  deepEqual([...new Set(rendered.match(/(?<=image: "?)[^"\s]+/g))], [IMAGE]);
}

async function checkRelease(runner: Host, { releases }: GitHub): Promise<void> {
  const [release, ...more] = releases;
  ok(release !== undefined && more.length === 0);
  deepEqual([release.tag_name, release.draft], [`v${VERSION}`, false]);
  ok(release.body.length > 0);
  doesNotMatch(release.body, /^## /m, "the notes are of one version");
  doesNotMatch(release.body, /\]\((?!https:|#)/, "no link is relative");

  const names = [archiveName(VERSION, "x64"), archiveName(VERSION, "arm64"), ...packageNames(VERSION)];
  deepEqual(release.assets.map(({ name }) => name).sort(), ["SHA256SUMS", ...names].sort());
  for (const { name, content } of release.assets) {
    writeFileSync(runner.path(name), content);
  }
  equal(await runner.run("sha256sum --check SHA256SUMS"), names.map((name) => `${name}: OK\n`).join(""));
}

const skip = missing("gh") || missing("buildah") || missing("skopeo") || missing("helm") || missing("docker-registry");

await networkTest(import.meta.url, "a release is published whole, and once", { timeout: TEST_MS, skip }, async () => {
  const runner = newRunner();
  await runner.run(`ip link set lo up; ${SYNOD} certs --server 127.0.0.1`);
  using github = new GitHub(runner.path("synod-certs/server-127.0.0.1"));
  await makeBuilds(runner);

  appendFileSync(runner.path(`builds/arm64/${archiveName(VERSION, "arm64")}`), "damage");
  match(await runner.refused(PUBLISH), /Error: the build in builds\/arm64 is missing or damaged/);
  await runner.run("rm -r builds/arm64");
  match(await runner.refused(PUBLISH), /Error: the build in builds\/arm64 is missing or damaged/);
  equal(github.releases.length, 0);

  await runner.run("rm -r builds");
  await makeBuilds(runner);
  match(await runner.refused(PUBLISH), /connection refused/);
  deepEqual(
    github.releases.map(({ draft }) => draft),
    [true],
  );

  await startRegistry(runner);
  match(await runner.run(PUBLISH), /^Published /);
  await checkRegistry(runner);
  await checkRelease(runner, github);

  // Somebody has made the release on the website, which also sets the tag.
  github.releases.length = 0;
  await runner.run(`gh release create v${VERSION} --repo 127.0.0.1/Some-Owner/Synod --notes none`);
  match(await runner.run(PUBLISH), /^Published /);
  await checkRelease(runner, github);

  await runner.stop();
  const published = structuredClone(github.releases);
  match(await runner.run(PUBLISH), /is published already/);
  deepEqual(github.releases, published);
});
