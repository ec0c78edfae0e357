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
import { Admin } from "../../api/gen/admin_pb.ts";
import { heldFile } from "../../package/executable.ts";
import { NOT_FOUND, OK, sendStatus, sendText } from "./answers.ts";
import type { Page } from "./pages.ts";
import type { HttpRequest } from "./request.ts";
import type { Site } from "./site.ts";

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
const RELAY = "relay.js";
/** The addresses that a content security policy can name. */
const NAMEABLE = /^[a-z\d.-]+:\d+$/i;
/** The page may use its own files, and connect to its own server. */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "frame-ancestors 'none'",
  "base-uri 'none'",
  "form-action 'none'",
].join("; ");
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

  private async show(name: string, type: string, request: HttpRequest): Promise<void> {
    const { caller, headers, response } = request;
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
    const relay = name === RELAY ? relayFor(file.plain, this.site.members, caller.isEncrypted) : undefined;
    response.setHeader("content-security-policy", relay?.policy ?? POLICY);
    if (relay !== undefined) {
      send(request, type, relay.body, { "cache-control": "no-store" });
      return;
    }
    response.appendHeader("vary", "accept-encoding");
    response.setHeader("cache-control", HASHED.test(name) ? FOR_EVER : ASK_AGAIN);
    response.setHeader("etag", file.tag);
    if (headers["if-none-match"] === file.tag) {
      response.writeHead(NOT_MODIFIED).end();
    } else if (takesGzip(headers) && file.packed.length < file.plain.length) {
      send(request, type, file.packed, { "content-encoding": "gzip" });
    } else {
      send(request, type, file.plain, {});
    }
  }

  private async read(name: string): Promise<WebFile | undefined> {
    const path = join(this.folder, name);
    try {
      const held = heldFile(path);
      const modifiedMs = held === undefined ? (await stat(path)).mtimeMs : 0;
      const known = this.kept.get(name);
      if (known?.modifiedMs === modifiedMs) {
        return known;
      }
      const plain = held ?? (await readFile(path));
      const tag = `W/"${createHash("sha256").update(plain).digest("base64url")}"`;
      const file = { modifiedMs, tag, plain, packed: await promisify(gzip)(plain) };
      this.kept.set(name, file);
      return file;
    } catch {
      return undefined; // missing, or not readable: either way there is nothing to show
    }
  }
}

function send({ connection, response }: HttpRequest, type: string, body: Buffer, headers: Readonly<Record<string, string>>): void {
  connection.answered(body.length);
  response.writeHead(OK, {
    ...headers,
    "content-type": type,
    "content-length": body.length,
    "x-content-type-options": "nosniff",
    "referrer-policy": "no-referrer",
    "cross-origin-resource-policy": "same-origin", // another website could load the worker's script, and read the members from it
  });
  response.end(body);
}

function takesGzip(headers: IncomingHttpHeaders): boolean {
  return /\bgzip\b(?!\s*;\s*q=0(\.0*)?\b)/.test(`${headers["accept-encoding"]}`);
}

/**
 * The script of the page's worker, which may connect to the members of this moment (see console/members/relay.ts). It is told their
 * origins too, so that the page knows what the policy allows.
 */
function relayFor(script: Buffer, members: readonly string[], isEncrypted: boolean): { readonly body: Buffer; readonly policy: string } {
  const scheme = isEncrypted ? "https:" : "http:";
  const isIpv6 = (address: string): boolean => address.startsWith("[");
  const callable = members.filter((address) => isIpv6(address) || NAMEABLE.test(address));
  const origins = callable.map((address) => `${scheme}//${address}`);
  // A policy cannot name an IPv6 address, only its scheme. The script itself keeps to the list.
  const sources = new Set(callable.map((address) => (isIpv6(address) ? scheme : `${scheme}//${address}`)));
  return {
    body: Buffer.concat([Buffer.from(`const MEMBERS = ${JSON.stringify(origins)};\n`), script]),
    policy: `default-src 'none'; connect-src ${[...sources].join(" ") || "'none'"}`,
  };
}
