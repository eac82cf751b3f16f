/** Scans that pass from blocks with columns to blocks with a prefilter, and back, give the replies of a scan with neither. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { schemaHash } from '../../../../src/engine/codec/schema-source.js';
import { fuzzSeed, testSize } from '../../../support/fuzz-mode.js';
import { Seeded } from '../../../support/random/seeded.js';
import { ColumnStage, replyOf } from '../../../support/scan/column-stage.js';
import { newFolder, removeFolders } from '../../../support/scan/column-store.js';
import { WIDE_BOUNDS } from '../../../support/scan/scan-harness.js';
import { requestOf } from '../../../support/scan/scan-requests.js';
import { randomTheme, some } from '../../../support/prefilter/documents.js';
import { randomFilter } from '../../../support/prefilter/filters.js';
import { randomLog } from '../../../support/prefilter/logs.js';
import { segmentOf } from '../../../support/prefilter/passes.js';

/** So many scans must both skip records by columns and rule some out. */
const MIXED_SCANS = testSize === 'quick' ? 2 : 8;

afterAll(removeFolders);

/** With `candidates`, these counts depend on which records were parsed. */
function withoutCounts(reply: object, validate: string): unknown {
  const open = validate === 'candidates' ? ['unvalidated', 'left_out'] : [];
  return JSON.parse(JSON.stringify(reply, (name, value: unknown) => (open.includes(name) ? undefined : value)));
}

/** Returns how many of its scans were mixed. */
function scanOneLog(seed: number, folder: string): number {
  const random = new Seeded(seed);
  const codec = random.pick(['json', 'json', 'auto', 'avro', 'protobuf', 'cbor'] as const);
  const theme = randomTheme(random);
  const log = randomLog(random, theme, codec);
  const { world, format } = log;
  if (world.registry !== undefined) return 0;
  const records = [...log.records, ...log.records];
  writeFileSync(join(folder, 'a.log'), segmentOf(format, records, random.pick([1, 7, 40, 400])).bytes);
  const schemas = Array.from(world.folder ?? [], ([id, source]) => ({ id, source, hash: schemaHash(source) }));
  const stage = new ColumnStage(folder, random.pick([3000, 20_000]), { schemas });
  const entries = some(random, 2, () => randomFilter(random, theme, codec, log));
  let mixed = 0;
  for (const validate of ['all', 'candidates', 'candidates', 'all', 'candidates']) {
    const start = () => random.pick(['first', 'first', 'first', 'last', { offset: random.below(records.length) }]);
    const request = requestOf([{ store: 'data', path: 'a.log', format, sealed: true }], {
      filters: entries.map((entry, at) => ({ id: `f${at}`, ...entry, validate, start: start() })),
      pages: 10,
      reply: random.pick(['records', 'offsets']),
      max_examined: 1 + random.below(5 * records.length),
    });
    const options = { framed: true, wantsWholePages: true, encoding: 'json' } as const;
    const bounds = { ...WIDE_BOUNDS, recordsMax: random.pick([4096, 300, 37]) };
    const { skipped } = stage.totals;
    const actual = replyOf(stage.with(request, { ...options, bounds }));
    const expected = replyOf(stage.without(request, options));
    expect(withoutCounts(actual, validate), `seed ${seed}`).toEqual(withoutCounts(expected, validate));
    if (stage.totals.skipped > skipped && JSON.stringify(actual).includes('"unvalidated"')) mixed += 1;
    stage.build();
    for (const key of stage.blocks.keys()) if (random.chance(0.5)) stage.blocks.delete(key);
  }
  return mixed;
}

it('gives the same replies if only some blocks have columns', () => {
  const folder = newFolder();
  let mixed = 0;
  for (let log = 0; log < 80 && mixed < MIXED_SCANS; log++) mixed += scanOneLog(fuzzSeed(1) + log, folder);
  expect(mixed).toBeGreaterThanOrEqual(MIXED_SCANS);
});
