/** A channel is closed if its caller stalls, but not if it is only slow (docs/contract/channel.md "When a channel closes"). */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Channel } from '../../../../src/server/run/channel/channel.js';
import { Runner } from '../../../../src/server/run/runner.js';
import { makeIdentity } from '../../../support/certificates.js';
import { add, batch, matchesOf, openChannel } from '../../../support/channel.js';
import { eventually, serviceWith, stopServices, type TestService } from '../../../support/http-service.js';

const MIB = 2 ** 20;
const SETTINGS = { WINNOW_HTTP_REQUEST_TIMEOUT: '20s', WINNOW_HTTP_REPLY_TIMEOUT: '40s' };

/** Its reply repeats the id, and is much larger than the kernel's socket buffers. */
const LARGE_REMOVE = { remove: 'x'.repeat(24 * MIB) };

const folder = mkdtempSync(join(tmpdir(), 'winnow-channel-'));
const identity = makeIdentity(folder, 'winnow', 2, ['127.0.0.1']);
const services: Record<string, TestService> = {};

beforeAll(async () => {
  const tls = { WINNOW_HTTP_TLS_CERT: identity.cert, WINNOW_HTTP_TLS_KEY: identity.key };
  [services['TCP'], services['TLS']] = await Promise.all([serviceWith(SETTINGS), serviceWith({ ...SETTINGS, ...tls })]);
});
afterAll(async () => {
  await stopServices();
  rmSync(folder, { recursive: true });
});

/** Opens a channel with one filter. Its time passes only by `wait`. `own` is the service's end of the connection. */
async function openTimed(transport = 'TCP') {
  const service = services[transport]!;
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const onTurn = vi.spyOn(Runner.prototype, 'onTurn');
  const upgrade = once(service.app.server, 'upgrade');
  const channel = await openChannel(
    service,
    {},
    undefined,
    transport === 'TLS' ? { ca: readFileSync(identity.cert) } : undefined,
  );
  const own: Socket = (await upgrade)[1];
  await channel.send(add('a', 'true'));
  const { admission } = (onTurn.mock.contexts[0] as Runner).settings;
  const { channels, filterBytes, inlineBytes, overdrafts, pageBytes, turns } = admission;
  const requestLines = () => service.lines.filter(({ route }) => route === 'channel');
  const linesBefore = requestLines().length;
  const isReleased = (): boolean =>
    [channels, filterBytes, inlineBytes, overdrafts, pageBytes, turns].every(
      ({ used, waiting }) => used + waiting === 0,
    );
  onTestFinished(async () => {
    channel.socket.terminate();
    own.destroy();
    await eventually(() => isReleased() && requestLines().length > linesBefore);
    onTurn.mockRestore();
    vi.useRealTimers();
  });
  return {
    ...channel,
    own,
    admission,
    /** The channel frees its filters at the moment when it decides to close. */
    isOpen: () => filterBytes.used > 0,
    /** Sends a part of a message, and waits until the service has read it. */
    async sendPart(text: string) {
      const readBefore = own.bytesRead;
      channel.socket.send(text, { fin: false });
      await eventually(() => own.bytesRead > readBefore + text.length);
    },
    async expectReleased(reason: string) {
      await eventually(() => isReleased() && own.destroyed && requestLines().length > linesBefore);
      const line = { outcome: 'client_gone', reason: expect.stringContaining(reason) };
      expect(requestLines().slice(linesBefore)).toMatchObject([line]);
      expect(vi.getTimerCount()).toBe(0);
    },
  };
}

function wait(seconds: number): void {
  vi.advanceTimersByTime(1000 * seconds);
}

describe('pings', () => {
  it('a caller that answers none for a minute is closed with 1011', async () => {
    const channel = await openTimed();
    channel.socket.pause();
    wait(60);
    expect(channel.isOpen()).toBe(true);
    wait(1);
    expect(channel.isOpen()).toBe(false);
    channel.socket.resume();
    expect(await channel.closed).toBe(1011);
    await channel.expectReleased('ping');
  });

  it('an idle caller that answers them late stays', async () => {
    const channel = await openTimed();
    for (let count = 0; count < 3; count++) {
      wait(59);
      await once(channel.own, 'data');
    }
    expect(matchesOf(await channel.send(batch({})))).toEqual({ a: [0] });
  });
});

describe('http.request_timeout', () => {
  it.each([
    ['small', 10],
    ['large', MIB],
  ])('a %s message that takes longer closes the channel with 1011, although bytes arrive', async (_name, bytes) => {
    const channel = await openTimed();
    await channel.sendPart(' '.repeat(bytes));
    expect(channel.admission.inlineBytes.used > 0).toBe(bytes === MIB);
    for (let count = 0; count < 3; count++) {
      wait(7);
      expect(channel.isOpen()).toBe(true);
      await channel.sendPart(' ');
    }
    wait(1);
    expect(channel.isOpen()).toBe(false);
    expect(await channel.closed).toBe(1011);
    await channel.expectReleased('http.request_timeout');
  });

  it('each message gets the whole time', async () => {
    const channel = await openTimed();
    for (const bytes of [MIB, 10, MIB, 10]) {
      await channel.sendPart(' '.repeat(bytes));
      wait(20);
      expect(matchesOf(await channel.send(batch({})))).toEqual({ a: [0] });
    }
  });

  it("the time for which Winnow doesn't read counts neither for the message nor for the pings", async () => {
    const channel = await openTimed();
    const { inlineBytes } = channel.admission;
    const others = inlineBytes.overdraw('default', 0);
    others.resize(2 * inlineBytes.units, 0);
    const reply = channel.send(batch({ pad: 'x'.repeat(MIB) }));
    await eventually(() => channel.own.isPaused());
    wait(300);
    others.release(0);
    expect(matchesOf(await reply)).toEqual({ a: [0] });
  });
});

describe.each(['TCP', 'TLS'])('http.reply_timeout over %s', (transport) => {
  async function openWithUnreadReply() {
    const channel = await openTimed(transport);
    channel.socket.pause();
    const reply = channel.send(LARGE_REMOVE, 'msgpack');
    await eventually(() => channel.own.writableLength > MIB);
    return { ...channel, reply };
  }

  it('a caller that reads nothing is closed, even if it never takes the close frame', async () => {
    const channel = await openWithUnreadReply();
    expect(channel.admission.pageBytes.used).toBeGreaterThan(MIB);
    wait(41);
    expect(channel.isOpen()).toBe(true);
    wait(2);
    expect(channel.isOpen()).toBe(false);
    await channel.expectReleased('http.reply_timeout');
  });

  it('a caller that takes longer to read one large reply stays, although the pings wait behind that reply', async () => {
    const channel = await openWithUnreadReply();
    // Winnow goes on reading, as it does while less than 1 MiB is unread. So the time counts for the pings too.
    const isFull = vi.spyOn(Channel.prototype, 'isFull', 'get').mockReturnValue(false);
    onTestFinished(() => isFull.mockRestore());
    const theirs: Socket = Reflect.get(channel.socket, '_socket');
    let allowedBytes = 0;
    theirs.on('data', ({ length }) => (allowedBytes -= length) <= 0 && channel.socket.pause());
    for (let count = 0; count < 12; count++) {
      allowedBytes = MIB;
      channel.socket.resume();
      await eventually(() => allowedBytes <= 0);
      wait(7);
      expect(channel.isOpen()).toBe(true);
    }
    allowedBytes = Infinity;
    channel.socket.resume();
    expect((await channel.reply).removed.length).toBe(LARGE_REMOVE.remove.length);
  });
});
