/** Keeps the passwords that people write into addresses out of errors and logs. */

/** From `://NAME:` to the last `@` of the line, unless the colon begins a port or the placeholder of a hint. */
const IN_URL = /(?<=:\/\/)[^\s:/[]{0,256}:(?!\d{1,5}\/?[\s,'"]|PASSWORD@).{0,4096}@/g;
/** Without a scheme a port must follow, because `user:ada@example.org` may well be a key. */
const BEFORE_ADDRESS = /(?<=^|[\s'"=])[\w.-]{1,256}:(?!\/\/)\S{1,4096}@(?=[\w.:[\]-]{1,256}:\d)/g;

/** Where an item of a list surely ends. Another space may be part of a socket's path. */
export const BETWEEN_ADDRESSES = /[,\r\n]|\s(?="?unixs?:)/i;

/** For any text, such as the message of an error: hides what looks like the login of an address. */
export function hidePasswords(text: string): string {
  return text.replace(IN_URL, "***@").replace(BEFORE_ADDRESS, "***@");
}

/** For text that was meant as an address or a list of them. It hides all before the last `@`, since a password may hold any character. */
export function withoutLogin(text: string): string {
  const hasLogin = text.split(BETWEEN_ADDRESSES).some((part) => part.includes("@") && !/^\s*unixs?:/i.test(part));
  return hasLogin ? text.replace(/^\s*(https?:\/\/)?.*@/is, "$1***@") : text;
}
