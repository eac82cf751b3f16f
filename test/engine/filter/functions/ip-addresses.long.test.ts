/** IP addresses and ranges follow Kubernetes' rules, and agree with Python's `ipaddress` on random texts. */
import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { createCall, applyCall } from '../../../../src/engine/filter/functions/call.js';
import { calleeNamed } from '../../../../src/engine/filter/functions/table.js';
import { agreedVerdict } from '../../../support/filter/function-examples.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { randomIpTexts } from '../../../support/random/random-addresses.js';
import { Seeded } from '../../../support/random/seeded.js';

/**
 * Answers each call, with null for an error. Python takes more than Kubernetes does, so the script first refuses zones,
 * IPv4-mapped addresses, and prefix lengths that are netmasks or have a leading zero.
 */
const PYTHON = `
import ipaddress, json, re, sys

def address(text):
    parsed = ipaddress.ip_address(text)
    if '%' in text or getattr(parsed, 'ipv4_mapped', None) is not None:
        raise ValueError(text)
    return parsed

def interface(text):
    host, _, length = text.partition('/')
    address(host)
    if not re.fullmatch('0|[1-9][0-9]*', length):
        raise ValueError(text)
    return ipaddress.ip_interface(text)

def is_global_unicast(a):
    return not (a.is_unspecified or a.is_loopback or a.is_multicast or a.is_link_local or str(a) == '255.255.255.255')

def is_subnet(inner, outer):
    return inner.version == outer.version and inner.subnet_of(outer)

FUNCTIONS = {
    'ip': lambda a: str(address(a)),
    'cidr': lambda r: str(interface(r)),
    'masked': lambda r: str(interface(r).network),
    'prefixLength': lambda r: interface(r).network.prefixlen,
    'family': lambda a: address(a).version,
    'isLoopback': lambda a: address(a).is_loopback,
    'isUnspecified': lambda a: address(a).is_unspecified,
    'isLinkLocalUnicast': lambda a: address(a).is_link_local,
    'isGlobalUnicast': lambda a: is_global_unicast(address(a)),
    'ip.isCanonical': lambda a: str(address(a)) == a,
    'containsIP': lambda r, a: address(a) in interface(r).network,
    'containsCIDR': lambda r, other: is_subnet(interface(other).network, interface(r).network),
}

def answer(name, *args):
    try:
        return FUNCTIONS[name](*args)
    except ValueError:
        return None

json.dump([answer(*call) for call in json.load(sys.stdin)], sys.stdout)
`;

const OF_ADDRESS = 'ip family isLoopback isUnspecified isLinkLocalUnicast isGlobalUnicast ip.isCanonical'.split(' ');

it("agrees with Python's ipaddress on random texts", FUZZ_SUITE, () => {
  const random = new Seeded(fuzzSeed(118));
  const calls = Array.from({ length: fuzzScale(40_000, 100_000) }, () => randomIpTexts(random)).flatMap(
    ({ address, range, otherRange }) => [
      ...OF_ADDRESS.map((name) => [name, address]),
      ...['cidr', 'masked', 'prefixLength'].map((name) => [name, range]),
      ['containsIP', range, address],
      ['containsCIDR', range, otherRange],
    ],
  );
  const output = execFileSync('python3', ['-c', PYTHON], { input: JSON.stringify(calls), maxBuffer: 2 ** 28 });
  const expected: unknown[] = JSON.parse(output.toString());
  const differing = calls.filter(([name, ...args], at) => {
    const result = applyCall(createCall(calleeNamed(name!)!, args.length), args, () => {}) ?? null;
    return (typeof result === 'bigint' ? Number(result) : result) !== expected[at];
  });
  expect(differing.slice(0, 10)).toEqual([]);
  for (const answer of [true, false, null]) {
    const count = calls.filter(([name], at) => name === 'containsIP' && expected[at] === answer).length;
    expect(count).toBeGreaterThan(fuzzScale(4000));
  }
});

