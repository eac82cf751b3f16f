/** Temporary stores and made-up blocks for the tests of the column cache. `removeFolders` deletes what was written. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { BlockName } from '../../../src/engine/scan/columns/exchange.js';
import { domainDigest } from '../../../src/core/digest.js';
import { encodeIggySegment } from '../segment/iggy-frames.js';
import { fileNameOf } from '../../../src/engine/source/files/segment-name.js';

const folders: string[] = [];

export function newFolder(): string {
  folders.push(mkdtempSync(join(tmpdir(), 'winnow-columns-')));
  return folders.at(-1)!;
}

export function removeFolders(): void {
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true });
}

export function writeUnder(root: string, path: string, content: string | Uint8Array): string {
  const file = join(root, path);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, content);
  return file;
}

export function blockName(segment: string | number, index = 0): BlockName {
  return { segmentKey: domainDigest('test', String(segment)).slice(0, 32), index };
}

export interface PartitionShape {
  readonly segments: number;
  readonly records: number;
  readonly padding?: number;
  readonly shift?: number;
}

/** Writes partition 0 of `shop/orders`. The field `id` is unique, and `kind` is `(offset + shift) % 50`. */
export function writeOrders(root: string, { segments, records, padding = 0, shift = 0 }: PartitionShape): void {
  for (let first = 0; first < segments * records; first += records) {
    const written = Array.from({ length: records }, (_, at) => {
      const offset = first + at;
      const order = { id: `order-${offset}`, kind: (offset + shift) % 50, note: ' '.repeat(padding) };
      return { offset, payload: Buffer.from(JSON.stringify(order)) };
    });
    writeUnder(root, `shop/orders/0/${fileNameOf(first)}`, encodeIggySegment(written));
  }
}

/** A request for the orders in the store `data` whose `field` is `value`. */
export function ordersWith(field: string, value: string | number) {
  const expr = { pred: { field, op: 'eq', value: { kind: typeof value === 'string' ? 'string' : 'int', value } } };
  const filters = [{ id: 'f', filter: { v: 1, evaluator_version: 1, codec: 'json', expr } }];
  return { v: 1, source: { stream: 'shop', topic: 'orders' }, partition_id: 0, store: 'data', filters };
}
