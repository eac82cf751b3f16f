/**
 * The functions on IP addresses and CIDR ranges, with the names of Kubernetes' CEL library. The value of an address or
 * a range is its canonical text, so `ip("2001:DB8::1")` is the string "2001:db8::1".
 */
import { type CelFunction, type Cost, overload, type Parameter } from './declaration.js';
import { type IpNetwork, type IpNotation, parseIpNetwork } from './ip-network.js';
import { TEXT, textFor } from './parameters.js';
import { addSurcharge } from './surcharge.js';

/** The functions that give an address or a range. */
export const IP_NOTATIONS: ReadonlyMap<string, IpNotation> = new Map([
  ['ip', 'address'],
  ['cidr', 'range'],
  ['masked', 'range'],
]);

const ADDRESS_RULE = 'an IPv4 or IPv6 address without leading zeros in IPv4, a port, a zone or the prefix `::ffff:`';
const ADDRESS = networkIn('address', `It takes ${ADDRESS_RULE}`);
const RANGE = networkIn('range', `It takes ${ADDRESS_RULE}, then a slash and a prefix length up to 32 or 128`);

/** The cost of the functions that have an optimized implementation in `fast-bodies.ts`. */
const FAST_COST: Cost = { work: 64, score: 60, growth: 1 };
const SURCHARGE = 768;
/** `ip` has a fast body for IPv4, so such a call is charged this much less than half of its work. */
const IPV4_REBATE = 192;
/** `growth` is 2 because the canonical text can be longer: `1::2:3:4:5:6:7` becomes `1:0:2:3:4:5:6:7`. */
const COST: Cost = { work: 768, surcharge: SURCHARGE, score: 250, growth: 2 };

const UNSPECIFIED = ranges('0.0.0.0/32', '::/128');
const LOOPBACK = ranges('127.0.0.0/8', '::1/128');
const LINK_LOCAL_UNICAST = ranges('169.254.0.0/16', 'fe80::/10');
/** The third digit of an IPv6 multicast address holds flags, and the fourth digit is the scope. */
const LINK_LOCAL_MULTICAST = ranges('224.0.0.0/24', ...Array.from('0123456789abcdef', (flags) => `ff${flags}2::/16`));
const MULTICAST_OR_BROADCAST = ranges('224.0.0.0/4', 'ff00::/8', '255.255.255.255/32');
const NOT_GLOBAL_UNICAST = [...UNSPECIFIED, ...LOOPBACK, ...LINK_LOCAL_UNICAST, ...MULTICAST_OR_BROADCAST];

