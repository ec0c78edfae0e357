/** The path of a call, under which its handler and the rules for it are found. */

/** As generated code describes a call, whatever its kind. */
type Method = { readonly parent: { readonly typeName: string }; readonly name: string };

/** Such as `/synod.Admin/Status`. */
export function pathOf({ parent, name }: Method): string {
  return `/${parent.typeName}/${name}`;
}
