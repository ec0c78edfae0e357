/** Certificates, each with the verdicts of Synod and of etcd. All are for alice and 127.0.0.1, as a client and as a server, unless a row differs. */
import "@abraham/reflection";
import { KeyObject, randomBytes, sign, webcrypto } from "node:crypto";
import * as x509 from "@peculiar/x509";
import { inside, valuesIn } from "../../../src/grpc/tls/der.ts";

type Keys = webcrypto.CryptoKeyPair;
export type Made = { readonly name: x509.Name; readonly keys: Keys; readonly pem: string; readonly by: Made | undefined };
type Wish = {
  readonly by?: Made;
  readonly keys?: Keys;
  /** They replace the usual extensions of their kinds. */
  readonly with?: readonly x509.Extension[];
  readonly signing?: { readonly hash?: string };
  readonly notBefore?: Date;
  readonly notAfter?: Date;
};

/** `true`: admitted. A pattern: refused, and Synod's words match it. */
export type Verdict = true | RegExp;
export type Row = {
  readonly title: string;
  /** What the other end sends: its certificate first. */
  readonly shown: readonly Made[];
  readonly synod: Verdict;
  /** Where a server gets another verdict than a caller. */
  readonly asServer?: Verdict;
  /** Only where etcd's verdict differs from Synod's. */
  readonly etcd?: { readonly asCaller: boolean; readonly asServer: boolean };
};

const EC = { name: "ECDSA", namedCurve: "P-256" };
const rsa = (modulusLength: number, name = "RSASSA-PKCS1-v1_5") => ({
  name,
  modulusLength,
  publicExponent: Uint8Array.of(1, 0, 1),
  hash: "SHA-256",
});
const keysOf = (kind: webcrypto.Algorithm) => webcrypto.subtle.generateKey(kind, true, ["sign", "verify"]) as Promise<Keys>;
const [LONG_AGO, PAST, FUTURE] = [new Date("2019-01-01"), new Date("2020-01-01"), new Date("2120-01-01")];
const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
const { keyEncipherment, digitalSignature, keyCertSign } = x509.KeyUsageFlags;

export const raw = (id: string, hex: string, isCritical = true) => new x509.Extension(id, isCritical, Buffer.from(hex, "hex"));
export const uses = (...ids: string[]) => new x509.ExtendedKeyUsageExtension(ids);
const bits = (flags: number) => new x509.KeyUsagesExtension(flags, true);
const isCa = (pathLength?: number) => new x509.BasicConstraintsExtension(true, pathLength, true);
export const hosts = (...names: string[]) =>
  new x509.SubjectAlternativeNameExtension([
    { type: "ip", value: "127.0.0.1" },
    ...names.map((value) => ({ type: "dns" as const, value })),
  ]);
const UNKNOWN = raw("1.3.6.1.4.1.55555.1", "0500");
/** Permits the DNS names under `etcd`. */
const ONLY_ETCD = raw("2.5.29.30", "300aa0083006820465746364");

/** The name that a dialled server must have. */
export const SERVER_NAME = "db.etcd";

async function make(subject: string | x509.Name, usual: readonly x509.Extension[], wish: Wish): Promise<Made> {
  const { by, keys = await keysOf(EC), with: more = [], signing, notBefore = LONG_AGO, notAfter = FUTURE } = wish;
  const name = typeof subject === "string" ? new x509.Name(subject) : subject;
  const signingKey = (by?.keys ?? keys).privateKey;
  const certificate = await x509.X509CertificateGenerator.create({
    ...{ serialNumber: `01${randomBytes(8).toString("hex")}`, subject: name, issuer: by?.name ?? name, notBefore, notAfter },
    ...{
      publicKey: keys.publicKey,
      signingKey,
      signingAlgorithm: { hash: "SHA-256", saltLength: 32, ...signingKey.algorithm, ...signing },
    },
    extensions: [...usual.filter(({ type }) => !more.some((one) => one.type === type)), ...more],
  });
  return { name, keys, by, pem: `${certificate.toString("pem")}\n` };
}

