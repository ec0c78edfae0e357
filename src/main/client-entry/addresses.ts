/** The first release's helpers for addresses. Their types are spelled out, so that the parser's own may change. */
import * as address from "../../base/address.js";

/** @deprecated `canonical` is `host:port` as it is dialled. */
export type Address = { readonly host: string; readonly port: number; readonly canonical: string };
/** @deprecated Why a text is not an address, and what is allowed. */
export type AddressProblem = { readonly problem: string; readonly allowed: string };
/** @deprecated `allowScheme` drops `http://` before the address. */
export type AddressOptions = { readonly defaultPort?: number; readonly allowScheme?: boolean };

/** @deprecated `connect` takes addresses as text, and checks them. */
export const parseAddress: (text: string, options?: AddressOptions) => Address | AddressProblem = address.parseAddress;
/** @deprecated Gives `host:port`, IPv6 in brackets. */
export const joinAddress: (host: string, port: number) => string = address.joinAddress;
/** @deprecated Whether `host` reaches only this machine. */
export const isLoopback: (host: string) => boolean = address.isLoopback;
/** @deprecated Whether `host` means every interface. */
export const isWildcard: (host: string) => boolean = address.isWildcard;
