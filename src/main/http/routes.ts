/** Paths of etcd's gateway whose calls are not served. They get the same error as in gRPC, even if our proto files omit the call. */

/** Services of etcd that have more calls than we serve, by the folder of their paths. */
const SERVICES: ReadonlyMap<string, string> = new Map([
  ["maintenance", "etcdserverpb.Maintenance"],
  ["auth", "etcdserverpb.Auth"],
]);

/** Derives the gRPC name of a call without a route, by etcd's convention: `/v3/auth/user/add` is `/etcdserverpb.Auth/UserAdd`. */
export function unservedCall(path: string): string | undefined {
  const [, folder = "", words = ""] = /^\/v3\/([a-z]+)\/([a-z/-]+)$/.exec(path) ?? [];
  const service = SERVICES.get(folder);
  const name = words.replace(/(?:^|\/)(.)/g, (_, first: string) => first.toUpperCase());
  return service && `/${service}/${name}`;
}
