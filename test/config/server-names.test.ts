/** The setting `kafka.server_names`, and which texts name a broker. */
import { expect, it } from 'vitest';
import type { KafkaProxySettings } from '../../src/config/kafka-proxy-settings.js';
import { loadConfig } from '../../src/config/load.js';

const NAMES = 'broker-{node}.winnow.example';

function settingsWith(keys: object): KafkaProxySettings {
  const all = {
    listen: '127.0.0.1:9192',
    broker: 'one:1',
    tls_cert: '/c',
    tls_key: '/k',
    server_names: NAMES,
    ...keys,
  };
  const lines = Object.entries(all).map(([key, value]) => `${key} = ${JSON.stringify(value)}`);
  return loadConfig(['[kafka]', ...lines].join('\n'), {}).kafka!;
}

it.each([
  [NAMES, 'broker-70.winnow.example', undefined, '*.winnow.example'],
  ['{node}.Winnow.Example:443', '70.winnow.example', 443, '*.winnow.example'],
  ['eu1{node}0.example', 'eu1700.example', undefined, undefined],
  ['kafka.{node}.winnow.example', 'kafka.70.winnow.example', undefined, undefined],
  ['winnow.n{node}', 'winnow.n70', undefined, undefined],
])('%s names broker 70 %s', (server_names, name, port, wildcard) => {
  const names = settingsWith({ server_names }).serverNames!;
  expect([names.nameOf(70), names.port, names.wildcard]).toEqual([name, port, wildcard]);
  for (const nodeId of [0, 70, 2 ** 31 - 1]) expect(names.nodeOf(names.nameOf(nodeId).toUpperCase())).toBe(nodeId);
});

it('takes no other text for the name of a broker', () => {
  const names = settingsWith({}).serverNames!;
  const ids = ['', '01', '-1', '+1', '1.0', '1e3', '0x1', ' 1', '1\n', '١', 'NaN', '2147483648', '9'.repeat(400)];
  const others = [
    '',
    '1',
    'broker-1',
    'broker-1xwinnow.example',
    'a.broker-1.winnow.example',
    'broker-1.winnow.example.a',
  ];
  const texts = [...ids.map((id) => NAMES.replace('{node}', id)), NAMES, ...others];
  expect(texts.filter((text) => names.nodeOf(text) !== undefined)).toEqual([]);
});

it.each([
  ['winnow.example', '{node} once'],
  ['*.winnow.example', '{node} once'],
  ['b{node}.r{node}.example', '{node} once'],
  ['broker-{node}', 'Java sends no server name'],
  ['broker-{node}:443', 'Java sends no server name'],
  ['127.0.0.{node}', 'an IP address'],
  ['broker_{node}.winnow.example', 'valid host name'],
  [`kafkas://${NAMES}`, 'valid host name'],
  [`${NAMES}.`, 'valid host name'],
  [`${NAMES}:`, 'valid host name'],
  ['winnow.example:919{node}', 'valid host name'],
  [`${'b'.repeat(54)}{node}.example`, 'valid host name'],
  [`b{node}${'.example'.repeat(31)}`, 'valid host name'],
  [`${NAMES}:0`, 'a port from'],
  [`${NAMES}:65536`, 'a port from'],
])('refuses %s', (server_names, fault) => {
  expect(() => settingsWith({ server_names })).toThrow(fault);
});

it.each([
  [{ tls_cert: '', tls_key: '' }, 'kafka.server_names: needs kafka.tls_cert'],
  [{ ports: ['1=9193'] }, 'remove kafka.ports'],
  [{ broker: 'broker-1.winnow.example:9192' }, "the listener's own address"],
  [{ broker: 'broker-1.winnow.example:443', server_names: `${NAMES}:443` }, "the listener's own address"],
  [
    { broker: 'in.example:443', advertised_host: 'in.example', server_names: `${NAMES}:443` },
    "the listener's own address",
  ],
])('refuses names together with %j', (keys, fault) => {
  expect(() => settingsWith(keys)).toThrow(fault);
});

it('lets a broker have such a name on another port', () => {
  expect(settingsWith({ broker: 'broker-1.winnow.example:9092' }).broker.addresses).toMatchObject([{ port: 9092 }]);
});
