/** Topics whose records vary a lot, but whose producers don't change, have no schema drift. */
import { expect, it, vi } from 'vitest';
import type { DatasetRecord } from '../../support/datasets/dataset.js';
import { orbitDataset } from '../../support/datasets/orbit.js';
import { webhooksDataset } from '../../support/datasets/webhooks.js';
import { decodeHeaderBlock } from '../../../src/engine/segment/header-block.js';
import type { Base } from '../proxy/view-logs/stage.js';
import { fuzzSample, fuzzScale, testSize } from '../../support/fuzz-mode.js';
import { stat } from '../../support/http-service.js';
import { Scene, times, where, write } from './scene.js';

const scene = new Scene();
const { stage } = scene;

function recordOf({ payload, headers }: DatasetRecord) {
  const texts = decodeHeaderBlock(headers, 0, headers.length)!.flatMap(({ key, value }) =>
    value.kind === 'string' ? [[key, value.value] as const] : [],
  );
  return { value: Buffer.from(payload).toString(), headers: texts };
}

/** Returns the paths of the texts, numbers and flags that most records have, down to the second level. */
function commonPaths(records: readonly { value: string }[], count: number): string[] {
  const counts = new Map<string, number>();
  const add = (value: unknown, path: string, depth: number): void => {
    if (typeof value !== 'object') counts.set(path, (counts.get(path) ?? 0) + 1);
    else if (value !== null && !Array.isArray(value) && depth < 2)
      for (const [name, inner] of Object.entries(value)) add(inner, `${path}["${name}"]`, depth + 1);
  };
  for (const { value } of records) add(JSON.parse(value), 'payload', 0);
  const rank = ([path, found]: [string, number]): number => found * (path.includes('][') ? 1 : 100);
  return [...counts]
    .filter(([path]) => !/url"/.test(path))
    .sort((a, b) => rank(b) - rank(a))
    .slice(0, count)
    .map(([path]) => path);
}

async function watchAll(base: Base, paths: string[]): Promise<void> {
  while (paths.length > 0)
    await scene.view(
      base,
      where(
        paths
          .splice(0, 16)
          .map((path) => `${path} > record.offset`)
          .join(' || '),
        { as_table: 'none' },
      ),
    );
}

// At full size, a test takes about a minute of CPU time, and shares the cores with other files.
vi.setConfig({ testTimeout: 600_000 });

function alarms(): unknown[] {
  return stage.service.lines.filter(({ message }) => message.includes('schema drift'));
}

it('orbit has none', async () => {
  const [base, sound, orbit] = [stage.base(), orbitDataset(), orbitDataset({ malformedPerMille: 10 })];
  const records = times(testSize === 'quick' ? 450 : 6000, (index) => recordOf(orbit.record(index)));
  await watchAll(
    base,
    commonPaths(
      times(1000, (index) => recordOf(sound.record(index))),
      128,
    ),
  );
  while (records.length > 0) {
    write(base, records.splice(0, 150));
    await scene.round();
  }
  expect(alarms()).toEqual([]);
});

it('webhooks has none, with its events in runs of one kind', async () => {
  const [base, webhooks] = [stage.base(), webhooksDataset()];
  const records = times(329, (index) => recordOf(webhooks.record(index)));
  await watchAll(base, commonPaths(records, testSize === 'quick' ? 16 : 240));
  const kindOf = ({ headers }: (typeof records)[number]): string => headers[0]![1];
  for (const kind of fuzzSample(new Set(records.map(kindOf)), 5)) {
    const run = records.filter((one) => kindOf(one) === kind);
    write(
      base,
      times(Math.max(run.length, 20), (at) => run[at % run.length]!),
    );
    await scene.round();
  }
  expect(alarms()).toEqual([]);
});

it('many tenants of whom most are quiet have none, and share one look and one line when there is one', async () => {
  const base = stage.base();
  const tenants = fuzzScale(1000);
  for (let from = 0; from < tenants; from += 50)
    await Promise.all(times(50, (at) => base.view(`t${from + at}`, where(`tenant == "t${from + at}"`))));
  const event = (name: string) => (id: number) => ({ id, [name]: `t${id % 3}`, ...(id % 4 === 0 && { note: 'n' }) });
  for (let round = 0; round < 3; round++) {
    write(base, times(500, event('tenant')));
    await scene.round();
  }
  expect(alarms()).toEqual([]);
  const fetched = await stat(stage.service, 'winnow_drift_watch_bytes_total', {});
  const written = base.log().bytes;
  write(base, times(60, event('org')));
  await scene.round();
  expect(alarms()).toMatchObject([{ field: 'tenant', views: tenants }]);
  expect((await stat(stage.service, 'winnow_drift_watch_bytes_total', {})) - fetched).toBe(base.log().bytes - written);
});
