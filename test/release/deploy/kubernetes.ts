/** A real API server on the loopback interface, with a Synod as its store. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { startServer } from "../../../src/main/embedded/index.ts";
import { ApiServer } from "../../support/api-server.ts";
import { output } from "./tools.ts";

/** Starts it, and points helm and kubectl at it. */
export async function startKubernetes(folder: string, port: number): Promise<ApiServer> {
  const { endpoint } = await startServer({ inMemory: true });
  const server = new ApiServer(folder, port);
  process.on("exit", () => void server.kill());
  await server.start([`--etcd-servers=http://${endpoint}`]);
  process.env["KUBECONFIG"] = join(folder, "kubeconfig");
  const [token] = readFileSync(join(folder, "tokens.csv"), "utf8").split(",");
  for (const words of [
    ["set-cluster", "own", `--server=https://127.0.0.1:${port}`, `--certificate-authority=${join(folder, "apiserver.crt")}`],
    ["set-credentials", "own", `--token=${token}`],
    ["set-context", "own", "--cluster=own", "--user=own"],
    ["use-context", "own"],
  ]) {
    await output(["kubectl", "config", ...words]);
  }
  return server;
}