it('gives the same verdicts in every evaluator on random texts', FUZZ_SUITE, () => {
  const random = new Seeded(fuzzSeed(119));
  const filters = [
    'cidr(range).containsIP(ip(address))',
    'range.containsIP(address)',
    'range.containsCIDR(otherRange)',
    'isIP(address) == isCIDR(range)',
    'ip(address) == address',
  ];
  const verdicts = Array.from({ length: fuzzScale(5000, 20_000) }, () =>
    agreedVerdict(random.pick(filters), { payload: JSON.stringify(randomIpTexts(random)) }),
  );
  expect(new Set(verdicts)).toEqual(new Set(['selected', 'rejected', 'type_mismatch']));
});

describe('a filter on addresses', () => {
  it.each([
    ['"10.1.2.3"', 'selected'],
    ['"11.0.0.0"', 'rejected'],
    ['"::a01:203"', 'rejected'],
    ['null', 'rejected'],
    ['"010.1.2.3"', 'type_mismatch'],
    ['"::ffff:10.1.2.3"', 'type_mismatch'],
    ['"10.1.2.3:443"', 'type_mismatch'],
    ['"fe80::1%en0"', 'type_mismatch'],
    ['167838211', 'type_mismatch'],
  ])('gives the field `ip` with %s the verdict %s', (value, verdict) => {
    expect(agreedVerdict('cidr("10.0.0.0/8").containsIP(ip)', { payload: `{"ip":${value}}` })).toBe(verdict);
  });

  it.each([
    ['cidr(cidr).containsIP(ip(ip)) && ip.startsWith("10.")', '{"ip":"10.0.0.1","cidr":"10.0.0.0/31"}'],
    ['ip.family == 4 && cidr.masked', '{"ip":{"family":4},"cidr":{"masked":true}}'],
    ['cidr("10.0.0.0/8").containsIP(ip.replace("::ffff:", ""))', '{"ip":"::ffff:10.0.0.1"}'],
    ['!isIP(ip) || !cidr("10.0.0.0/8").containsIP(ip)', '{"ip":"example.com"}'],
    ['ip(subnet.split("/")[0]) == "10.0.0.1"', '{"subnet":"10.0.0.1/8"}'],
    ['ips.all(a, ip(a).isLinkLocalMulticast())', '{"ips":["224.0.0.255","ff02::1","ff32::1"]}'],
    ['!ips.exists(a, ip(a).isLinkLocalMulticast())', '{"ips":["224.0.1.0","ff03::1","fe02::1"]}'],
  ])('`%s` selects %s', (filter, payload) => {
    expect(agreedVerdict(filter, { payload })).toBe('selected');
  });

  it.each([
    ['cidr("10.0.0.0/33").containsIP(a)', '`cidr` cannot read this string'],
    ['cidr("10.0.0.0").containsIP(a)', 'a slash and a prefix length'],
    ['"10.0.0/8".containsIP(a)', '`containsIP` cannot read this string'],
    ['cidr(a).containsIP("10.0.0.0/8")', '`containsIP` cannot read this string'],
    ['ip(a) == ip("::ffff:c0a8:1")', '`ip` cannot read this string'],
    ['ip(a) >= ip("10.0.0.9")', 'IP addresses have no order'],
    ['ip(a) != "2001:DB8::1"', 'not the canonical text of an IP address'],
    ['ip(a) in ["10.0.0.0/8"]', 'not the canonical text of an IP address'],
    ['ip(a) in cidr("10.0.0.0/8")', 'containsIP'],
    ['ip(a) == cidr("10.0.0.0/8")', 'containsIP'],
    ['cidr("10.0.0.0/8").contains(a)', 'containsIP'],
    ['cidr("10.0.0.0/8").containsIP(7)', 'needs a string'],
  ])('`%s` is refused', (filter, message) => {
    expect(() => loweredIn('cel', filter)).toThrow(message);
  });
});
