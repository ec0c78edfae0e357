/** Who may do what: users with their roles, and roles with their rights. It changes nothing. */
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useMembers } from "../../members/context.js";
import { usePoll } from "../../members/poll.js";
import { countText } from "../../parts/format.js";
import { shownText } from "../../parts/key-name.js";
import { ReadOnly } from "../../parts/read-only.js";
import { type Directory, type Role, readDirectory, type User } from "./directory.js";
import "./users.css";

const EVERY_MS = 1000;

export function UsersView(): JSX.Element {
  const members = useMembers();
  const { isLimited, isRoot, user } = members.identity;
  const [part, setPart] = useState("");
  const subject = `${isRoot} ${isLimited} ${part}`;
  const kept = useMemo<{ directory?: Directory }>(() => ({}), [subject]);
  const read = async (): Promise<Directory | undefined> => {
    if (user === "" || isRoot || isLimited) {
      kept.directory = await readDirectory(members, part, kept.directory);
    }
    return kept.directory;
  };
  const { value: now, error } = usePoll(EVERY_MS, read, subject);
  return (
    <div class="wrap users">
      <h1>Users and roles</h1>
      {now?.isEnabled === false && (
        <p class="note">
          Users are off: every client may read and change every key. <code>synod auth enable</code> turns them on.
        </p>
      )}
      {isLimited ? <p class="note">These are your own rights. To see those of others, you need the role root.</p> : <ReadOnly />}
      {error instanceof Error && (
        <p class="note hot" role="status">
          Users and roles cannot be read now: {error.message}
        </p>
      )}
      {isRoot && (
        <input
          type="search"
          placeholder="Any part of a name"
          aria-label="Search users and roles"
          value={part}
          onInput={({ currentTarget }) => setPart(currentTarget.value)}
        />
      )}
      {now !== undefined && (isRoot || isLimited) && (
        <>
          <Users users={now.users} />
          <Roles roles={now.roles} />
          <p class="small soft">
            {now.more > 0 && `${countText(now.more)} more are not shown: search for a name. `}
            <code>synod user</code> and <code>synod role</code> change them.
          </p>
        </>
      )}
    </div>
  );
}

function Users({ users }: { readonly users: readonly User[] }): JSX.Element {
  return (
    <Table title="Users" columns={["User", "Roles"]}>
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

function Roles({ roles }: { readonly roles: readonly Role[] }): JSX.Element {
  return (
    <Table title="Roles" columns={["Role", "Allows"]}>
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

type TableProps = { readonly title: string; readonly columns: readonly string[]; readonly children: JSX.Element[] };

function Table({ title, columns, children }: TableProps): JSX.Element {
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      {children.length === 0 ? (
        <p class="soft">None.</p>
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
    </section>
  );
}
