/** The top of the page: views, the server behind the page, and the cluster's health, in one word. */
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { isQuorumIn } from "../../src/api/operator/members.js";
import { useCluster } from "../members/context.js";
import { Pebbles } from "../parts/pebbles.js";
import type { View } from "../views/views.js";
import { Logout } from "./logout.js";
import { fragmentOf } from "./route.js";
import { switchTheme } from "./theme.js";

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
          <Newcomers />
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

/** The browser lets the page call only servers that were members when it was loaded. It never reloads by itself over an unsaved draft. */
function Newcomers(): JSX.Element | null {
  const [isBarred, setBarred] = useState(false);
  useEffect(() => {
    const onBarred = (): void => setBarred(true);
    document.addEventListener("securitypolicyviolation", onBarred);
    return () => document.removeEventListener("securitypolicyviolation", onBarred);
  }, []);
  return isBarred ? (
    <button type="button" class="hot" onClick={() => location.reload()}>
      A server joined: reload
    </button>
  ) : null;
}

function ClusterState(): JSX.Element | null {
  const cluster = useCluster();
  const state = cluster?.health.state;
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
      <span class="small soft via" title="The server that this page talks to. If it dies, the page goes on with another one.">
        via {via}
      </span>
      <a class="state small" href="#cluster">
        <Pebbles have={have} of={voters.length} {...(isHalfEnough && { needed: have })} />
        <span class={state === "healthy" ? "soft" : "fire strong"}>{state}</span>
        {slow.length > 0 && <span class="soft">(slow)</span>}
      </a>
    </>
  );
}
