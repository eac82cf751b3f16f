/** A TCP relay before a service, which a test can restart. It delays, loses and cuts what a channel sends. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { serviceWith, type TestService } from '../../support/http-service.js';

export class Relay {
  service!: TestService;
  port = 0;
  /** The bytes that the current trouble has held up or lost. */
  troubledBytes = 0;
  private trouble: 'late' | 'lost' | undefined;
  private readonly held: (() => void)[] = [];
  private readonly sockets = new Set<Socket>();
  private settings: Record<string, string> = {};

  /** The relay ends with the test. `stopServices` stops the service. */
  static async start(settings: Record<string, string> = {}): Promise<Relay> {
    const relay = new Relay();
    await relay.startService(settings);
    const server = createServer({ noDelay: true }, (caller) => relay.forward(caller)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    relay.port = (server.address() as AddressInfo).port;
    onTestFinished(() => {
      server.close();
      relay.cut();
    });
    return relay;
  }

  get address(): string {
    return `http://127.0.0.1:${this.port}`;
  }

  async startService(settings = this.settings): Promise<void> {
    this.settings = settings;
    this.service = await serviceWith(settings);
  }

  /** The service gets the first bytes of the next message, and the rest only after `release`. */
  holdMessages(): void {
    [this.trouble, this.troubledBytes] = ['late', 0];
  }

  release(): void {
    this.trouble = undefined;
    for (const write of this.held.splice(0)) write();
  }

  /** The service answers, but its replies get lost until `cut`. */
  loseReplies(): void {
    [this.trouble, this.troubledBytes] = ['lost', 0];
  }

  /** Breaks all connections, as a crash does. */
  cut(): void {
    this.trouble = undefined;
    for (const socket of this.sockets) socket.destroy();
  }

  private forward(caller: Socket): void {
    const service = connect({ port: this.service.port, host: '127.0.0.1', noDelay: true });
    for (const [one, other] of [
      [caller, service],
      [service, caller],
    ] as const) {
      this.sockets.add(one);
      one.on('error', () => undefined);
      one.once('close', () => {
        this.sockets.delete(one);
        other.end();
      });
    }
    // A proxy's health checks pass untouched.
    let isChannel: boolean | undefined;
    caller.on('data', (chunk: Buffer) => {
      isChannel ??= chunk.includes('GET /v1/channel');
      if (!isChannel || this.trouble !== 'late') return void service.write(chunk);
      const passing = this.troubledBytes === 0 ? chunk.length >> 1 : 0;
      service.write(chunk.subarray(0, passing));
      this.held.push(() => service.write(chunk.subarray(passing)));
      this.troubledBytes += chunk.length - passing;
    });
    service.on('data', (chunk: Buffer) => {
      if (isChannel && this.trouble === 'lost') this.troubledBytes += chunk.length;
      else caller.write(chunk);
    });
  }
}
