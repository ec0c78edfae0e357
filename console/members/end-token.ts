/** Asks the servers to end a token, and says what came of it. It must never claim more than they have confirmed. */
import { Admin } from "../../src/api/gen/admin_pb.js";
import type { Cluster, Members } from "./members.js";
import type { Login } from "./token.js";

/** `isHot`: something went wrong. */
export type Notice = { readonly text: string; readonly isHot: boolean };

const LIST = new Intl.ListFormat("en");

/** `cluster`: undefined if the page does not know the members. */
export function endToken(members: Members, { user, token }: Login, cluster: Cluster | undefined): Promise<Notice> {
  return user === "" ? endLink(members, token, cluster) : endLogin(members, token);
}

/** Each server keeps its own list, so that this needs no quorum. */
async function endLink(members: Members, token: string, cluster: Cluster | undefined): Promise<Notice> {
  const missedAt = async (endpoint: string, name: string): Promise<readonly string[]> => {
    const answer = endpoint === "" ? undefined : await members.askAt(endpoint, Admin.method.logout, { token }).catch(() => undefined);
    return answer === undefined ? [name] : [];
  };
  const asked = cluster?.rows.map(({ endpoint, paxosAddress }) => missedAt(endpoint, endpoint || paxosAddress));
  const missed = (await Promise.all(asked ?? [missedAt(members.via, members.via), ["any other servers"]])).flat();
  if (missed.length === 0) {
    return {
      text: "You are logged out at all servers. One that restarts forgets this, and a copy of the link then works there until it expires.",
      isHot: false,
    };
  }
  const risk = "Whoever has the link can use it there until it expires, or you change the cluster's secret.";
  return { text: `You are logged out in this browser, but ${LIST.format(missed)} did not confirm it. ${risk}`, isHot: true };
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
