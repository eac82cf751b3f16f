/**
 * Starts a PostgreSQL server for one test file, in a temporary folder and behind a Unix socket. It ends on `stop` or when
 * the test's process dies. PostgreSQL refuses to run as root, so root runs it as the user `nobody`.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { endingWithUs, findPgBouncer, findPostgres, outputOf } from '../installed.js';

export interface PostgresServer {
  /** Has the socket, and belongs to the server's user. */
  readonly folder: string;
  /** Creates an empty database and returns its URL. `options` are those of `createdb`. */
  createDatabase(...options: string[]): string;
  /** Ends the server at once, as a crash would, and starts it on the same data. */
  restart(): Promise<void>;
  /** Makes a standby that receives nothing more. The returned function promotes it in the server's place. */
  makeStandby(): () => Promise<void>;
  /** Starts a PgBouncer before this server, and returns the URL that leads through it to the database at `url`. */
  startPooler(url: string, settings: Readonly<Record<string, string | number>>): Promise<string>;
  /** Also stops the poolers. Safe to call twice. */
  stop(): Promise<void>;
}

interface PostgresOptions {
  /** Without it the server never calls fsync, which only matters if the machine crashes. */
  readonly syncs?: boolean;
  /** Each is `NAME=VALUE`. With another `port`, only `restart` and `stop` work. */
  readonly settings?: readonly string[];
}

/** Starts a server, in about two seconds. */
export async function startPostgres(given: PostgresOptions = {}): Promise<PostgresServer> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-postgres-'));
  let data = join(folder, 'data');
  const user = serverUser();
  if (user !== undefined) chownSync(folder, user.uid, user.gid);
  run('initdb', ['-D', data, '-U', 'winnow', '-A', 'trust', '-E', 'UTF8', '--locale=C', '-N'], folder);
  let server = await startServer(data, folder, given);
  let databases = 0;
  const poolers: ChildProcess[] = [];
  return {
    folder,
    createDatabase(...options) {
      const name = `catalog_${++databases}`;
      run('createdb', ['-h', folder, '-U', 'winnow', ...options, name], folder);
      return `postgres:///${name}?host=${folder}&user=winnow`;
    },
    async restart() {
      await end(server);
      server = await startServer(data, folder, given);
    },
    makeStandby() {
      const standby = `${data}-standby`;
      run('pg_basebackup', ['-h', folder, '-U', 'winnow', '-D', standby, '-c', 'fast', '-N'], folder);
      writeFileSync(join(standby, 'standby.signal'), '');
      return async () => {
        await end(server);
        data = standby;
        server = await startServer(data, folder, given);
        run('pg_ctl', ['promote', '-D', data], folder);
      };
    },
    async startPooler(url, settings) {
      const port = await freePort();
      poolers.push(await startPgBouncer(folder, port, settings));
      return `postgres://winnow@127.0.0.1:${port}${new URL(url).pathname}`;
    },
    async stop() {
      await Promise.all([end(server), ...poolers.map((pooler) => end(pooler, 'SIGKILL'))]);
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

function startServer(data: string, folder: string, options: PostgresOptions): Promise<ChildProcess> {
  const settings = [`unix_socket_directories=${folder}`, 'listen_addresses=', ...(options.settings ?? [])];
  if (!options.syncs) settings.push('fsync=off', 'full_page_writes=off');
  const parameters = ['-D', data, ...settings.flatMap((setting) => ['-c', setting])];
  return start(endingWithUs('QUIT', program('postgres'), parameters), folder, 'ready to accept');
}

function startPgBouncer(folder: string, port: number, settings: object): Promise<ChildProcess> {
  const path = findPgBouncer();
  if (path === undefined) throw new Error('This test needs PgBouncer. Run `npm run test:setup` first.');
  const all = { listen_addr: '127.0.0.1', listen_port: port, unix_socket_dir: folder, auth_type: 'any', ...settings };
  const lines = Object.entries(all).map(([name, value]) => `${name} = ${value}\n`);
  const file = join(folder, `pgbouncer-${port}.ini`);
  writeFileSync(file, `[databases]\n* = host=${folder} user=winnow\n[pgbouncer]\n${lines.join('')}`);
  chmodSync(file, 0o644);
  return start(endingWithUs('KILL', path, [file]), folder, 'process up');
}

async function freePort(): Promise<number> {
  const listener = createServer().listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const { port } = listener.address() as AddressInfo;
  await once(listener.close(), 'close');
  return port;
}

async function start(command: [string, string[]], cwd: string, ready: string): Promise<ChildProcess> {
  const server = spawn(...command, { ...serverUser(), cwd, stdio: ['ignore', 'ignore', 'pipe'] });
  let log = '';
  // The log says when the server is ready. We keep reading it afterwards, or the pipe would fill up.
  await new Promise<void>((resolve, reject) => {
    server.on('exit', () => reject(new Error(`The server did not start: ${log}`)));
    server.stderr.on('data', (chunk: Buffer) => {
      if (log.length < 10_000) log += chunk.toString();
      if (log.includes(ready)) resolve();
    });
  });
  return server;
}

async function end(server: ChildProcess, signal: NodeJS.Signals = 'SIGQUIT'): Promise<void> {
  if (server.exitCode !== null || server.signalCode !== null) return;
  const exit = once(server, 'exit');
  server.kill(signal);
  await exit;
}

function serverUser(): { uid: number; gid: number } | undefined {
  if (process.getuid?.() !== 0) return undefined;
  return { uid: Number(outputOf('id', '-u', 'nobody')), gid: Number(outputOf('id', '-g', 'nobody')) };
}

function program(name: string): string {
  const folder = findPostgres();
  if (folder === undefined) throw new Error('This test needs the PostgreSQL server. Run `npm run test:setup` first.');
  return join(folder, name);
}

function run(name: string, parameters: readonly string[], cwd: string): void {
  const { status, stderr, error } = spawnSync(program(name), parameters, { ...serverUser(), cwd, encoding: 'utf8' });
  if (status !== 0) throw new Error(`PostgreSQL's ${name} failed: ${error?.message ?? stderr}`);
}
