/** How a further server comes in: the command for its machine, made for this cluster as it is now. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { StatusResponse } from "../../../src/api/gen/admin_pb.ts";
import { isLocal, joinCommand, joinNeeds } from "../../../src/api/operator/join-command.ts";
import { promotesByItself } from "../../../src/api/operator/members.ts";

export function Addition({ view }: { readonly view: StatusResponse }): JSX.Element {
  const [copied, setCopied] = useState("");
  const command = joinCommand(view, undefined, false);
  const votes = promotesByItself(view) ? ", then votes by itself" : ", and votes once you promote it";
  const copy = (): void => {
    navigator.clipboard.writeText(command).then(
      () => setCopied(command),
      () => setCopied(""), // the browser said why, and the command can be selected
    );
  };
  return (
    <section aria-labelledby="addition">
      <h2 id="addition">Add a server</h2>
      {isLocal(view) ? (
        <p>
          These servers listen only on their own machine. Run this there in another terminal; in a checkout the command is{" "}
          <code>bin/synod</code>. The new server copies the data{votes}.
        </p>
      ) : (
        <p>Run this on the new machine, with its address. It copies the data{votes}.</p>
      )}
      <div class="command">
        <code>{command.split(/( )|(?<=,)/).map((word) => (word?.trim() ? <span>{word}</span> : word))}</code>
        <button type="button" disabled={navigator.clipboard === undefined} onClick={copy}>
          {copied === command ? "Copied" : "Copy"}
        </button>
      </div>
      <p>{joinNeeds(view)}</p>
      <p class="small soft">
        An odd number of voters is best. Four survive one failure, as three do, and each write needs one more of them.
      </p>
      <p class="small soft">
        To replace a server, add the new one, wait until it votes, then remove the old one. <code>synod member replace</code> does the last
        two.
      </p>
    </section>
  );
}
