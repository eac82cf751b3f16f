/**
 * Writes a certificate's subject as Kafka names its user, which is Java's form of RFC 2253: `CN=billing,O=Example`.
 * Node's own text has another order, other escapes and other names, so the certificate's bytes are read (X.690):
 *
 *   element      tag, length, content
 *   certificate  [[version?, serial, algorithm, issuer, validity, subject, …], …]
 *   subject      [part, …]           written last to first, with `,`
 *   part         [[oid, value], …]   written with `+`
 *   CRL          [[version?, algorithm, issuer, time, time?, [[serial, …], …]?, extensions?], …]
 *
 * Invariant: subjects that differ in a name, a value or their order never get the same text. Every separator in a value
 * is escaped, and bytes that aren't valid text are written in hex.
 */
import { isAscii, isUtf8 } from 'node:buffer';
import type { X509Certificate } from 'node:crypto';
import { unlessThrown } from '../core/unless-thrown.js';

interface Element {
  readonly tag: number;
  readonly content: Buffer;
  /** With the tag and the length. */
  readonly bytes: Buffer;
}

/** Java writes any other type as its OID, and the value in hex. */
const TYPE_NAMES = new Map([
  ['2.5.4.3', 'CN'],
  ['2.5.4.6', 'C'],
  ['2.5.4.7', 'L'],
  ['2.5.4.8', 'ST'],
  ['2.5.4.9', 'STREET'],
  ['2.5.4.10', 'O'],
  ['2.5.4.11', 'OU'],
  ['0.9.2342.19200300.100.1.1', 'UID'],
  ['0.9.2342.19200300.100.1.25', 'DC'],
]);
const EMAIL_OID = '1.2.840.113549.1.9.1';
const TAGS = { utf8: 0x0c, printable: 0x13, teletex: 0x14, ia5: 0x16, general: 0x1b, bmp: 0x1e, version: 0xa0 };
const [INTEGER, SEQUENCE] = [0x02, 0x30];
const SUBJECT_AT = 4;
const LONG_LENGTH = 0x80;

/** Returns undefined if the subject is empty, or isn't in DER. Such a certificate names nobody. */
export function subjectOf({ raw }: Pick<X509Certificate, 'raw'>): string | undefined {
  return unlessBroken(() => nameText(certificateFields(raw)[SUBJECT_AT]));
}

/** Returns a certificate's issuer and serial number, by which a revocation list names it. Undefined if they aren't DER. */
export function issuerAndSerialOf({ raw }: Pick<X509Certificate, 'raw'>): string | undefined {
  return unlessBroken(() => {
    const [serial, , issuer] = certificateFields(raw);
    return `${nameText(issuer)} ${serial?.content.toString('hex')}`;
  });
}

/** Returns what a revocation list (CRL) revokes, in the form of {@link issuerAndSerialOf}. Undefined if it is damaged. */
export function parseRevocationList(base64: string): string[] | undefined {
  return unlessBroken(() => {
    const fields = inside(inside(elementAt(Buffer.from(base64, 'base64')))[0]);
    const [, issuer, ...rest] = fields.slice(fields[0]!.tag === INTEGER ? 1 : 0);
    const name = nameText(issuer);
    const entries = rest.find(({ tag, content }) => tag === SEQUENCE && content.length > 0);
    return entries ? inside(entries).map((entry) => `${name} ${inside(entry)[0]!.content.toString('hex')}`) : [];
  });
}

/** Returns a certificate's fields from its serial number on. */
function certificateFields(raw: Buffer): Element[] {
  const fields = inside(inside(elementAt(raw))[0]);
  return fields.slice(fields[0]!.tag === TAGS.version ? 1 : 0);
}

function nameText(name: Element | undefined): string {
  const parts = inside(name).map((part) => inside(part).map(attributeText).join('+'));
  return parts.toReversed().join(',');
}

function unlessBroken<T>(read: () => T): T | undefined {
  return unlessThrown(read, RangeError);
}

/**
 * Converts a subject that a person has typed into Kafka's form, or returns undefined if we can't tell what was meant. A
 * text that is already in Kafka's form stays as it is. openssl's `/O=Example/CN=billing` and `O = Example, CN =
 * billing` both become `CN=billing,O=Example`.
 */
export function respelled(text: string): string | undefined {
  const given = text.replace(/^subject= ?/, '');
  const parts = given.startsWith('/') ? given.slice(1).split('/').toReversed() : splitAt(given, ',');
  if (/^\w+ = /.test(given)) parts.reverse();
  const attributes = parts.map((part) => splitAt(part, '+').map(respelledAttribute));
  return attributes.flat().includes(undefined) ? undefined : attributes.map((part) => part.join('+')).join(',');
}

