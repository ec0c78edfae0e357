/** Who may do what: users with their roles, and roles with their rights. It changes nothing. */
import type { ComponentChildren, JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useMembers } from "../../members/context.ts";
import { usePoll } from "../../members/poll.ts";
import { countText } from "../../parts/format.ts";
import { shownText } from "../../parts/key-name.ts";
import { Old } from "../../parts/old.tsx";
import { SearchBox } from "../../parts/search-box.tsx";
import { DirectoryReader, type Right } from "./directory.ts";
import "./users.css";

const EVERY_MS = 1000;

export function UsersView(): JSX.Element {
  const members = useMembers();
  const { isLimited, isRoot, token } = members.identity;
  const [typed, setTyped] = useState("");
  // A user who has lost the role root has no box in which to clear the search.
  const part = isRoot ? typed : "";
  const reader = useMemo(() => new DirectoryReader(members), [isRoot, isLimited]);
  const { value: now, error } = usePoll(EVERY_MS, (signal) => reader.read(part, signal), `${isRoot} ${isLimited} ${part}`);
  const none = part === "" ? "None." : "None matches.";
  return (
    <div class="wrap users">
      <h1>Users and roles</h1>
      {isRoot && <SearchBox label="Search users and roles" hint="Any part of a name" text={typed} onInput={setTyped} />}
      {now?.isEnabled === false && (
        <p class="note">
          Authentication is disabled: every client that the servers admit may read and change every key. <code>synod auth enable</code>{" "}
          enables it, once there is a user root.
        </p>
      )}
      {isLimited && <p class="note">These are your own rights. To see those of others, you need the role root.</p>}
      {token === "" && (
        <p class="small soft">
          To see users and roles, open the address that <code>synod console</code> prints.
        </p>
      )}
      <Old error={error} />
      {now === undefined && error === undefined && <p class="soft">Reading.</p>}
      {now !== undefined && (isRoot || isLimited) && (
        <>
          <Table
            columns={["User", "Roles"]}
            rows={now.users.map(({ name, roles }) => ({ name, items: roles.map(shownText) }))}
            none={none}
            more={now.moreUsers}
          />
          <Table
            columns={["Role", "Allows"]}
            rows={now.roles.map(({ name, rights }) => ({ name, items: rights.map(inWords) }))}
            none={none}
            more={now.moreRoles}
          />
          <p class="small soft">
            <code>synod user</code> and <code>synod role</code> change them.
          </p>
        </>
      )}
    </div>
  );
}

function inWords({ access, words, keys: [from, end] }: Right): JSX.Element {
  return (
    <>
      {access}: <span class="soft">{words}</span> {from !== undefined && <code>{from}</code>}
      {end !== undefined && (
        <>
          <span class="soft"> to before</span> <code>{end}</code>
        </>
      )}
    </>
  );
}

type TableProps = {
  readonly columns: readonly [string, string];
  readonly rows: ReadonlyArray<{ readonly name: string; readonly items: readonly ComponentChildren[] }>;
  /** Stands in place of an empty table. */
  readonly none: string;
  /** How many rows are left out. */
  readonly more: number;
};

function Table({ columns, rows, none, more }: TableProps): JSX.Element {
  const title = `${columns[0]}s`;
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      {rows.length === 0 ? (
        <p class="soft">{none}</p>
      ) : (
        <table>
          <thead>
            <tr>
              {columns.map((column) => (
                <th key={column}>{column}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map(({ name, items }) => (
              <tr key={name}>
                <td class="strong">{shownText(name)}</td>
                <td>
                  <ul>
                    {items.length === 0 && <li class="soft">none</li>}
                    {items.map((item, index) => (
                      <li key={index}>{item}</li>
                    ))}
                  </ul>
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {more > 0 && (
        <p class="small soft">
          {countText(more)} more {more === 1 ? "is" : "are"} not shown: search for a name.
        </p>
      )}
    </section>
  );
}
