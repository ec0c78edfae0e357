/** The load, locks, watches and leases of all servers' clients. Servers are polled only while the view is visible. */
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useMembers } from "../../members/context.ts";
import { spanText } from "../../parts/format.ts";
import { Old } from "../../parts/old.tsx";
import { NeedsRoot } from "../../parts/read-only.tsx";
import { SearchBox } from "../../parts/search-box.tsx";
import { Callers } from "./callers.tsx";
import type { Found } from "./find-leases.ts";
import { Leases } from "./leases.tsx";
import { Locks } from "./locks.tsx";
import { useClients } from "./use-clients.ts";
import { Watches } from "./watches.tsx";
import "./clients.css";

/** A search reads all leases, so it waits for a pause in the typing. */
const PAUSE_MS = 250;
/** A shorter delay is not worth a sentence. */
const REST_MS_TOLD = 3000;

export function ClientsView(): JSX.Element {
  const { user, isRoot } = useMembers().identity;
  return (
    <div class="wrap clients">
      <h1>Clients: callers, locks, watches, leases</h1>
      {user === "" || isRoot ? <Searchable /> : <NeedsRoot what="This view shows the keys of all users, so it" />}
    </div>
  );
}

function Searchable(): JSX.Element {
  const [typed, setTyped] = useState("");
  const [text, setText] = useState("");
  useEffect(() => {
    const timer = setTimeout(() => setText(typed), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [typed]);
  return (
    <>
      <SearchBox label="Search clients" hint="Key, lease id or client" text={typed} onInput={setTyped} />
      <Callers text={text} />
      <Lists key={text} text={text} />
    </>
  );
}

function Lists({ text }: { readonly text: string }): JSX.Element {
  const { now, found, error, flaws } = useClients(text);
  return (
    <>
      <Old error={error} />
      {now === undefined ? (
        error === undefined && <p class="soft">{text === "" ? "Reading." : "Searching."}</p>
      ) : (
        <>
          {found !== undefined && <Limits found={found} />}
          <Locks now={now} found={found} />
          <Watches now={now} isSearch={text !== ""} flaws={flaws} />
          <Leases now={now} found={found} />
        </>
      )}
    </>
  );
}

function Limits({ found: { restMs, hasUnreadKeys } }: { readonly found: Found }): JSX.Element {
  return (
    <p class="small soft">
      {restMs > REST_MS_TOLD && `A new lock or lease may take ${spanText(Math.ceil(restMs / 1000) * 1000)} to be found. `}
      {hasUnreadKeys && "Some leases have more keys than this search reads. The view Keys searches all of them."}
    </p>
  );
}