export const leaf = (wish: Wish, name = "CN=alice") => make(name, [hosts(SERVER_NAME), uses(serverAuth, clientAuth)], wish);
export const ca = (name: string, wish: Wish = {}) => make(`CN=${name}`, [isCa()], wish);

/** `made` in version 1 of X.509, which has no extensions. Its signer's key is on P-256. */
function asVersion1(made: Made): Made {
  const der = (tag: number, content: Buffer): Buffer => {
    const { length } = content;
    return Buffer.concat([
      Buffer.from([tag, ...(length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length])]),
      content,
    ]);
  };
  const [body] = inside(valuesIn(Buffer.from(new x509.X509Certificate(made.pem).rawData))[0]);
  const fields = inside(body)
    .slice(1, 7)
    .map(({ tag, content }) => der(tag, content));
  const signed = der(0x30, Buffer.concat(fields));
  const signature = sign("sha256", signed, KeyObject.from((made.by ?? made).keys.privateKey));
  const whole = der(0x30, Buffer.concat([signed, ...fields.slice(1, 2), der(0x03, Buffer.concat([Buffer.of(0), signature]))]));
  return { ...made, pem: `${new x509.X509Certificate(whole).toString("pem")}\n` };
}

/** The file of authorities, which the rows add to. */
export const TRUSTED: Made[] = [];
function trusted(made: Made): Made {
  TRUSTED.push(made);
  return made;
}

/** `made`, and the issuers above it that are not in the file. */
function chainOf(made: Made): readonly Made[] {
  const chain = [made];
  for (const { by } of chain) {
    chain.push(...(by === undefined || TRUSTED.includes(by) ? [] : [by]));
  }
  return chain;
}

const [RSA, OTHER_RSA] = [await keysOf(rsa(2048)), await keysOf(rsa(2048))];
const root = trusted(await ca("root"));
const keyId = await x509.SubjectKeyIdentifierExtension.create(OTHER_RSA.publicKey);
const [older, newer] = [trusted(await ca("twin", { keys: RSA })), trusted(await ca("twin", { keys: OTHER_RSA, with: [keyId] }))];
const [ecOlder, ecNewer] = [trusted(await ca("ec twin")), trusted(await ca("ec twin"))];
const lapsed = trusted(await ca("renewed", { notAfter: PAST }));
trusted(await ca("renewed", { keys: lapsed.keys }));
const [stranger, issuing] = [await ca("stranger"), await ca("issuing", { by: root })];
const lapsedIssuing = await ca("issuing", { by: root, keys: issuing.keys, notAfter: PAST });
const constrained = await ca("constrained", { by: root, with: [ONLY_ETCD] });
const pinned = trusted(await leaf({ by: stranger }, "O=pinned, CN=alice"));
/** A valid pair for the servers, and one that has expired. */
export const [GOOD, EXPIRED] = [await leaf({ by: root }), await leaf({ by: root, notAfter: PAST })];
/** A user's name that comes first, and so does not count. */
export const NAMED_FIRST = await leaf({ by: root }, "CN=alice, CN=Users");
export const NAMED_LAST = await leaf({ by: root }, "CN=Users, CN=alice");

/** OpenSSL refuses every certificate with this, so that only Synod's own checks stand between it and the data. */
const ENCIPHERS = bits(keyEncipherment);
const UNTRUSTED = /signed by an authority that is not trusted/;
const NO_CA = /key usage does not include certificate signing/;
const WRONG_USE = /is not made for this use/;

const row = (title: string, made: Made, synod: Verdict, more: Partial<Row> = {}): Row => ({ title, shown: chainOf(made), synod, ...more });

/** A row as it is, and again with a key usage that OpenSSL refuses. */
async function twice(title: string, wish: Wish, synod: Verdict, more: Partial<Row> = {}): Promise<readonly Row[]> {
  const enciphering = await leaf({ keys: RSA, ...wish, with: [...(wish.with ?? []), ENCIPHERS] });
  return [row(title, await leaf(wish), synod, more), row(`${title}; only keyEncipherment`, enciphering, synod, more)];
}

