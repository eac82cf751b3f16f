/** What the URL of a Kafka cluster means, and that no fault repeats a password. */
import { describe, expect, it } from 'vitest';
import { parseBrokerArgument } from '../../src/cli/input/broker-argument.js';
import { readBrokerUrl } from '../../src/config/broker-url.js';

describe('the URL of a cluster', () => {
  it('names brokers, and 9092 is their port unless it says another', () => {
    expect(readBrokerUrl('kafka://one,two.example:9093,[::1]:1/')).toEqual({
      addresses: [
        { host: 'one', port: 9092 },
        { host: 'two.example', port: 9093 },
        { host: '::1', port: 1 },
      ],
    });
  });

  it('holds user and password with their special characters escaped', () => {
    expect(readBrokerUrl('kafka://a%3Ab:c:d%25%40@host?sasl=SCRAM-SHA-256')).toEqual({
      addresses: [{ host: 'host', port: 9092 }],
      login: { mechanism: 'scram-sha-256', user: 'a:b', password: 'c:d%@' },
    });
  });

  it('asks for TLS, and names the files for it', () => {
    expect(readBrokerUrl('kafkas://host')).toMatchObject({ tls: {} });
    expect(readBrokerUrl('kafkas://host?ca=/a&cert=/b&key=/c')).toMatchObject({
      tls: { ca: '/a', cert: '/b', key: '/c' },
    });
  });

  it.each([
    ['http://host:9092', 'expected kafka://HOST:PORT'],
    ['kafka://', 'expected kafka://HOST:PORT'],
    ['kafka://host/hunter2', 'expected kafka://HOST:PORT'],
    ['kafka://host,hunter2:x', 'address 2'],
    ['kafka://host:0', 'address 1'],
    ['kafka://host:65536', 'address 1'],
    ['kafka://user:hunter2@host', 'a user needs the option sasl'],
    ['kafka://user:hunter2@host?sasl=hunter2', 'one of plain, scram-sha-256, scram-sha-512'],
    ['kafka://hunter2@host?sasl=plain', 'expected USER:PASSWORD'],
    ['kafka://user:hunter2%@host?sasl=plain', 'a literal % as %25'],
    ['kafka://user:hunter2/3@host?sasl=plain', 'expected kafka://HOST:PORT'],
    ['kafka://user:hunter2/c+r=@host?sasl=plain', 'percent-encode'],
    ['kafka://user:hunter2?3@host?sasl=plain', 'percent-encode'],
    ['kafka://user:1?hunter2@host?sasl=plain', 'percent-encode'],
    ['kafka://user:a@hunter2@host?sasl=plain', 'percent-encode'],
    ['kafka://host?sasl=plain', 'needs USER:PASSWORD'],
    ['kafka://host?sasl=oauthbearer', 'needs either'],
    ['kafka://id:hunter2@host?sasl=oauthbearer', 'needs either'],
    ['kafka://id:hunter2@host?sasl=oauthbearer&token_file=/a', 'needs either'],
    ['kafka://host?sasl=oauthbearer&token_file=/a&scope=hunter2', 'needs either'],
    ['kafka://host?sasl=oauthbearer&token_file=hunter2', 'token_file must be an absolute path'],
    ['kafka://host?sasl=oauthbearer&token_file=/a&extensions=auth=hunter2', 'expected extensions='],
    ['kafka://host?sasl=oauthbearer&token_file=/a&extensions=a=hunter2%01', 'expected extensions='],
    ['kafka://id:x@host?sasl=oauthbearer&token_url=https://a:hunter2@login/', 'without a user'],
    ['kafkas://id:hunter2@host?sasl=oauthbearer&token_url=http://login/', 'must start with https://'],
    ['kafka://id:hunter2@host?sasl=plain&scope=a', 'scope needs sasl=oauthbearer'],
    ['kafka://host?hunter2=1', 'the options are'],
    ['kafka://host?ca=/hunter2', 'ca can only be used with TLS'],
    ['kafkas://host?ca=hunter2', 'ca must be an absolute path'],
    ['kafkas://host?key=/hunter2', 'cert and key must be given together'],
  ])('%s is refused: %s', (url, why) => {
    const read = readBrokerUrl(url);
    expect({ ...read, inClientFile: undefined }).toEqual({ fault: expect.stringContaining(why) as string });
    expect(JSON.stringify(read)).not.toContain('hunter2');
  });
});

it.each(['se/c+r=', '12/c+r='])('an input with the unencoded password %s gets the advice too', (password) => {
  for (const topic of ['', '/orders'])
    expect(() => parseBrokerArgument(`kafka://user:${password}@host${topic}?sasl=plain`)).toThrow('percent-encode');
});
