/**
 * Delays real TCP packets, in a network namespace that has no way out. A relay would acknowledge the bytes itself, and so
 * hide that a broker's socket buffer limits what a connection carries in a round trip.
 *
 * It needs Linux, root, `unshare`, `ip` and `gcc`.
 */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface Link {
  readonly ms: number;
  /** True for 100 Mbit/s. */
  readonly isNarrow?: boolean;
}

const SOURCE = join(import.meta.dirname, '../../../../../bench/search/topic/one-order/far-link.c');

/** Only 127.0.0.1 stays on the loopback device. Without a second address there, `getaddrinfo` finds no IPv4. */
const SET_UP = [
  'link set lo up',
  'address delete 127.0.0.1/8 dev lo',
  'address add 127.0.0.1/32 dev lo',
  'address add 127.0.0.2/32 dev lo',
  'link set far up txqueuelen 20000',
  'route add 127.0.1.0/24 dev far src 127.0.0.1 congctl cubic',
  'route add 127.0.2.0/24 dev far src 127.0.0.1 congctl cubic',
];

const ip = (words: string): string => execFileSync('ip', words.split(' '), { encoding: 'utf8' });

/** Runs this program again in a namespace of its own, and exits. There, it starts the link and returns. */
export async function enterFarNetwork(folder: string): Promise<void> {
  if (ip('-oneline address') !== '') {
    const again = ['--net', process.execPath, ...process.argv.slice(1)];
    process.exit(spawnSync('unshare', again, { stdio: 'inherit' }).status ?? 1);
  }
  const program = join(folder, 'far-link');
  execFileSync('gcc', ['-O2', SOURCE, '-o', program]);
  const link = spawn(program, { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(link.stdout, 'data');
  link.stdout.destroy();
  link.unref();
  writeFileSync('/proc/sys/net/ipv4/conf/far/route_localnet', '1');
  for (const words of SET_UP) ip(words);
}

/** Returns the address under which 127.0.0.1 is reached over this link. */
export function hostOver({ ms, isNarrow = false }: Link): string {
  return ms === 0 ? '127.0.0.1' : `127.0.${isNarrow ? 2 : 1}.${ms}`;
}

/** The bytes that all devices have received, and the connections that were opened. */
export function networkCounts(): { readonly bytes: number; readonly connections: number } {
  const devices = readFileSync('/proc/self/net/dev', 'utf8').matchAll(/:\s*(\d+)/g);
  const [names, values] = readFileSync('/proc/self/net/snmp', 'utf8').match(/^Tcp:.*/gm)!;
  return {
    bytes: [...devices].reduce((sum, [, bytes]) => sum + Number(bytes), 0),
    connections: Number(values!.split(' ')[names.split(' ').indexOf('ActiveOpens')]),
  };
}
