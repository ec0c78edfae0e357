/** Who may do what: users with their roles, and roles with their rights. It changes nothing. */
import type { JSX } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { useMembers } from "../../members/context.ts";
import { usePoll } from "../../members/poll.ts";
import { countText } from "../../parts/format.ts";
import { shownText } from "../../parts/key-name.ts";
import { Old } from "../../parts/old.tsx";
import { useShortcuts } from "../../shell/shortcuts.ts";
import { DirectoryReader, type Role, type User } from "./directory.ts";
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
      {isRoot && <Search text={typed} onInput={setTyped} />}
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
          <Users users={now.users} none={none} more={now.moreUsers} />
          <Roles roles={now.roles} none={none} more={now.moreRoles} />
          <p class="small soft">
            <code>synod user</code> and <code>synod role</code> change them.
          </p>
        </>
      )}
    </div>
  );
}

function Search({ text, onInput }: { readonly text: string; readonly onInput: (text: string) => void }): JSX.Element {
  const box = useRef<HTMLInputElement>(null);
  useShortcuts([{ keys: ["/"], label: "Search users and roles", act: () => box.current?.focus() }]);
  return (
    <input
      ref={box}
      type="search"
      placeholder="Any part of a name"
      aria-label="Search users and roles"
      value={text}
      onInput={({ currentTarget }) => onInput(currentTarget.value)}
    />
  );
}

/** `none`: stands in place of an empty table. `more`: how many rows are left out. */
type Remarks = { readonly none: string; readonly more: number };

function Users({ users, ...remarks }: Remarks & { readonly users: readonly User[] }): JSX.Element {
  return (
    <Table title="Users" columns={["User", "Roles"]} {...remarks}>
      {users.map(({ name, roles }) => (
        <tr key={name}>
          <td class="strong">{shownText(name)}</td>
          <td>
            <ul>
              {roles.length === 0 && <li class="soft">none</li>}
              {roles.map((role) => (
                <li key={role}>{shownText(role)}</li>
              ))}
            </ul>
          </td>
        </tr>
      ))}
    </Table>
  );
}

function Roles({ roles, ...remarks }: Remarks & { readonly roles: readonly Role[] }): JSX.Element {
  return (
    <Table title="Roles" columns={["Role", "Allows"]} {...remarks}>
      {roles.map(({ name, rights }) => (
        <tr key={name}>
          <td class="strong">{shownText(name)}</td>
          <td>
            <ul>
              {rights.length === 0 && <li class="soft">nothing</li>}
              {rights.map(({ access, words, keys: [from, end] }) => (
                <li key={`${words} ${from} ${end}`}>
                  {access}: <span class="soft">{words}</span> {from !== undefined && <code>{from}</code>}
                  {end !== undefined && (
                    <>
                      <span class="soft"> to before</span> <code>{end}</code>
                    </>
                  )}
                </li>
              ))}
            </ul>
          </td>
        </tr>
      ))}
    </Table>
  );
}

type TableProps = Remarks & { readonly title: string; readonly columns: readonly string[]; readonly children: JSX.Element[] };

function Table({ title, columns, none, more, children }: TableProps): JSX.Element {
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      {children.length === 0 ? (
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
          <tbody>{children}</tbody>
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
