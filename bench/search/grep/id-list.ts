/** Finds the lines that have one of 10,000 UUIDs, with `winnow grep -f` and `grep -F -f`. Both must print the same. */
import { createHash } from 'node:crypto';
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { uuidText } from '../../../src/core/record/uuid.js';
import { printTimes, timeCommand, type TimedCommand } from '../../support/time-command.js';

const IDS = 10_000;
const LINES_PER_MB = 2500;

const uuidOf = (name: string): string => uuidText(createHash('sha256').update(name).digest());

/** 400 bytes with three UUIDs, of which one is inside a longer text. */
function lineOf(at: number): string {
  const order = {
    time: new Date(1_767_225_600_000 + at * 37).toISOString(),
    order_id: uuidOf(`order ${at}`),
    customer: { id: uuidOf(`customer ${at % 50_000}`), region: ['eu', 'us', 'ap'][at % 3] },
    status: ['created', 'paid', 'shipped', 'refunded'][at % 4],
    items: [1, 2].map((qty) => ({ sku: `SKU-${(at * qty) % 9973}`, qty, cents: (at * 7919 * qty) % 50_000 })),
    message: `payment ${uuidOf(`payment ${at}`)} was accepted by the provider`,
    note: '',
  };
  const note = 'leave the parcel at the front desk if nobody is at home'.padEnd(400);
  return `${JSON.stringify({ ...order, note: note.slice(0, 399 - JSON.stringify(order).length) })}\n`;
}

export function writeOrders(mb: number, folder: string): void {
  for (let part = 0; part < mb; part++) {
    const lines = Array.from({ length: LINES_PER_MB }, (_, at) => lineOf(part * LINES_PER_MB + at));
    appendFileSync(join(folder, 'orders.ndjson'), lines.join(''));
  }
}

export async function compareIdList(main: string, mb: number, rounds: number, folder: string): Promise<void> {
  writeOrders(mb, folder);
  const step = Math.ceil((mb * LINES_PER_MB) / IDS);
  const ids = Array.from({ length: IDS }, (_, at) => uuidOf(`${['order', 'payment', 'absent'][at % 3]} ${at * step}`));
  writeFileSync(join(folder, 'ids.txt'), `${ids.join('\n')}\n`);
  const sides = [
    { name: '`winnow grep -f`', words: [process.execPath, main, 'grep'], runs: [] as TimedCommand[] },
    { name: '`grep -F -f`', words: ['grep', '-F'], runs: [] as TimedCommand[] },
  ];
  let found: string | undefined;
  for (let round = 0; round < rounds; round++) {
    for (const { name, words, runs } of sides) {
      const run = await timeCommand([...words, '-f', 'ids.txt', 'orders.ndjson'], folder);
      if (run.out !== (found ??= run.out)) throw new Error(`${name} prints other lines than the first run.`);
      runs.push(run);
    }
  }
  printTimes(`\norders, ${mb} MB, ${IDS} UUIDs, ${found!.split('\n').length - 1} matches`, sides);
}
