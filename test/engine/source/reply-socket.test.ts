/** How long a request waits for a reply that comes behind others. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { TlsAdvice } from '../../../src/core/tls/diagnosis.js';
import { type Reply, ReplySocket } from '../../../src/connectors/remote/reply-socket.js';

/** Each reply is one byte. */
class ByteSocket extends ReplySocket {
  protected headerBytes = 1;
  protected readonly tlsAdvice = {} as TlsAdvice;

  constructor(port: number) {
    super({ host: '127.0.0.1', port }, { tls: undefined, answerMsMax: 1000 });
  }

  ask(): Promise<Reply> {
    return this.exchange(Buffer.of(1), Buffer.of(2));
  }

  protected bodyBytesOf(): number {
    return 0;
  }

  protected hangUpHint(): string {
    return '';
  }
}

it("a request's time counts from the reply before it, and a later request doesn't extend it", async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = new ByteSocket((server.address() as AddressInfo).port);
  const [peer] = (await once(server, 'connection')) as [Socket];
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => {
    vi.useRealTimers();
    peer.destroy();
    server.close();
  });
  const answered = [client.ask(), client.ask()];
  const unanswered = [client.ask()];
  for (const reply of answered) {
    vi.advanceTimersByTime(999);
    peer.write('a');
    await reply;
  }
  vi.advanceTimersByTime(999);
  unanswered.push(client.ask());
  expect(client.isUsable).toBe(true);
  vi.advanceTimersByTime(1);
  await expect(Promise.all(unanswered)).rejects.toThrow("doesn't answer within 1000 ms");
});