export const IP_FUNCTIONS: readonly CelFunction[] = [
  {
    name: 'cidr',
    form: 'function',
    description: 'a range of IP addresses, such as "10.0.0.0/8"',
    example: { call: 'cidr("2001:DB8:0::/32")', gives: '"2001:db8::/32"' },
    completion: '"|"',
    isConversion: true,
    cost: COST,
    overloads: [overload([RANGE], 'a string', (range) => range.format('range'))],
  },
  {
    name: 'containsIP',
    form: 'method',
    description: 'whether the range has this IP address',
    example: { call: 'cidr("10.0.0.0/8").containsIP(ip)', payload: '{"ip":"10.1.2.3"}', gives: 'true' },
    completion: '|',
    cost: FAST_COST,
    overloads: [overload([RANGE, ADDRESS], 'a condition', (range, address) => range.contains(address))],
  },
  {
    name: 'containsCIDR',
    form: 'method',
    description: 'whether the range has every address of another range',
    example: { call: 'cidr("10.0.0.0/8").containsCIDR(subnet)', payload: '{"subnet":"10.1.0.0/16"}', gives: 'true' },
    completion: '|',
    cost: FAST_COST,
    overloads: [overload([RANGE, RANGE], 'a condition', (range, other) => range.contains(other))],
  },
  {
    name: 'ip',
    form: 'function',
    description: 'an IP address, which equals its other spellings',
    example: { call: 'ip(client)', payload: '{"client":"2001:DB8:0::1"}', gives: 'ip("2001:db8::1")' },
    isConversion: true,
    cost: { ...COST, surcharge: -IPV4_REBATE },
    overloads: [
      overload([ADDRESS], 'a string', (address) => {
        if (address.family !== 4) addSurcharge(SURCHARGE + IPV4_REBATE);
        return address.format('address');
      }),
    ],
  },
  {
    name: 'isIP',
    form: 'function',
    description: 'whether a string is an IP address',
    example: { call: 'isIP(client)', payload: '{"client":"example.com"}', gives: 'false' },
    cost: FAST_COST,
    overloads: [overload([TEXT], 'a condition', (text) => parseIpNetwork('address', text) !== undefined)],
  },
  {
    name: 'isCIDR',
    form: 'function',
    description: 'whether a string is a range of IP addresses',
    example: { call: 'isCIDR(subnet)', payload: '{"subnet":"10.1.0.0/16"}', gives: 'true' },
    cost: FAST_COST,
    overloads: [overload([TEXT], 'a condition', (text) => parseIpNetwork('range', text) !== undefined)],
  },
  {
    name: 'ip.isCanonical',
    form: 'function',
    description: 'whether an IP address has its canonical spelling',
    example: { call: 'ip.isCanonical(client)', payload: '{"client":"2001:DB8::1"}', gives: 'false' },
    cost: COST,
    overloads: [
      overload([{ ...ADDRESS, read: TEXT.read }], 'a condition', (text) => {
        const address = parseIpNetwork('address', text);
        return address && address.format('address') === text;
      }),
    ],
  },
  {
    name: 'family',
    form: 'method',
    description: '4 for an IPv4 address, and 6 for an IPv6 address',
    example: { call: 'ip("::1").family()', gives: '6' },
    cost: COST,
    overloads: [overload([ADDRESS], 'an integer', ({ family }) => BigInt(family))],
  },
  addressTest('isUnspecified', 'is 0.0.0.0 or ::', '0.0.0.0', UNSPECIFIED, true),
  addressTest('isLoopback', 'is a loopback address', '127.0.0.1', LOOPBACK, true),
  addressTest('isLinkLocalUnicast', 'is link-local unicast', 'fe80::1', LINK_LOCAL_UNICAST, true),
  addressTest('isLinkLocalMulticast', 'is link-local multicast', 'ff02::1', LINK_LOCAL_MULTICAST, true),
  addressTest('isGlobalUnicast', 'is global unicast, as private ones are too', '10.0.0.1', NOT_GLOBAL_UNICAST, false),
  {
    name: 'prefixLength',
    form: 'method',
    description: 'the number after the slash of a range of IP addresses',
    example: { call: 'cidr("10.0.0.0/8").prefixLength()', gives: '8' },
    cost: COST,
    overloads: [overload([RANGE], 'an integer', ({ prefixLength }) => BigInt(prefixLength))],
  },
  {
    name: 'masked',
    form: 'method',
    description: 'the range of IP addresses with zeros after its prefix',
    example: { call: 'cidr("10.1.2.3/8").masked()', gives: 'cidr("10.0.0.0/8")' },
    cost: COST,
    overloads: [overload([RANGE], 'a string', (range) => range.mask().format('range'))],
  },
];

/** A parameter that takes a string in this notation. The type checker refuses an invalid literal, showing `rule`. */
function networkIn(notation: IpNotation, rule: string): Parameter<IpNetwork> {
  const parse = (text: string | undefined): IpNetwork | undefined =>
    text === undefined ? undefined : parseIpNetwork(notation, text);
  return { ...textFor(parse, rule), name: notation, read: (value) => parse(TEXT.read(value)) };
}

function ranges(...texts: string[]): IpNetwork[] {
  return texts.map((text) => parseIpNetwork('range', text)!);
}

/** Declares a method that returns `ifInside` for an address in one of the ranges `within`, and else the opposite. */
function addressTest(name: string, says: string, example: string, within: IpNetwork[], ifInside: boolean): CelFunction {
  const test = (address: IpNetwork): boolean => within.some((range) => range.contains(address)) === ifInside;
  return {
    name,
    form: 'method',
    description: `whether the IP address ${says}`,
    example: { call: `ip("${example}").${name}()`, gives: 'true' },
    cost: COST,
    overloads: [overload([ADDRESS], 'a condition', test)],
  };
}
