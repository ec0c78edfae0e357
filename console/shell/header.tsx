/** The top of the page: views, the server behind the page, and the cluster's health, in one word. */
import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { runs } from "../../src/api/operator/gather.ts";
import { isQuorumIn } from "../../src/api/operator/members.ts";
import { useCluster } from "../members/context.ts";
import { Pebbles } from "../parts/pebbles.tsx";
import type { View } from "../views/views.ts";
import { Logout } from "./logout.tsx";
import { fragmentOf } from "./route.ts";
import { switchTheme } from "./theme.ts";

type Props = {
  readonly views: readonly View[] /** The id of the view on the page. */;
  readonly shown: string;
  readonly onHelp: () => void;
};

export function Header({ views, shown, onHelp }: Props): JSX.Element {
  return (
    <header>
      <div class="wrap">
        <a class="brand" href="#cluster">
          Synod
        </a>
        <nav aria-label="Views">
          {views.map(({ id, title }) => (
            <a key={id} href={fragmentOf(id)} aria-current={id === shown ? "page" : undefined}>
              {title}
            </a>
          ))}
        </nav>
        <div class="where">
          <ClusterState />
          <Logout />
          <button type="button" class="bare" aria-label="Light or dark" title="Light or dark" onClick={switchTheme}>
            ◐
          </button>
          <button
            type="button"
            class="bare"
            aria-label="Keyboard shortcuts and words"
            title="Keyboard shortcuts and words"
            onClick={onHelp}
          >
            ?
          </button>
        </div>
      </div>
    </header>
  );
}

function ClusterState(): JSX.Element | null {
  const cluster = useCluster();
  // From here a cluster that is blocked looks like one that is out of reach.
  const state = cluster?.rows.some(runs) === false ? "no answer" : cluster?.health.state;
  useEffect(() => {
    document.title = state === undefined || state === "healthy" ? "Synod" : `${state.charAt(0).toUpperCase()}${state.slice(1)}: Synod`;
  }, [state]);
  if (cluster === undefined) {
    return null;
  }
  const { rows, via, slow } = cluster;
  const view = rows.find(({ endpoint }) => endpoint === via)?.status;
  const voters = view?.voters ?? [];
  const have = voters.filter(({ live }) => live).length;
  const isHalfEnough = view !== undefined && have * 2 === voters.length && isQuorumIn(view, ({ live }) => live);
  return (
    <>
      {view !== undefined && (
        <span class="small soft via" title="The server that this page talks to. If it dies, the page goes on with another one.">
          via {via}
        </span>
      )}
      <a class="state small" href="#cluster">
        <Pebbles have={have} of={voters.length} {...(isHalfEnough && { needed: have })} />
        <span class={state === "healthy" ? "soft" : "fire strong"}>{state}</span>
        {slow.length > 0 && <span class="soft">(slow)</span>}
      </a>
    </>
  );
}
