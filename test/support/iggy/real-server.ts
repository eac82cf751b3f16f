/** Runs a real `iggy-server` in a folder of its own, on a loopback port. Only a recording needs one. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { outputOf } from '../installed.js';
import type { IggyVersion } from './stored-partition.js';

const SETTINGS = {
  IGGY_ROOT_USERNAME: 'iggy',
  IGGY_ROOT_PASSWORD: 'secret',
  IGGY_HTTP_ENABLED: 'false',
  IGGY_QUIC_ENABLED: 'false',
  IGGY_WEBSOCKET_ENABLED: 'false',
  IGGY_SYSTEM_MEMORY_POOL_ENABLED: 'false',
  IGGY_SYSTEM_SHARDING_CPU_ALLOCATION: '1',
};

/** On 0.9, the size of segments is an option of each topic. */
const OWN_SETTINGS = {
  '0.8': { IGGY_SYSTEM_SEGMENT_SIZE: '1 MiB', IGGY_MESSAGE_SAVER_INTERVAL: '1 h' },
  '0.9': { IGGY_SYSTEM_SHARDING_PIN_CORES: 'false' },
};

export class RealServer {
  port = 0;
  readonly #version: IggyVersion;
  readonly #program: string;
  readonly #folder = mkdtempSync(join(tmpdir(), 'iggy-'));
  #child: ChildProcess | undefined;

  constructor(version: IggyVersion, program: string) {
    this.#version = version;
    this.#program = program;
  }

  get release(): string {
    return outputOf(this.#program, '--version')!.split(' ').at(-1)!;
  }

  /** The bytes of all its segment files. */
  get flushedBytes(): number {
    const streams = join(this.#folder, 'local_data/streams');
    const logs = readdirSync(streams, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.log'));
    return logs.reduce((sum, path) => sum + statSync(join(streams, path)).size, 0);
  }

  async start(settings: Record<string, string> = {}): Promise<void> {
    const probe = createServer().listen(0, '127.0.0.1');
    await once(probe, 'listening');
    this.port = (probe.address() as AddressInfo).port;
    await once(probe.close(), 'close');
    const env = {
      ...SETTINGS,
      ...OWN_SETTINGS[this.#version],
      ...settings,
      IGGY_TCP_ADDRESS: `127.0.0.1:${this.port}`,
    };
    const child = spawn(this.#program, { cwd: this.#folder, env, stdio: ['ignore', 'pipe', 'inherit'] });
    this.#child = child;
    await new Promise<void>((resolve, reject) => {
      child.on('error', reject).on('exit', () => reject(new Error('the server has ended')));
      child.stdout.on(
        'data',
        (text: Buffer) => /listeners started|TCP server has started/.test(`${text}`) && resolve(),
      );
    });
  }

  /** It flushes its records after SIGTERM. */
  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    if (this.#child?.kill(signal)) await once(this.#child, 'exit');
  }

  clear(): void {
    rmSync(join(this.#folder, 'local_data'), { recursive: true });
  }

  async remove(): Promise<void> {
    await this.stop('SIGKILL');
    rmSync(this.#folder, { recursive: true });
  }
}