const under = async (name: string, wish: Wish): Promise<Wish> => ({ by: await ca(name, { by: root, ...wish }) });
const underTrusted = async (name: string, wish: Wish): Promise<Wish> => ({ by: trusted(await ca(name, wish)) });

const ADMITTED = [
  ...(await twice("an ordinary certificate", { by: root }, true)),
  ...(await twice("the first of two CAs of one name", { by: older }, true)),
  ...(await twice("the second, which has a key identifier", { by: newer }, true)),
  ...(await twice("the first of two such CAs on a curve", { by: ecOlder }, true)),
  ...(await twice("the second on a curve", { by: ecNewer }, true)),
  ...(await twice("an issuing CA under the second", await under("below twin", { by: newer }), true)),
  ...(await twice("a CA that is there expired, and renewed", { by: lapsed }, true)),
  ...(await twice("an issuing CA that is sent along", { by: issuing }, true)),
  ...(await twice("an issuing CA that is trusted without its root", await underTrusted("alone", { by: stranger }), true)),
  ...(await twice("a path length that just suffices", await under("last", await underTrusted("one", { with: [isCa(1)] })), true)),
  ...(await twice("a root of version 1", { by: trusted(asVersion1(await ca("old"))) }, true)),
  ...(await twice("a CA with Ed25519", await underTrusted("edwards", { keys: await keysOf({ name: "Ed25519" }) }), true)),
  ...(await twice("any extended key usage", { by: root, with: [uses("2.5.29.37.0")] }, true)),
  ...(await twice("a key identifier that no CA has", { by: root, with: [new x509.AuthorityKeyIdentifierExtension("0102")] }, true)),
  ...(await twice("Netscape's type for e-mail", { by: root, with: [raw("2.16.840.1.113730.1.1", "03020520", false)] }, true)),
  row("a certificate that is itself in the file", pinned, true),
  row("several common names", NAMED_LAST, true),
  row("RSA-PSS", await leaf(await underTrusted("pss", { keys: await keysOf(rsa(2048, "RSA-PSS")) })), true),
  row("a name that the CA's constraints permit", await leaf({ by: constrained }), true),
  row("a wildcard", await leaf({ by: root, with: [hosts("*.etcd")] }), true),
  row("an issuing CA that is sent expired, and renewed", GOOD, true, { shown: [await leaf({ by: issuing }), lapsedIssuing, issuing] }),
];

