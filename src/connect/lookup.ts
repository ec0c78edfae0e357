/** The value of a setting, and its origin for error messages. */
export type Given = { readonly text: string; readonly where: string };
/** Looks a setting up by the name of its flag, without the dashes. */
export type Lookup = (name: string) => Given | undefined;
