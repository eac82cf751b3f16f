/**
 * `node dist/bench/compare-scans.js OTHER` times the same scans in this build and in the built checkout OTHER.
 *
 * Both builds run in one process and take turns in every round, so this finds smaller differences than `compare.ts`.
 * A ratio above 1 means that this build takes more CPU time.
 */
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import type { Dataset } from '../test/support/datasets/dataset.js';
import { inCodec, ORBIT_CODECS, orbitInCodec } from '../test/support/datasets/orbit-codecs.js';
import { ORBIT_GROUPS, selectivityFilter } from '../test/support/datasets/orbit-filters.js';
import { type AnyFilter, iiiEntry, netEntry } from '../test/support/datasets/other-languages.js';
import { REVIEW_QUEUE } from '../test/support/datasets/webhook-groups.js';
import { webhooksDataset } from '../test/support/datasets/webhooks.js';
import { segmentBytes } from '../test/support/datasets/write.js';
import { framesSide } from './engine/frames.js';
import { type CaseResult, measure, type Sides, toMarkdown } from './support/harness.js';
import { equalityFilters, SIXTEEN } from './engine/micro/many-cases.js';

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: 'string', default: '21' } },
});
if (positionals.length !== 1) throw new Error('give the folder of another built checkout');
const other: { framesSide: typeof framesSide } = await import(
  pathToFileURL(resolve(positionals[0]!, 'dist/bench/engine/frames.js')).href
);

const SAFE_MODE = ORBIT_GROUPS.find(({ name }) => name === 'safe-mode-entered')!.filter;
const results: CaseResult[] = [];
for (const codec of ORBIT_CODECS) {
  const filters = { '5 %': inCodec(selectivityFilter(5), codec), 'safe mode entered': inCodec(SAFE_MODE, codec) };
  await compare(`orbit ${codec}`, orbitInCodec(codec), 60_000, filters);
}
await compare('webhooks', webhooksDataset(), 6_000, { 'review queue': REVIEW_QUEUE });
await compare('orbit json', orbitInCodec('json'), 30_000, {
  'headers only': ORBIT_GROUPS.find(({ name }) => name === 'thruster-alarms')!.filter,
  'four groups': ORBIT_GROUPS.map(({ filter }) => filter),
  '16 filters': SIXTEEN,
  '1,000 equality filters': equalityFilters(),
  'net, an equality': netEntry({ path: 'after.mode', value: 'safe' }),
});
await compare('orbit as input', asInput(orbitInCodec('json')), 30_000, {
  'iii, an equality': iiiEntry({ 'input.after.mode': { $eq: 'safe' } }),
  'iii, $any over a list': iiiEntry({ 'input.changed': { $any: { $prefix: 'mode' } } }),
});
console.log(toMarkdown(results));

/** Wraps each payload in an observer document. */
function asInput(dataset: Dataset): Dataset {
  return {
    name: dataset.name,
    record(index) {
      const record = dataset.record(index);
      return { ...record, payload: Buffer.concat([Buffer.from('{"input":'), record.payload, Buffer.from('}')]) };
    },
  };
}

async function compare(
  title: string,
  dataset: Dataset,
  records: number,
  filters: Record<string, AnyFilter | readonly AnyFilter[]>,
): Promise<void> {
  const segment = segmentBytes(dataset, 'iggy', records);
  for (const [name, filter] of Object.entries(filters)) {
    const sides = (): Sides => [
      framesSide('kernel', 'this', segment, ...[filter].flat()),
      other.framesSide('kernel', 'other', segment, ...[filter].flat()),
    ];
    const size = () => ({ records, bytes: segment.length });
    const one = { name: `${title}, ${name}`, engine: 'kernel', ratio: 'cost', isOneThread: true, size, sides } as const;
    results.push(await measure(one, Number(options.rounds), 5));
  }
}
