/** A stand-in for S3 on loopback. It serves a real bucket, and lists millions of made-up names among its objects. */
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { type Bucket, listAll, type StoredObject } from "../../src/archive/bucket/bucket.ts";

const PAGE_NAMES = 1000;

/** `nameAt` ascends, from 0 up to `count`. */
export type MadeUp = { readonly count: number; readonly nameAt: (at: number) => string };

export async function longListing(real: Bucket, { count, nameAt }: MadeUp) {
  let deletions = 0;
  const madeUpAfter = (after: string): readonly StoredObject[] => {
    let [low, high] = [0, count];
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      [low, high] = nameAt(middle) > after ? [low, middle] : [middle + 1, high];
    }
    return Array.from({ length: Math.min(PAGE_NAMES + 1, count - low) }, (_, at) => ({ name: nameAt(low + at), size: 1000 }));
  };
  const list = async (query: URLSearchParams): Promise<string> => {
    if (query.has("delimiter")) {
      return (await real.folders()).map((folder) => `<CommonPrefixes><Prefix>${folder}/</Prefix></CommonPrefixes>`).join("");
    }
    const prefix = query.get("prefix") ?? "";
    const after = query.get("continuation-token") ?? query.get("start-after") ?? prefix;
    const all = [...(await listAll(real, prefix)), ...madeUpAfter(after)].filter(({ name }) => name > after && name.startsWith(prefix));
    const page = all.sort((a, b) => (a.name < b.name ? -1 : 1)).slice(0, PAGE_NAMES);
    const more = `<IsTruncated>true</IsTruncated><NextContinuationToken>${page.at(-1)?.name}</NextContinuationToken>`;
    return (
      (all.length > PAGE_NAMES ? more : "") +
      page.map(({ name, size }) => `<Contents><Key>${name}</Key><Size>${size}</Size></Contents>`).join("")
    );
  };
  const answer = async (request: IncomingMessage): Promise<Uint8Array | string | undefined> => {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://s3");
    const name = decodeURIComponent(pathname.slice("/bench/".length));
    if (request.method === "GET") {
      return name === "" ? `<ListBucketResult>${await list(searchParams)}</ListBucketResult>` : await real.get(name);
    }
    deletions += Number(request.method === "DELETE");
    await (request.method === "PUT" ? real.put(name, Buffer.concat(await request.toArray())) : undefined);
    return "";
  };
  const server = createServer(async (request, response) => {
    const body = await answer(request).catch(() => undefined);
    response.writeHead(body === undefined ? 404 : 200, { etag: '"0"' }).end(body ?? "<Error><Code>NoSuchKey</Code></Error>");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    url: "s3://bench",
    env: { AWS_ENDPOINT_URL: endpoint, AWS_ACCESS_KEY_ID: "bench", AWS_SECRET_ACCESS_KEY: "bench" },
    deletions: (): number => deletions,
    [Symbol.asyncDispose]: async (): Promise<void> => server.close().closeAllConnections(),
  };
}