const REFUSED = [
  ...(await twice("an unknown CA", { by: stranger }, UNTRUSTED)),
  ...(await twice("a stranger with the name of two trusted CAs", { by: await ca("ec twin") }, UNTRUSTED)),
  ...(await twice("an issuing CA with a forged signature", await under("forged", { by: { ...root, keys: stranger.keys } }), UNTRUSTED)),
  ...(await twice("self-signed", {}, UNTRUSTED)),
  ...(await twice("expired", { by: root, notAfter: PAST }, /certificate has expired/)),
  ...(await twice("not valid yet", { by: root, notBefore: new Date("2119-01-01") }, /is not valid yet/)),
  ...(await twice("an expired issuing CA", { by: lapsedIssuing }, /"CN=issuing", that has expired/)),
  ...(await twice("an expired root", await underTrusted("over", { notAfter: PAST }), /"CN=over", that has expired/)),
  ...(await twice("signed by a user", { by: await leaf({ by: root }, "CN=bob") }, /"CN=bob", that may not sign/)),
  ...(await twice("signed by a user of version 1", { by: asVersion1(await leaf({ by: root }, "CN=bob")) }, /"CN=bob", that may not sign/)),
  ...(await twice("signed by a user who is in the file", { by: pinned }, /that may not sign/)),
  ...(await twice("an issuing CA without keyCertSign", await under("signless", { with: [bits(digitalSignature)] }), NO_CA)),
  ...(await twice("a root without keyCertSign", await underTrusted("mute", { with: [bits(digitalSignature)] }), /that may not sign/)),
  ...(await twice("a root without CA:TRUE", { by: trusted(await make("CN=bare", [bits(keyCertSign)], {})) }, /that may not sign/)),
  ...(await twice("a path that is too long", await under("extra", await underTrusted("none", { with: [isCa(0)] })), /path length/)),
  ...(await twice(
    "a name outside the CA's constraints",
    { by: constrained, with: [hosts(SERVER_NAME, "a.example")] },
    /subtree violation/,
  )),
  ...(await twice("for code signing", { by: root, with: [uses("1.3.6.1.5.5.7.3.3")] }, WRONG_USE)),
  ...(await twice("an issuing CA for code signing", await under("code", { with: [uses("1.3.6.1.5.5.7.3.3")] }), WRONG_USE)),
  ...(await twice("a root for code signing", await underTrusted("code root", { with: [uses("1.3.6.1.5.5.7.3.3")] }), WRONG_USE)),
  ...(await twice("an unknown critical extension", { by: root, with: [UNKNOWN] }, /critical extension/)),
  ...(await twice("the same in an issuing CA", await under("odd", { with: [UNKNOWN] }), /"CN=odd", that has a critical extension/)),
  ...(await twice("the same in a root", await underTrusted("odd root", { with: [UNKNOWN] }), /that has a critical extension/)),
  ...(await twice("SHA-1", { by: root, signing: { hash: "SHA-1" } }, /weak or unusual hash/)),
  ...(await twice("SHA-1 on an issuing CA", await under("weak", { signing: { hash: "SHA-1" } }), /weak or unusual hash/)),
  ...(await twice("an extension twice", { by: root, keys: RSA, with: [uses(clientAuth, serverAuth), uses(clientAuth)] }, /is malformed/)),
  ...(await twice(
    "the CA's name in another encoding",
    { by: { ...root, name: new x509.Name([{ CN: [{ utf8String: "root" }] }]) } },
    /encoded/,
  )),
  row("an issuing CA that is not sent", GOOD, UNTRUSTED, { shown: [await leaf({ by: issuing })] }),
  row("for servers only", await leaf({ by: root, with: [uses(serverAuth)] }), WRONG_USE, { asServer: true }),
  row("for clients only", await leaf({ by: root, with: [uses(clientAuth)] }), true, { asServer: WRONG_USE }),
  row("another host", await leaf({ by: root, with: [hosts("db2.etcd")] }), true, { asServer: /is for .*db2.*not for this address/ }),
  row("a part of a wildcard", await leaf({ by: root, with: [hosts("d*.etcd")] }), true, { asServer: /not for this address/ }),
  row("a wildcard one level down", await leaf({ by: root, with: [hosts("*.db.etcd")] }), true, { asServer: /not for this address/ }),
];

const DIFFERING = [
  row(
    "a CA with a short RSA key, and only dataEncipherment",
    await leaf({
      ...(await under("short", { keys: await keysOf(rsa(1024)) })),
      keys: RSA,
      with: [bits(x509.KeyUsageFlags.dataEncipherment)],
    }),
    /less than 2048 bits in its chain, so OpenSSL must accept it/,
    { etcd: { asCaller: true, asServer: true } },
  ),
  row(
    "name constraints, and only dataEncipherment",
    await leaf({ by: constrained, keys: RSA, with: [bits(x509.KeyUsageFlags.dataEncipherment)] }),
    /constraints in its chain, so OpenSSL must accept it.*purpose/,
    {
      etcd: { asCaller: true, asServer: true },
    },
  ),
  row("the host only as a common name", await leaf({ by: root, with: [hosts()] }, `CN=${SERVER_NAME}, CN=alice`), true, {
    etcd: { asCaller: true, asServer: false },
  }),
];

export const ROWS: readonly Row[] = [...ADMITTED, ...REFUSED, ...DIFFERING];

/** The files of whoever shows `chain`. */
export function pairOf(chain: readonly Made[]): { readonly cert: string; readonly key: string } {
  const key = KeyObject.from((chain[0] ?? GOOD).keys.privateKey).export({ type: "pkcs8", format: "pem" });
  return { cert: chain.map(({ pem }) => pem).join(""), key: key.toString() };
}
