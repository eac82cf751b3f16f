/** How the Iggy client finds a server's protocol and logs in, and which servers it refuses. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { poll } from '../../../src/connectors/iggy/poll.js';
import { ConnectionPool } from '../../../src/connectors/remote/reply-socket.js';
import { makeIdentity } from '../../support/certificates.js';
import { logAt, NEVER, numbered, standInWith, TOPIC } from '../../support/iggy/reading.js';
import { CODES, IGGY_VERSIONS, type StandInOptions } from '../../support/iggy/stand-in.js';

function finalFault(text: RegExp): object {
  return { problem: { code: 'unavailable', retryable: false, detail: expect.stringMatching(text) } };
}

describe.each(IGGY_VERSIONS)('a connection to Iggy %s', (version) => {
  it('logs in with a password or a token', async () => {
    const iggy = await standInWith({ version });
    for (const url of [iggy.url(), `iggy://127.0.0.1:${iggy.port}?token=token`])
      expect(await logAt(url).partitionCount(TOPIC, NEVER)).toBe(2);
  });

  it('uses TLS, and sends nothing to a server that it does not trust', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'winnow-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const iggy = await standInWith({ version, tls: makeIdentity(folder, 'iggy') });
    const asked = logAt(iggy.url().split('?')[0]!).partitionCount(TOPIC, NEVER);
    await expect(asked).rejects.toMatchObject(finalFault(/isn't trusted .* Add ca=FILE/));
    expect(iggy.requests).toEqual([]);
    expect(await logAt(iggy.url()).partitionCount(TOPIC, NEVER)).toBe(2);
  });

  it('tries a wrong password once, however many ask', async () => {
    const iggy = await standInWith({ version });
    const log = logAt(iggy.url('', 'iggy:wrong'));
    const asked = await Promise.allSettled([0, 1, 2].map(() => log.partitionCount(TOPIC, NEVER)));
    expect(asked).toMatchObject(
      asked.map(() => ({ reason: finalFault(/^Broker main \(127.*refuses the credentials/) })),
    );
    // 0.10 refuses the first login for its protocol, without a look at the password.
    expect(iggy.requests.filter(({ code }) => code === CODES.login)).toHaveLength(version === '0.10' ? 2 : 1);
  });

  it('says that a token is wrong', async () => {
    const iggy = await standInWith({ version });
    const asked = logAt(`iggy://127.0.0.1:${iggy.port}?token=old`).partitionCount(TOPIC, NEVER);
    await expect(asked).rejects.toMatchObject(finalFault(/refuses the token/));
  });

  it("needs no permission for the server's statistics, and names the one that it lacks", async () => {
    const iggy = await standInWith({ version });
    iggy.forbidden.add(CODES.stats).add(CODES.streams);
    const log = logAt(iggy.url());
    await expect(log.topics(undefined, NEVER)).rejects.toMatchObject(finalFault(/its streams.*read_streams/));
    expect(await log.partitionCount(TOPIC, NEVER)).toBe(2);
    iggy.forbidden.add(CODES.topic);
    await expect(log.partitionCount(TOPIC, NEVER)).rejects.toMatchObject(finalFault(/read_stream on that stream/));
  });

  it('sends the commands that wait behind a dropped reply on a new connection', async () => {
    const log = logAt((await standInWith({ version }, numbered(4, 'x'.repeat(4096)))).url());
    const place = { ...TOPIC, partition: 0 };
    const polls = [0, 1, 2].map((offset) => log.send(poll(place, { offset }, 2, 4096)));
    const answers = await Promise.all(polls);
    expect(answers.map(({ first }) => first.offset)).toEqual([0, 1, 2]);
    expect(answers.filter(({ whole }) => whole !== undefined)).toEqual([]);
  });

  it('does not connect again once it is closed', async () => {
    const log = logAt((await standInWith({ version })).url());
    await log.close();
    await expect(log.partitionCount(TOPIC, NEVER)).rejects.toMatchObject(finalFault(/disconnected by Winnow/));
  });
});

describe('a server that Winnow does not read', () => {
  it.each<[StandInOptions, string]>([[{ version: '0.8', release: '0.7.0', isEarly: true }, 'is Iggy 0.7.0']])(
    'is refused by name, with the way round: %j',
    async (options, found) => {
      const asked = logAt((await standInWith(options)).url()).partitionCount(TOPIC, NEVER);
      await expect(asked).rejects.toMatchObject(finalFault(new RegExp(`${found}, but .* Read its files instead`)));
    },
  );

  it.each<[number, string]>([
    [(12 << 10) + 3, '0.12.3, which is newer than Winnow knows.* Upgrade Winnow'],
    [1 << 20, '1.0.0, which is newer than Winnow knows.* Upgrade Winnow'],
    [12 << 10, '0.12.0, which no release of Iggy has. Use a release'],
  ])('is refused after one login if it speaks only protocol %i', async (protocol, found) => {
    const iggy = await standInWith({ version: '0.10', protocol });
    const asked = logAt(iggy.url()).partitionCount(TOPIC, NEVER);
    await expect(asked).rejects.toMatchObject(finalFault(new RegExp(`speaks Iggy's protocol ${found}.* data folder`)));
    expect(iggy.requests.map(({ code }) => code)).toEqual([CODES.ping, CODES.login]);
  });

  it('is refused as an early one if it hangs up and keeps its version to itself', async () => {
    const iggy = await standInWith({ version: '0.8', isEarly: true });
    iggy.forbidden.add(CODES.stats);
    await expect(logAt(iggy.url()).partitionCount(TOPIC, NEVER)).rejects.toMatchObject(
      finalFault(/is Iggy before 0.8/),
    );
  });

  it('gets no password if it does not answer as Iggy does', async () => {
    const iggy = await standInWith({});
    iggy.onReply = () => Buffer.from('HTTP/1.1 400 Bad Request\r\n'.padEnd(256));
    await expect(logAt(iggy.url()).partitionCount(TOPIC, NEVER)).rejects.toMatchObject(finalFault(/its TCP port/));
    expect(iggy.requests.map(({ code }) => code)).toEqual([CODES.ping]);
  });
});

it('reads a later release that still accepts the protocol of 0.10', async () => {
  const iggy = await standInWith({ version: '0.10', release: '0.11.0' });
  expect(await logAt(iggy.url()).partitionCount(TOPIC, NEVER)).toBe(2);
});

it("asks 0.10 for a partition's route once, and again when the topic is a new one", async () => {
  const iggy = await standInWith({ version: '0.10' }, ['old']);
  const log = logAt(iggy.url());
  const polled = async (): Promise<number> =>
    (await log.send(poll({ ...TOPIC, partition: 0 }, 'first', 9, 4096)))!.records;
  const routes = (): number => iggy.requests.filter(({ code }) => code === CODES.route).length;
  expect([await polled(), await polled(), routes()]).toEqual([1, 1, 1]);
  iggy.createTopic('fleet', 'changes');
  iggy.append('fleet', 'changes', 0, numbered(3));
  expect([await polled(), await polled(), routes()]).toEqual([3, 3, 2]);
});

it('refuses a password that no request has room for, and a token file that is missing', () => {
  expect(() => logAt(`iggy://iggy:${'é'.repeat(128)}@localhost`)).toThrow(/more than 255 bytes/);
  expect(() => logAt('iggy://localhost?token_file=/no/such/file')).toThrow(/has no token: .*ENOENT/);
});

it('closes without waiting for a login, and closes that connection when it is ready', async () => {
  const [connections, close] = [new ConnectionPool(), vi.fn()];
  let logIn;
  const opened = connections.get('0', () => new Promise((resolve) => (logIn = resolve)));
  await connections.close();
  logIn({ close });
  await opened;
  expect(close).toHaveBeenCalledOnce();
});
