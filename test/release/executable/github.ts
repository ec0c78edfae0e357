/** Stands in for the releases of one repository on GitHub, as far as gh asks for them. Only in a `networkTest`, since it takes port 443. */
import { readFileSync } from "node:fs";
import { createServer, type Server } from "node:https";
import { text } from "node:stream/consumers";

type Asset = { readonly name: string; readonly content: string; readonly url: string };
type Release = { readonly tag_name: string; readonly draft: boolean; readonly body: string; assets: Asset[] };
type Answer = readonly [status: number, body?: unknown];

const ORIGIN = "https://127.0.0.1";
const NOT_FOUND: Answer = [404, { message: "Not Found" }];

export class GitHub implements Disposable {
  /** A release's id is its index plus 1. */
  readonly releases: Release[] = [];
  private readonly server: Server;

  /** `files` is the path of the certificate and its key, without their endings. */
  constructor(files: string) {
    const tls = { cert: readFileSync(`${files}.crt`), key: readFileSync(`${files}.key`) };
    this.server = createServer(tls, async (request, response) => {
      const [status, body] = this.answer(request.method ?? "", new URL(request.url ?? "", ORIGIN), await text(request));
      response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
    }).listen(443, "127.0.0.1");
  }

  [Symbol.dispose](): void {
    this.server.close();
  }

  private answer(method: string, url: URL, body: string): Answer {
    if (url.pathname === "/api/graphql") {
      const [release] = this.releases;
      const repository = body.includes("release(")
        ? { release: release && { databaseId: 1, isDraft: release.draft } }
        : { ref: { id: "1" } };
      return [200, { data: { repository } }];
    }
    const [, kind, rest] = /\/releases(?:\/(\w+))?(?:\/(.+))?$/.exec(url.pathname) ?? [];
    if (kind === undefined && method === "POST") {
      const id = this.releases.length + 1;
      const self = `${ORIGIN}${url.pathname}/${id}`;
      const created = { id, url: self, upload_url: `${self}/assets{?name,label}`, assets: [], ...JSON.parse(body) };
      this.releases.push(created);
      return [201, created];
    }
    if (kind === undefined) {
      return [200, this.releases];
    }
    // As on GitHub, a draft is not found by its tag.
    const release = kind === "tags" ? this.releases.find((one) => one.tag_name === rest && !one.draft) : this.releases[Number(kind) - 1];
    return release === undefined ? NOT_FOUND : answerOn(release, method, url, body);
  }
}

function answerOn(release: Release, method: string, url: URL, body: string): Answer {
  const name = url.searchParams.get("name") ?? "";
  switch (method) {
    case "POST": {
      if (release.assets.some((asset) => asset.name === name)) {
        return [422, { message: "Validation Failed" }];
      }
      const asset = { name, content: body, url: url.href };
      release.assets.push(asset);
      return [201, asset];
    }
    case "DELETE":
      release.assets = release.assets.filter((asset) => asset.name !== name);
      return [204];
    case "PATCH":
      return [200, Object.assign(release, JSON.parse(body))];
    default:
      return [200, release];
  }
}
