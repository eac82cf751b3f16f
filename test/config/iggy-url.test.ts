/** The URL of an Iggy server, in the configuration and as a command's argument. */
import { expect, it } from 'vitest';
import { parseBrokerArgument } from '../../src/cli/input/broker-argument.js';
import { InputList } from '../../src/cli/input/list.js';
import { topicOf } from '../../src/cli/input/topic.js';
import { configFrom, givenIn } from '../../src/config/load.js';
import { readRemoteUrl } from '../../src/config/remote-url.js';
import { masked } from '../../src/core/safe-text.js';

const address = { host: 'h', port: 8090 };

it.each([
  ['iggy://me:p%40ss@h', { address, login: { user: 'me', password: 'p@ss' } }],
  ['iggy://[::1]:1?token=a+b/c==', { address: { host: '::1', port: 1 }, login: { token: 'a+b/c==' } }],
  ['iggys://h?token_file=/t&ca=/ca.pem', { address, tls: { ca: '/ca.pem' }, login: { tokenFile: '/t' } }],
  ['iggy://h,i:1?token=t', { address, spares: [{ host: 'i', port: 1 }], login: { token: 't' } }],
  ['iggy://h?token=t&encrypted=true', { address, login: { token: 't' }, isEncrypted: true }],
])('reads %s', (url, settings) => {
  expect(readRemoteUrl(url)).toEqual(settings);
});

it.each([
  ['iggy://h', 'needs one set of credentials'],
  ['iggy://me:hush@h?token=hush', 'needs one set of credentials'],
  ['iggy://hush@h', 'USER:PASSWORD'],
  ['iggy://me:hush@h,', "address 2 isn't HOST:PORT"],
  ['iggy://me:hu/sh@h', 'percent-encode'],
  ['iggy://me:hush@h/fleet', 'without a path'],
  ['iggy://me:hush@h?ca=/ca.pem', 'iggys://'],
  ['iggy://me:hush@h?sasl=plain', 'the options are ca, token, token_file'],
  ['iggy://h?token_file=hush', 'absolute path'],
  ['iggy://me:hush@h?encrypted=no', 'write encrypted=true'],
  ['igy://me:hush@h', 'or iggy://'],
])('refuses %s without repeating its secret', (url, words) => {
  const { fault } = readRemoteUrl(url) as { fault: string };
  expect(fault).toContain(words);
  expect(fault).not.toMatch(/hu.?sh/);
});

it('masks the password and the token wherever a URL is quoted', () => {
  expect(masked('iggy://me:hush@h:1/s/t iggys://h?token=hush')).toBe('iggy://me:***@h:1/s/t iggys://h?token=***');
  expect(masked('iggy+tcp://hu/sh+=@h:1')).toBe('iggy+tcp://***@h:1');
});

it.each([{ WINNOW_KAFKA_BROKER: 'iggy://me:hush@h' }, { WINNOW_KAFKA_BROKER: 'main' }])(
  'is no broker for the Kafka proxy: %o',
  (more) => {
    const env = { WINNOW_BROKERS_MAIN: 'iggy://me:hush@h', WINNOW_KAFKA_LISTEN: '127.0.0.1:1', ...more };
    expect(() => configFrom(givenIn('', env, undefined))).toThrow('kafka.broker: this is an Iggy server');
  },
);

it("can't have the name of the proxy's stream", () => {
  const proxy = { WINNOW_KAFKA_LISTEN: '127.0.0.1:1', WINNOW_KAFKA_BROKER: 'h:9092' };
  const env = { ...proxy, WINNOW_BROKERS_KAFKA: 'iggy://me:hush@h' };
  expect(() => configFrom(givenIn('', env, undefined))).toThrow(/kafka\.stream: .* name of an Iggy server/);
});

it("says where a token goes if it stands before the host, as Iggy's clients have it", () => {
  expect(() => parseBrokerArgument('iggy://hush@h/s/t')).toThrow('?token=SECRET');
});

it.each([
  ['iggy+tcp://me:hush@h:8090', 'iggy'],
  ['iggy+tcp://hush@h:8090/s/t?tls=true', 'iggy'],
  ['iggy+quic://me:hush@h', 'iggy'],
  ['kafka+ssl://h:9093/t', 'kafka'],
])('names the scheme to write for %s', (url, scheme) => {
  const advice = `start the URL with ${scheme}://, or with ${scheme}s:// for TLS. Winnow connects only over TCP`;
  expect(readRemoteUrl(url)).toEqual({ fault: advice });
  expect(() => parseBrokerArgument(url)).toThrow(`Invalid broker address: ${advice}.`);
});

it('takes names with spaces and slashes, and a topic whose name is a number', () => {
  const argument = parseBrokerArgument('iggy://h:1/a%2Fb c/7/2?token=hush')!;
  expect(argument).toMatchObject({ broker: 'iggy', stream: 'a/b c', topic: '7', partition: 2 });
  expect(argument.name).toBe('iggy://h:1/a%2Fb c/7/2');
  expect(topicOf(new InputList([`${argument.name}?token=hush`]).inputs)).toBe('7');
});

it.each(['s/t/x', 's/t/0/1', 's//t', 's/100%', 's/a@b'])('refuses the path %s', (path) => {
  expect(() => parseBrokerArgument(`iggy://me:hush@h/${path}`)).toThrow(
    'Expected iggy://USER:PASSWORD@HOST:PORT/STREAM/TOPIC',
  );
});
