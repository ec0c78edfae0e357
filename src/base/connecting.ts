/** Servers and the commands agree on when a server is merely connecting, so that neither gives advice before it is true. */

/** How long two servers may take to find each other. Until then a missing answer does not show that one is down or cut off. */
export const CONNECTING_MS = 5000;

/** What a server says in place of advice, in that time after its start. */
export const CONNECTING = "This server is connecting to its peers.";