/** The same parts in the other order. */
export function reversed(subject: string): string {
  return splitAt(subject, ',').toReversed().join(',');
}

function attributeText(attribute: Element): string {
  const [type, value] = inside(attribute);
  if (type === undefined || value === undefined) throw new RangeError('no value');
  const oid = oidText(type.content);
  const name = TYPE_NAMES.get(oid);
  const text = name === undefined ? undefined : textOf(value);
  return `${name ?? oid}=${text === undefined ? `#${value.bytes.toString('hex')}` : escaped(text)}`;
}

function textOf({ tag, content }: Element): string | undefined {
  if (tag === TAGS.utf8) return isUtf8(content) ? content.toString() : undefined;
  if (tag === TAGS.teletex) return content.toString('latin1');
  if (tag === TAGS.bmp) return content.length % 2 === 0 ? Buffer.from(content).swap16().toString('utf16le') : undefined;
  return [TAGS.printable, TAGS.ia5, TAGS.general].includes(tag) && isAscii(content) ? content.toString() : undefined;
}

function escaped(value: string): string {
  const special = value.replaceAll(/[,=+<>#;"\\]/g, '\\$&').replaceAll('\0', '\\00');
  return special.replaceAll(/[ \r]+/g, (run, at: number) =>
    at === 0 || at + run.length === special.length ? run.replaceAll(/./gs, '\\$&') : run,
  );
}

function oidText(content: Buffer): string {
  const arcs: bigint[] = [];
  let arc = 0n;
  for (const byte of content) {
    arc = (arc << 7n) | BigInt(byte & 0x7f);
    if (byte >= 0x80) continue;
    arcs.push(arc);
    arc = 0n;
  }
  // The first number holds two arcs.
  const [both = 0n, ...others] = arcs;
  const first = both < 80n ? both / 40n : 2n;
  return [first, both - 40n * first, ...others].join('.');
}

/** Throws a RangeError if the element is missing, empty or broken. */
function inside(element: Element | undefined): Element[] {
  if (element === undefined || element.content.length === 0) throw new RangeError('no content');
  const elements: Element[] = [];
  for (let rest = element.content; rest.length > 0; rest = rest.subarray(elements.at(-1)!.bytes.length))
    elements.push(elementAt(rest));
  return elements;
}

/** Node's own reads throw a RangeError for a length that is indefinite, too long or cut off. */
function elementAt(bytes: Buffer): Element {
  const first = bytes.readUInt8(1);
  const start = first < LONG_LENGTH ? 2 : 2 + first - LONG_LENGTH;
  const end = start + (first < LONG_LENGTH ? first : bytes.readUIntBE(2, start - 2));
  if (end > bytes.length) throw new RangeError('cut off');
  return { tag: bytes[0]!, content: bytes.subarray(start, end), bytes: bytes.subarray(0, end) };
}

/** Splits where the separator has no backslash and no quotes around it. */
function splitAt(text: string, separator: string): string[] {
  const parts = [''];
  for (const [token] of text.matchAll(/\\.|"[^"]*"|./gs)) {
    if (token === separator) parts.push('');
    else parts[parts.length - 1] += token;
  }
  return parts;
}

function respelledAttribute(text: string): string | undefined {
  const [, type, given] = /^ *([\w.]+) *= *((?:\\.|[^\\])*?) *$/s.exec(text) ?? [];
  if (type === undefined || given === undefined) return undefined;
  const name = type.toUpperCase();
  const isNamed = [...TYPE_NAMES.values()].includes(name);
  if (/^#([\da-f]{2})+$/i.test(given) && (isNamed || /^\d+(\.\d+)+$/.test(name)))
    return `${TYPE_NAMES.get(name) ?? name}=${given.toLowerCase()}`;
  // openssl writes each byte of a letter such as ü in hex.
  const value = given
    .replace(/^"(.*)"$/s, '$1')
    .replaceAll(/((?:\\[\da-f]{2})+)|\\(.)/gis, (_, hex: string | undefined, plain: string) =>
      hex === undefined ? plain : Buffer.from(hex.replaceAll('\\', ''), 'hex').toString(),
    );
  if (isNamed) return `${name}=${escaped(value)}`;
  if (name !== 'EMAILADDRESS' || !/^[ -~]{1,127}$/.test(value)) return undefined;
  return `${EMAIL_OID}=#${Buffer.from([TAGS.ia5, value.length, ...Buffer.from(value)]).toString('hex')}`;
}
