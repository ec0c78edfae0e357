/** What the program does under each name that a link may give it. Manifests for etcd call `etcd`, `etcdctl` and `etcdutl`. */
import { existsSync } from "node:fs";

export type Start = { readonly program: "synod" | "synodctl"; readonly words: readonly string[] };

/** Bitnami's image reads these files unasked, and they may close the store. */
const BITNAMI_FILES = ["/opt/bitnami/etcd/conf/etcd.yaml", "/opt/bitnami/etcd/conf/etcd.conf.yml"];
const EXIT_BAD_SETTINGS = 128;

/** The program for the `words` that were given to `name`. Under the program's own names they are returned as they are. */
export function programOf(name: string, words: readonly string[]): Start {
  switch (name) {
    case "etcd":
      prepareEtcd(words);
      return { program: "synod", words: ["server", ...words] };
    case "etcdutl":
      return { program: "synod", words: [...words] };
    case "etcdctl":
      return readsSnapshot(words) ? { program: "synod", words: [...words] } : { program: "synodctl", words: ["--as-etcdctl", ...words] };
    default:
      return { program: name === "synodctl" ? "synodctl" : "synod", words };
  }
}

/** `snapshot restore` and `snapshot status` need the state machine, which `synodctl` lacks. */
function readsSnapshot(words: readonly string[]): boolean {
  return /(^|\0)snapshot\0(-.*\0)?(restore|status)(\0|$)/s.test(words.join("\0"));
}

function prepareEtcd(words: readonly string[]): void {
  const { env } = process;
  if (env["ETCD_CONFIG_FILE"] || words.some((word) => /^(--?config-file|(--version|--help|-h)$)/.test(word))) {
    return;
  }
  const unread = BITNAMI_FILES.find((path) => existsSync(path));
  if (unread !== undefined) {
    process.stderr.write(`Error: ${unread} is not read; remove it, or name it in ETCD_CONFIG_FILE\n`);
    process.exit(EXIT_BAD_SETTINGS);
  }
  if (words.length === 0) {
    env["ETCD_NAME"] ||= "default"; // any variable of etcd turns on its defaults
  }
}
