/** The frame around every view: header, shortcuts, and the members' status for all. It must never know what a view shows. */
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { ClusterContext, MembersContext } from "../members/context.ts";
import type { Members } from "../members/members.ts";
import { usePoll } from "../members/poll.ts";
import { Old } from "../parts/old.tsx";
import { StoppedJobs } from "../views/keys/folder/stopped.tsx";
import { VIEWS } from "../views/views.ts";
import { Header } from "./header.tsx";
import { Help } from "./help.tsx";
import { NewHome } from "./new-home.tsx";
import { go, useRoute } from "./route.ts";
import { onShortcutKey, useShortcuts } from "./shortcuts.ts";
import "./tokens.css";
import "./base.css";
import "./shell.css";

const STATUS_EVERY_MS = 1000;

export function Shell({ members }: { readonly members: Members }): JSX.Element {
  const { value: cluster, error } = usePoll(STATUS_EVERY_MS, () => members.gather());
  usePoll(STATUS_EVERY_MS, () => members.refreshRoles());
  const route = useRoute();
  const help = useRef<HTMLDialogElement>(null);
  const main = useRef<HTMLElement>(null);
  const offered = VIEWS.filter(({ isOffered }) => isOffered?.(cluster) ?? true);
  const view = offered.find(({ id }) => id === route.view) ?? offered[0];
  // Its address still leads to a view that needs root, which then says so.
  const linked = offered.filter((one) => one === view || !(one.needsRoot && members.identity.isLimited));
  useShortcuts([
    // Each view keeps its number where another one is not offered.
    ...linked.map((one) => ({ keys: [String(VIEWS.indexOf(one) + 1)], label: "Go to a view", act: () => go(one.id) })),
    { keys: ["?"], label: "This list", act: () => help.current?.showModal() },
  ]);
  useEffect(() => {
    addEventListener("keydown", onShortcutKey);
    return () => removeEventListener("keydown", onShortcutKey);
  }, []);
  return (
    <MembersContext.Provider value={members}>
      <ClusterContext.Provider value={cluster}>
        <button type="button" class="skip" onClick={() => main.current?.focus()}>
          Skip to the content
        </button>
        <Header views={linked} shown={view?.id ?? ""} onHelp={() => help.current?.showModal()} />
        <StoppedJobs />
        <main ref={main} tabIndex={-1}>
          <Old error={error} />
          {view !== undefined && <view.Component key={view.id} argument={route.argument} />}
        </main>
        <NewHome />
        <Help dialog={help} />
      </ClusterContext.Provider>
    </MembersContext.Provider>
  );
}
