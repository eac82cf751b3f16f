/** The inputs and filters with which the tools count lines. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { writeUnlessKept } from '../../support/data-folder.js';
import type { Condition } from '../../support/databases.js';
import type { Dataset } from '../../../test/support/datasets/dataset.js';
import { orbitDataset } from '../../../test/support/datasets/orbit.js';
import { ORDERS } from '../../../test/support/datasets/orders.js';
import { webhooksDataset } from '../../../test/support/datasets/webhooks.js';
import { writeSegmentFile } from '../../../test/support/datasets/write.js';

export type Form = 'plain' | 'gzip' | 'zstd' | 'pipe' | '1,000 gzip files';

export interface GrepCase {
  readonly name: string;
  readonly dataset: Dataset;
  readonly recordsPerMb: number;
  readonly form: Form;
  readonly condition: Condition;
}

const SMALL_FILES = 1000;
/** Every case's filter matches it. */
const ONE_LINE = '{"before":{"mode":"safe"},"source":{"slot":1},"action":"edited","channel":"partner"}\n';

const ORBIT = { dataset: orbitDataset(), recordsPerMb: 1660, form: 'plain' } as const;

export function ordersCase(form: Form): GrepCase {
  const condition = ['channel', '==', 'partner'] as const;
  return { name: `orders, ${form}`, dataset: ORDERS, recordsPerMb: 1830, form, condition };
}

export const GREP_CASES: readonly GrepCase[] = [
  { ...ORBIT, name: 'orbit, plain', condition: ['before.mode', '==', 'safe'] },
  { ...ORBIT, name: 'orbit, a range', condition: ['source.slot', '<', 500] },
  {
    name: 'webhooks, plain',
    dataset: webhooksDataset(),
    recordsPerMb: 101,
    form: 'plain',
    condition: ['action', '==', 'edited'],
  },
  ...(['plain', 'gzip', 'zstd', 'pipe', '1,000 gzip files'] as const).map(ordersCase),
];

/** Writes the case's input into `folder`, unless it is there. Returns its path, or a glob for many files. */
export function prepareInput({ dataset, recordsPerMb, form }: GrepCase, mb: number, folder: string): string {
  const records = mb * recordsPerMb;
  const plain = join(folder, `${dataset.name}-lines-${records}.ndjson`);
  writeUnlessKept(plain, (path) => writeSegmentFile(dataset, 'ndjson', records, path));
  return convert(plain, form);
}

/** The same for an input of one matching line. */
export function prepareOneLine(form: Form, folder: string): string {
  const plain = writeUnlessKept(join(folder, 'one.ndjson'), (path) => writeFileSync(path, ONE_LINE));
  return convert(plain, form);
}

function convert(plain: string, form: Form): string {
  if (form === 'plain' || form === 'pipe') return plain;
  if (form === '1,000 gzip files') {
    const folder = writeUnlessKept(`${plain}.parts`, (path) => writeSmallFiles(readFileSync(plain), path));
    return join(folder, '*.gz');
  }
  // The usual programs make these files, with their default levels and checksums.
  return writeUnlessKept(`${plain}.${form === 'gzip' ? 'gz' : 'zst'}`, (path) =>
    execFileSync('sh', ['-c', '"$0" -c "$1" > "$2"', form, plain, path]),
  );
}

function writeSmallFiles(lines: Buffer, folder: string): void {
  mkdirSync(folder);
  for (let part = 1, start = 0; start < lines.length; part++) {
    const end = lines.indexOf('\n', Math.max(start, Math.ceil((part * lines.length) / SMALL_FILES) - 1)) + 1;
    writeFileSync(join(folder, `${part}.ndjson.gz`), gzipSync(lines.subarray(start, end)));
    start = end;
  }
}
