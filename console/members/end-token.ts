/** Asks the servers to end a token, and says what came of it. It must never claim more than they have confirmed. */
import { Admin } from "../../src/api/gen/admin_pb.ts";
import type { Cluster, Members } from "./members.ts";
import type { Login } from "./token.ts";

/** `isHot`: something went wrong. */
export type Notice = { readonly text: string; readonly isHot: boolean };

const LIST = new Intl.ListFormat("en");

/** `cluster`: undefined if the page does not know the members. */
export function endToken(members: Members, { user, token }: Login, cluster: Cluster | undefined): Promise<Notice> {
  return user === "" ? endLink(members, token, cluster) : endLogin(members, token);
}

/** Every server is told, so that the link ends at once, and also without a quorum. */
async function endLink(members: Members, token: string, cluster: Cluster | undefined): Promise<Notice> {
  const tell = async (endpoint: string, name: string) => ({
    name,
    answer: endpoint === "" ? undefined : await members.askAt(endpoint, Admin.method.logout, { token }).catch(() => undefined),
  });
  const asked = cluster?.rows.map(({ endpoint, paxosAddress }) => tell(endpoint, endpoint || paxosAddress));
  const told = await Promise.all(asked ?? [tell(members.via, members.via), tell("", "any other servers")]);
  const missed = LIST.format(told.filter(({ answer }) => answer === undefined).map(({ name }) => name));
  if (told.some(({ answer }) => answer?.isRecorded === true)) {
    const rest = `. ${missed} did not confirm it, and will learn of it from the others`;
    return { text: `You are logged out${missed === "" ? " at all servers" : rest}.`, isHot: false };
  }
  const lack = missed === "" ? "the cluster could not record it, so a server that restarts forgets it" : `${missed} did not confirm it`;
  const risk = "Whoever has the link can use it there until it expires, or you change the cluster's secret.";
  return { text: `You are logged out in this browser, but ${lack}. ${risk}`, isHot: true };
}

async function endLogin(members: Members, token: string): Promise<Notice> {
  try {
    // It does no harm twice, so it may go on to another server as a read does.
    const { staysValid } = await members.read(Admin.method.logout, { token });
    const rest = staysValid ? " The servers cannot end a signed token, such as yours: it is valid until it expires." : "";
    return { text: `You are logged out.${rest}`, isHot: false };
  } catch {
    return {
      text: "You are logged out in this browser, but no server confirmed it. Your token may be valid until it expires.",
      isHot: true,
    };
  }
}
