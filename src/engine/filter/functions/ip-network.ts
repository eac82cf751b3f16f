/**
 * Parses IP addresses and CIDR ranges by the rules of Kubernetes' CEL library. It refuses leading zeros in IPv4
 * (`010.0.0.1`), zones (`fe80::1%en0`) and IPv4-mapped IPv6 addresses (`::ffff:10.0.0.1`).
 *
 * Parsing and `contains` allocate nothing, so the fast evaluator reuses one `IpNetwork` for all records.
 */

/** The longest spelling has six groups of four digits, an IPv4 address and a prefix length. */
const TEXT_BYTES_MAX = 'ffff:ffff:ffff:ffff:ffff:ffff:255.255.255.255/128'.length;

const [DOT, SLASH, ZERO, COLON, LOWER_A] = [0x2e, 0x2f, 0x30, 0x3a, 0x61];

export type IpNotation = 'address' | 'range';

/** A CIDR range. A single address is a range whose prefix has all 32 or 128 bits. */
export class IpNetwork {
  family: 4 | 6 = 4;
  prefixLength = 0;
  /** The address in groups of 16 bits. IPv4 uses the first two groups. */
  readonly groups: Uint16Array = new Uint16Array(8);

  /** Parses the text in `bytes[start, end)`, and returns false if the text is not valid in this notation. */
  parse(notation: IpNotation, bytes: Uint8Array, start: number, end: number): boolean {
    if (end - start > TEXT_BYTES_MAX) return false;
    const addressEnd = notation === 'range' ? indexOf(SLASH, bytes, start, end) : end;
    this.family = indexOf(COLON, bytes, start, addressEnd) < addressEnd ? 6 : 4;
    const bits = this.family === 4 ? 32 : 128;
    this.prefixLength = notation === 'range' ? decimalIn(bytes, addressEnd + 1, end, bits) : bits;
    if (this.prefixLength < 0) return false;
    return this.family === 4 ? this.parseV4(bytes, start, addressEnd, 0) : this.parseV6(bytes, start, addressEnd);
  }

  /** True if every address of `other` is in this range. */
  contains(other: IpNetwork): boolean {
    if (other.family !== this.family || other.prefixLength < this.prefixLength) return false;
    for (let group = 0; 16 * group < this.prefixLength; group++)
      if (((this.groups[group]! ^ other.groups[group]!) & this.maskOf(group)) !== 0) return false;
    return true;
  }

  /** Clears the bits after the prefix, so `10.1.2.3/8` becomes `10.0.0.0/8`. */
  mask(): this {
    this.groups.set(this.groups.map((value, group) => value & this.maskOf(group)));
    return this;
  }

  /** The canonical text. IPv6 follows RFC 5952: lower case, and `::` for the first longest run of zero groups. */
  format(notation: IpNotation): string {
    if (notation === 'range') return `${this.format('address')}/${this.prefixLength}`;
    const groups = Array.from(this.groups);
    if (this.family === 4) return [groups[0]! >> 8, groups[0]! & 255, groups[1]! >> 8, groups[1]! & 255].join('.');
    const text = groups.map((group) => group.toString(16)).join(':');
    const [longestRun] = (text.match(/\b0(?::0)+\b/g) ?? []).toSorted((a, b) => b.length - a.length);
    return longestRun === undefined ? text : text.replace(new RegExp(`(?:^|:)${longestRun}(?::|$)`), '::');
  }

  /** The bits of one group that belong to the prefix. */
  private maskOf(group: number): number {
    return ~(0xffff >> Math.min(16, Math.max(0, this.prefixLength - 16 * group))) & 0xffff;
  }

  /** Writes the four octets to `firstGroup` and the group after it. */
  private parseV4(bytes: Uint8Array, start: number, end: number, firstGroup: number): boolean {
    for (let octet = 0, at = start; octet < 4; octet++) {
      const octetEnd = octet === 3 ? end : indexOf(DOT, bytes, at, end);
      const value = decimalIn(bytes, at, octetEnd, 255);
      if (value < 0) return false;
      const group = firstGroup + (octet >> 1);
      this.groups[group] = (this.groups[group]! << 8) | value;
      at = octetEnd + 1;
    }
    return true;
  }

  private parseV6(bytes: Uint8Array, start: number, end: number): boolean {
    const { groups } = this;
    const startsWithGap = start + 1 < end && bytes[start] === COLON && bytes[start + 1] === COLON;
    /** How many groups come before the `::`, or -1 without one. */
    let gap = startsWithGap ? 0 : -1;
    let count = 0;
    for (let at = startsWithGap ? start + 2 : start; at < end;) {
      const groupEnd = indexOf(COLON, bytes, at, end);
      const value = hexIn(bytes, at, groupEnd);
      if (value >= 0 && count < 8) groups[count++] = value;
      else if (groupEnd === end && count <= 6 && this.parseV4(bytes, at, end, count)) count += 2;
      else return false;
      at = groupEnd + 1;
      if (at === end) return false;
      if (gap < 0 && at < end && bytes[at] === COLON) {
        gap = count;
        at += 1;
      }
    }
    // A `::` stands for at least one group.
    if (gap < 0 ? count < 8 : count === 8) return false;
    if (gap >= 0) groups.copyWithin(gap + 8 - count, gap, count).fill(0, gap, gap + 8 - count);
    const isMappedV4 = groups[5] === 0xffff && (groups[0]! | groups[1]! | groups[2]! | groups[3]! | groups[4]!) === 0;
    return !isMappedV4;
  }
}

/** Returns undefined if the text is not valid in this notation. */
export function parseIpNetwork(notation: IpNotation, text: string): IpNetwork | undefined {
  const [network, bytes] = [new IpNetwork(), Buffer.from(text)];
  return network.parse(notation, bytes, 0, bytes.length) ? network : undefined;
}

/** Returns `end` if the byte is not there. */
function indexOf(byte: number, bytes: Uint8Array, start: number, end: number): number {
  for (let at = start; at < end; at++) if (bytes[at] === byte) return at;
  return end;
}

/** Reads a number up to `max` that has no sign and no leading zero. Returns -1 for any other text. */
function decimalIn(bytes: Uint8Array, start: number, end: number, max: number): number {
  if (start >= end || (bytes[start] === ZERO && end - start > 1)) return -1;
  let value = 0;
  for (let at = start; at < end; at++) {
    const digit = bytes[at]! - ZERO;
    value = 10 * value + digit;
    if (digit < 0 || digit > 9 || value > max) return -1;
  }
  return value;
}

/** Reads one to four hex digits. Returns -1 for any other text. */
function hexIn(bytes: Uint8Array, start: number, end: number): number {
  if (start >= end || end - start > 4) return -1;
  let value = 0;
  for (let at = start; at < end; at++) {
    const digit = bytes[at]! - ZERO;
    const letter = (bytes[at]! | 0x20) - LOWER_A;
    if (digit >= 0 && digit <= 9) value = 16 * value + digit;
    else if (letter >= 0 && letter <= 5) value = 16 * value + 10 + letter;
    else return -1;
  }
  return value;
}
