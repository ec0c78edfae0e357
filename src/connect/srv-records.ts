/** Reads the SRV records by which etcd finds servers. A failed lookup must never pass for one without records: a cluster would lack founders. */

/** A name server that forwards nothing refuses the names that it does not have. A client may assume that, but a founder must be sure. */
const NO_RECORDS = { "etcd-server": ["ENOTFOUND", "ENODATA"], "etcd-client": ["ENOTFOUND", "ENODATA", "EREFUSED"] };
const PATIENCE = { timeout: 3000, tries: 2 };

/** The URLs in `_SERVICE-ssl[-NAME]._tcp.DOMAIN`, then those without `-ssl`. Rejects with the resolver's error. */
export async function srvUrls(service: "etcd-client" | "etcd-server", domain: string, name = ""): Promise<readonly string[]> {
  const { readFile } = process.getBuiltinModule("node:fs/promises");
  const settings = await readFile("/etc/resolv.conf", "utf8").catch(() => "");
  const urlsOf = async (scheme: string, label: string): Promise<readonly string[]> =>
    (await targetsOf(searched(`_${label}${name && `-${name}`}._tcp.${domain}`, settings), NO_RECORDS[service])).map(
      (target) => `${scheme}://${target}`,
    );
  const lookups = [urlsOf("https", `${service}-ssl`), urlsOf("http", service)];
  const found = (await Promise.allSettled(lookups)).flatMap((lookup) => (lookup.status === "fulfilled" ? lookup.value : []));
  // A client needs only some of the servers.
  return service === "etcd-client" && found.length > 0 ? found : (await Promise.all(lookups)).flat();
}

/** The names that the system would try. Node applies no search domains to SRV records, and pods rely on them. */
function searched(name: string, settings: string): readonly string[] {
  const domains = [...settings.matchAll(/^(?:search|domain)[ \t]([^#;\n]*)/gm)].at(-1)?.[1]?.match(/[^\s.]\S*/g) ?? [];
  const longer = name.endsWith(".") ? [] : domains.map((domain) => `${name}.${domain}`);
  const dotsMin = Number(/^options.*\bndots:(\d+)/m.exec(settings)?.[1] ?? 1);
  return name.split(".").length > dotsMin ? [name, ...longer] : [...longer, name];
}

/** The records of the first name that has any, as `host:port`. An empty target says that there is no such service. */
async function targetsOf(names: readonly string[], noRecords: readonly string[]): Promise<readonly string[]> {
  const { Resolver } = process.getBuiltinModule("node:dns/promises");
  for (const name of names) {
    const records = await new Resolver(PATIENCE)
      .resolveSrv(name)
      .catch((error: NodeJS.ErrnoException) => (noRecords.includes(error.code ?? "") ? [] : Promise.reject(error)));
    if (records.length > 0) {
      return records.sort((a, b) => a.priority - b.priority).flatMap(({ name: host, port }) => (host === "" ? [] : `${host}:${port}`));
    }
  }
  return [];
}
