/** Runs the program of examples/nats/, which `npm run test:setup` builds, and speaks NATS's text protocol with it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { onTestFinished } from 'vitest';
import { endingWithUs } from '../../support/installed.js';
import type { TestBroker } from './many-subscribers.js';
import { NATS_FOLDER, NATS_PROGRAM } from './nats-program.js';

type OnMessage = (payload: Buffer, headers: string) => void;

/** As much of a client as the tests need. It ends with the test. */
class NatsClient {
  readonly socket: Socket;
  private readonly handlers: OnMessage[] = [];
  private readonly inbox = `inbox.${crypto.randomUUID()}`;
  private chunks: Buffer[] = [];
  private missingBytes = 0;

  constructor(port: number) {
    this.socket = connect({ port, host: '127.0.0.1', noDelay: true }).on('error', () => undefined);
    this.socket.on('data', (chunk: Buffer) => this.read(chunk));
    this.socket.write('CONNECT {"verbose":false,"headers":true}\r\n');
    onTestFinished(() => void this.socket.destroy());
  }

  subscribe(subject: string, onMessage: OnMessage): void {
    this.socket.write(`SUB ${subject} ${this.handlers.push(onMessage) - 1}\r\n`);
  }

  request(subject: string, payload: string): Promise<string> {
    return new Promise((resolve) => {
      const inbox = `${this.inbox}.${this.handlers.length}`;
      this.subscribe(inbox, (answer) => resolve(answer.toString()));
      this.socket.write(`PUB ${subject} ${inbox} ${Buffer.byteLength(payload)}\r\n${payload}\r\n`);
    });
  }

  /** A message is `MSG subject sid bytes`, or `HMSG subject sid headerBytes bytes`, and then those bytes on a line. */
  private read(chunk: Buffer): void {
    this.chunks.push(chunk);
    if ((this.missingBytes -= chunk.length) > 0) return;
    let rest = Buffer.concat(this.chunks);
    for (let end; (end = rest.indexOf('\r\n')) >= 0;) {
      const [verb, , sid, ...sizes] = rest.toString('latin1', 0, end).split(' ');
      const isMessage = verb === 'MSG' || verb === 'HMSG';
      const next = isMessage ? end + 2 + Number(sizes.at(-1)) + 2 : end + 2;
      if ((this.missingBytes = next - rest.length) > 0) break;
      const payloadAt = end + 2 + (verb === 'HMSG' ? Number(sizes[0]) : 0);
      if (isMessage)
        this.handlers[Number(sid)](rest.subarray(payloadAt, next - 2), rest.toString('utf8', end, payloadAt));
      if (verb === 'PING') this.socket.write('PONG\r\n');
      rest = rest.subarray(next);
    }
    this.chunks = [rest];
  }
}

export interface TestNats extends TestBroker {
  /** The address of its Winnow. */
  readonly address: string;
  readonly log: string[];
  /** Resolves when the program and all that it started have ended. */
  stop(): Promise<unknown>;
}

/** The program ends with the test. Without `WINNOW_ADDRESS`, it starts its own Winnow. */
export async function startNatsBroker(variables: Record<string, string>): Promise<TestNats> {
  const env = { ...process.env, ...variables, NATS_PORT: '-1' };
  const child = spawn(...endingWithUs('KILL', NATS_PROGRAM, []), { env, cwd: NATS_FOLDER });
  const closed = once(child, 'close');
  const stop = () => (child.kill(), closed);
  onTestFinished(async () => void (await stop()));
  const log: string[] = [];
  createInterface(child.stderr).on('line', (line) => log.push(line));
  const [line] = await Promise.race([once(createInterface(child.stdout), 'line'), closed]);
  if (typeof line !== 'string') throw new Error(`The program ended: ${log.join('\n')}`);
  const [url, address] = line.match(/\w+:\/\/[\d.]+:\d+/g)!;
  const port = Number(new URL(url).port);
  const publisher = new NatsClient(port);
  let joins = 0;
  return {
    address,
    log,
    stop,
    separator: '.',
    refusal: /^Refused: /,
    publish: (subject, payload) => publisher.request(subject, payload),
    leftOut: () =>
      log.flatMap((one) => {
        const [, topic, reason] = /left out: (\S+), \d+ bytes, (.*)/.exec(one) ?? [];
        return topic === undefined ? [] : [{ topic, reason }];
      }),
    async subscribe(filter, onMessage) {
      const [client, name] = [new NatsClient(port), `s${joins++}`];
      client.subscribe(`filtered.${name}`, (payload, headers) =>
        onMessage(/^Subject: (\S+)/m.exec(headers)?.[1] ?? headers, payload.length),
      );
      const answer = await client.request(`winnow.subscribe.${name}`, filter);
      if (answer !== 'ok') throw new Error(`Refused: ${answer}`);
      return {
        isConnected: () => !client.socket.destroyed,
        leave: () => client.request(`winnow.unsubscribe.${name}`, ''),
      };
    },
  };
}
