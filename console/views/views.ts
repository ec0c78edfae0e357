/** The views of the page, in the order of the header. A new view needs a line here and a folder. */
import type { FunctionComponent } from "preact";
import type { Cluster } from "../members/members.ts";
import { BreakItView } from "./break-it/break-it.tsx";
import { ClientsView } from "./clients/clients.tsx";
import { ClusterView } from "./cluster/cluster.tsx";
import { KeysView } from "./keys/keys.tsx";
import { MembersView } from "./members/members.tsx";
import { UsersView } from "./users/users.tsx";

export type View = {
  /** As it stands in the address: `#keys`. */
  readonly id: string;
  readonly title: string;
  /** `argument`: what follows the view in the address, "" without one. Drawn only while the view is on the page. */
  readonly Component: FunctionComponent<{ readonly argument: string }>;
  /** Whether the view is in the header now; without it, always. */
  readonly isOffered?: (cluster: Cluster | undefined) => boolean;
  /** Whether the view is of no use to a user without the role root. */
  readonly needsRoot?: true;
};

export const VIEWS: readonly View[] = [
  { id: "cluster", title: "Cluster", Component: ClusterView },
  { id: "break-it", title: "Break it", Component: BreakItView, isOffered: (cluster) => cluster?.isBreakable === true, needsRoot: true },
  { id: "keys", title: "Keys", Component: KeysView },
  { id: "clients", title: "Clients", Component: ClientsView, needsRoot: true },
  { id: "members", title: "Members", Component: MembersView },
  { id: "users", title: "Users", Component: UsersView },
];
