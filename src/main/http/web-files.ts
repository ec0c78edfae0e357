/**
 * The files of the web page, all in one folder. It must never read outside of that folder, and never let a browser run anything but those
 * files: keys and values that people store are shown there.
 */
import { createHash } from "node:crypto";
import { readFile, stat } from "node:fs/promises";
import type { IncomingHttpHeaders } from "node:http";
import { join } from "node:path";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { Admin } from "../../api/gen/admin_pb.js";
import { NOT_FOUND, OK, sendStatus, sendText } from "./answers.js";
import type { Page } from "./pages.js";
import type { HttpRequest } from "./request.js";
import type { Site } from "./site.js";

/** Content types by file extension. Other files are not served. */
const TYPES: ReadonlyMap<string, string> = new Map([
  ["html", "text/html; charset=utf-8"],
  ["js", "text/javascript; charset=utf-8"],
  ["css", "text/css; charset=utf-8"],
  ["svg", "image/svg+xml"],
  ["png", "image/png"],
  ["ico", "image/x-icon"],
  ["txt", "text/plain; charset=utf-8"],
  ["map", "application/json"],
]);
const NAME = /^\/([\w-]+(?:\.[\w-]+)*\.([a-z]+))$/;
const START = "index.html";
/** Matches names that contain the bundler's content hash. Such a file never changes. */
const HASHED = /-[0-9A-Z]{8}\.\w+$/;

const NOT_MODIFIED = 304;
const FOR_EVER = "public, max-age=31536000, immutable";
const ASK_AGAIN = "no-cache";
const MISSING = "This server has no web console: its package was built without one. `synod status` shows the cluster.\n";

type WebFile = {
  readonly modifiedMs: number;
  readonly tag: string;
  readonly plain: Buffer;
  readonly packed: Buffer;
};

export class WebFiles {
  private readonly folder: string;
  private readonly site: Site;
  /** Kept once they were asked for: most servers show the page to nobody. */
  private readonly kept = new Map<string, WebFile>();
  /** Reads in progress, shared between requests, because compression uses the same threads as the disk. */
  private readonly reading = new Map<string, Promise<WebFile | undefined>>();

  constructor(folder: string, site: Site) {
    this.folder = folder;
    this.site = site;
  }

  /** The file at `path`; undefined where that is not the name of one. */
  pageAt(path: string): Page | undefined {
    const [, name = "", end = ""] = NAME.exec(path === "/" ? `/${START}` : path) ?? [];
    const type = TYPES.get(end);
    return type === undefined ? undefined : { like: Admin.method.status, show: (request) => void this.show(name, type, request) };
  }

  private async show(name: string, type: string, { connection, caller, headers, response }: HttpRequest): Promise<void> {
    const reading = this.reading.get(name) ?? this.read(name).finally(() => this.reading.delete(name));
    this.reading.set(name, reading);
    const file = await reading;
    if (file === undefined) {
      if (name === START) {
        sendText(response, NOT_FOUND, MISSING);
      } else {
        sendStatus(response, NOT_FOUND);
      }
      return;
    }
    response.appendHeader("vary", "accept-encoding");
    response.setHeader("cache-control", HASHED.test(name) ? FOR_EVER : ASK_AGAIN);
    response.setHeader("etag", file.tag);
    // Also for an unchanged file: a page is reloaded to reach new members.
    response.setHeader("content-security-policy", policyFor(this.site.members, caller.isEncrypted));
    if (headers["if-none-match"] === file.tag) {
      response.writeHead(NOT_MODIFIED).end();
      return;
    }
    const isPacked = takesGzip(headers) && file.packed.length < file.plain.length;
    const body = isPacked ? file.packed : file.plain;
    connection.answered(body.length);
    response.writeHead(OK, {
      "content-type": type,
      "content-length": body.length,
      ...(isPacked && { "content-encoding": "gzip" }),
      "x-content-type-options": "nosniff",
      "referrer-policy": "no-referrer",
    });
    response.end(body);
  }

  private async read(name: string): Promise<WebFile | undefined> {
    const path = join(this.folder, name);
    try {
      const modifiedMs = (await stat(path)).mtimeMs;
      const known = this.kept.get(name);
      if (known?.modifiedMs === modifiedMs) {
        return known;
      }
      const plain = await readFile(path);
      const tag = `W/"${createHash("sha256").update(plain).digest("base64url")}"`;
      const file = { modifiedMs, tag, plain, packed: await promisify(gzip)(plain) };
      this.kept.set(name, file);
      return file;
    } catch {
      return undefined; // missing, or not readable: either way there is nothing to show
    }
  }
}

function takesGzip(headers: IncomingHttpHeaders): boolean {
  return /\bgzip\b(?!\s*;\s*q=0(\.0*)?\b)/.test(`${headers["accept-encoding"]}`);
}

/** The content security policy: the page may use its own files and connect to the members. */
function policyFor(members: readonly string[], isEncrypted: boolean): string {
  const schemes = isEncrypted ? ["https", "wss"] : ["http", "ws"];
  // A policy cannot name an IPv6 address, only its scheme.
  const sources = members.flatMap((address) =>
    schemes.map((scheme) => (address.startsWith("[") ? `${scheme}:` : `${scheme}://${address}`)),
  );
  return [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self' data:",
    `connect-src ${["'self'", ...new Set(sources)].join(" ")}`,
    "frame-ancestors 'none'",
    "base-uri 'none'",
    "form-action 'none'",
  ].join("; ");
}
