/**
 * Runs DuckDB, ClickHouse and simdjson beside the warm scans. Each peer is a process that stays alive for a case. It
 * counts the matches on one thread for every line on its stdin, and prints the count and its CPU nanoseconds.
 */
import { execFileSync, spawn } from 'node:child_process';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { clickhouseCount, type Condition, duckdbCount } from '../../support/databases.js';

export interface Peer {
  /** With its version. */
  readonly name: string;
  commandFor(file: string, condition: Condition): readonly string[];
}

export interface Run {
  readonly matches: number;
  readonly cpuNs: number;
  /** Of the matches' offsets. Peers only count, so they have none. */
  readonly checksum?: number;
}

/** A build or a peer that is ready to scan one file again and again. */
export interface Scanner {
  readonly name: string;
  scan(): Promise<Run>;
  stop(): Promise<void>;
}

const SOURCES = join(import.meta.dirname, '../../../../bench/server/scans');

const outputOf = (program: string, ...words: string[]): string =>
  execFileSync(program, words, { encoding: 'utf8' }).trim();

/** `python` must be able to import `duckdb` and `chdb`. */
export function databasePeers(python: string): Peer[] {
  const script = join(SOURCES, 'count.py');
  return Object.entries({ DuckDB: duckdbCount, ClickHouse: clickhouseCount }).map(([database, queryFor]) => ({
    name: `${database} ${outputOf(python, script, database)}`,
    commandFor: (file, condition) => [python, script, database, queryFor(file, condition)],
  }));
}

/** Compiles the driver into `folder`, with the library that is installed in `prefix`, such as `/usr`. */
export function simdjsonPeer(prefix: string, folder: string): Peer {
  const [driver, lib] = [join(folder, 'count'), resolve(prefix, 'lib')];
  const library = [`-I${resolve(prefix, 'include')}`, `-L${lib}`, `-Wl,-rpath,${lib}`, '-lsimdjson'];
  outputOf('c++', '-std=c++17', '-O2', '-DNDEBUG', '-o', driver, join(SOURCES, 'count.cpp'), ...library);
  return {
    name: `simdjson ${outputOf(driver)}`,
    commandFor: (file, [path, operator, value]) => [driver, file, path, operator, String(value)],
  };
}

export function startPeer({ name, commandFor }: Peer, file: string, condition: Condition): Scanner {
  const [program, ...words] = commandFor(file, condition);
  const child = spawn(program!, words, { stdio: ['pipe', 'pipe', 'inherit'] });
  const closed = new Promise((done) => child.once('close', done));
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    name,
    async scan() {
      child.stdin.write('\n');
      const line = await lines.next();
      if (line.done === true) throw new Error(`${name} ended without a count.`);
      const [matches, cpuNs] = line.value.split(' ').map(Number);
      return { matches: matches!, cpuNs: cpuNs! };
    },
    async stop() {
      child.stdin.end();
      await closed;
    },
  };
}
