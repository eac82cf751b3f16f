/**
 * Times a search of a pipe and of a gzip file on each major version of Node, whose streams cut their bytes differently.
 * The versions take turns, and must print the same. One that the cache lacks is fetched from npm.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { findNode, NEWEST_NODES, nodeDownload } from '../../../test/setup/nodes.js';
import { cell, timeCommand } from '../../support/time-command.js';
import { writeOrders } from './id-list.js';

/** The others are compared with the first. */
const MAJORS = ['20', '22', ...NEWEST_NODES];
const SCRIPTS = {
  Pipe: 'cat orders.ndjson | "$0" "$1" grep -F SKU-4711',
  gzip: '"$0" "$1" grep -F SKU-4711 orders.ndjson.gz',
};

function nodeOf(major: string): string {
  if (process.versions.node.startsWith(`${major}.`)) return process.execPath;
  try {
    return findNode(major);
  } catch {
    for (const [program, ...words] of nodeDownload(major).commands) execFileSync(program!, words);
    return findNode(major);
  }
}

export async function compareNodes(main: string, mb: number, rounds: number, folder: string): Promise<void> {
  const sides = MAJORS.map(nodeOf).map((node) => ({ node, seconds: Object.keys(SCRIPTS).map((): number[] => []) }));
  writeOrders(mb, folder);
  writeFileSync(join(folder, 'orders.ndjson.gz'), gzipSync(readFileSync(join(folder, 'orders.ndjson'))));
  let found: string | undefined;
  // Round 0 is not counted. It fills the page cache and each Node's cache of compiled code.
  for (let round = 0; round <= rounds; round++) {
    for (const [at, script] of Object.values(SCRIPTS).entries()) {
      for (const { node, seconds } of sides) {
        const { out, wallMs } = await timeCommand(['bash', '-c', script, node, main], folder);
        if (out !== (found ??= out)) throw new Error(`${node} prints other lines than the first run.`);
        if (round > 0) seconds[at]!.push(wallMs / 1000);
      }
    }
  }
  const checksum = createHash('sha256').update(found!).digest('hex').slice(0, 12);
  const matches = found!.split('\n').length - 1;
  console.log(`orders, ${mb} MB, ${matches} matches, checksum ${checksum}, ${rounds} rounds: median (min–max)\n`);
  const titles = Object.keys(SCRIPTS).flatMap((name) => [`${name}, wall seconds`, `÷ Node ${MAJORS[0]}`]);
  console.log(`| Node | ${titles.join(' | ')} |\n|---|${'---|'.repeat(titles.length)}`);
  for (const { node, seconds } of sides) {
    const columns = seconds.flatMap((own, at) => [
      own,
      own.map((time, round) => time / sides[0]!.seconds[at]![round]!),
    ]);
    const version = execFileSync(node, ['--version'], { encoding: 'utf8' }).trim();
    console.log(`| ${version} | ${columns.map(cell).join(' | ')} |`);
  }
}
