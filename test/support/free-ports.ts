/**
 * Finds ports for servers that must know theirs before they start, or keep it through a restart.
 *
 * Port 0 won't do for that. Once such a port is given back, the system may hand it to any other socket, and tests open
 * thousands. So these ports lie below the system's range, which begins at 32,768 on Linux, and each of Vitest's
 * processes has its own block of them.
 */
import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

/** Browsers and `fetch` refuse some ports up to 10,080. */
const FIRST_PORT = 10_100;
const BLOCKS = 11;
const BLOCK_PORTS = 2000;
/** The proxy gives its brokers the ports after its own. */
const STEP = 10;

const blockStart = FIRST_PORT + (Number(process.env['VITEST_POOL_ID'] ?? 0) % BLOCKS) * BLOCK_PORTS;
/** A random start keeps two runs on one machine apart. */
let place = randomInt(BLOCK_PORTS);

/** Returns different ports on which nobody listens now. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  for (let tries = 0; ports.length < count; tries++) {
    if (tries === BLOCK_PORTS / STEP) throw new Error(`There aren't ${count} free ports from ${blockStart} on.`);
    place = (place + STEP) % BLOCK_PORTS;
    const port = blockStart + place;
    if (await isFree(port)) ports.push(port);
  }
  return ports;
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
