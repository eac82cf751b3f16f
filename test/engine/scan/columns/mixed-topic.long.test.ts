/**
 * On a topic that mixes codecs and framings, the oracle, both engines and columns give the same pages, with the same
 * counts of what was left out.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import type { Page } from '../../../../src/api/page.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { kafkaBatch } from '../../../support/kafka/kafka-writer.js';
import { registered, TOPIC_CODECS, topicFilter, topicRecord } from '../../../support/random/random-topic.js';
import { Seeded } from '../../../support/random/seeded.js';
import { ColumnStage } from '../../../support/scan/column-stage.js';
import { newFolder, removeFolders } from '../../../support/scan/column-store.js';
import { requestOf } from '../../../support/scan/scan-requests.js';

/** The eight scans of a single log may all draw filters that use no column. */
const LOGS = Math.max(2, fuzzScale(10, 400));
const SCANS_PER_LOG = 8;
/** Enough for the prefilter to turn on. */
const BATCHES = 5;
const BATCH_RECORDS = 40;

const folder = newFolder();
afterAll(removeFolders);
const stage = new ColumnStage(folder, 8000, { registry: registered });

const request = (path: string, filters: readonly object[]) =>
  requestOf([{ store: 'data', path, format: 'kafka', sealed: true }], { reply: 'offsets', count: 1000, filters });

/** The pages of one filter, without what differs between requests. */
function pagesOf(result: ReturnType<ColumnStage['with']>, id: string): Page[] {
  if ('problem' in result) throw new Error(result.problem.detail);
  return result.pages.filter((page) => page.id === id).map((page) => ({ ...page, continuation: '', request_id: '' }));
}

describe('the oracle, both engines and columns', { timeout: FUZZ_SUITE.timeout }, () => {
  it.each(TOPIC_CODECS)('agree on random filters over a topic that is mostly for the codec %s', (codec) => {
    const seed = fuzzSeed(25) + 1_000_000 * TOPIC_CODECS.indexOf(codec);
    const { skipped } = stage.totals;
    const seen: Page[] = [];
    for (let log = 0; log < LOGS; log++) {
      const random = new Seeded(seed + log);
      const path = `${codec}-${log}.log`;
      const strayShare = [0.05, 0, 0.5][log % 3]!;
      const batches = Array.from({ length: BATCHES }, (_, batch) => {
        const records = Array.from({ length: BATCH_RECORDS }, () => topicRecord(random, codec, strayShare));
        return kafkaBatch({ baseOffset: batch * BATCH_RECORDS, records });
      });
      writeFileSync(join(folder, path), Buffer.concat(batches));
      for (let turn = 0; turn < SCANS_PER_LOG; turn++) {
        // A lone filter is the most likely to have a prefilter and columns, and only several are judged in batches.
        const filters = Array.from({ length: random.pick([1, 1, 1, 2, 6]) }, (_, at) => ({
          id: `f${at}`,
          ...topicFilter(random, codec),
        }));
        const options = { framed: true, wantsWholePages: true };
        const scanOn = (runner: number) => stage.with(request(path, filters), { ...options, pickRunner: () => runner });
        const results = [0, 1].map((runner) => {
          stage.forget();
          return scanOn(runner);
        });
        stage.build(BATCHES, turn % 2);
        results.push(scanOn(random.below(2)));
        for (const filter of filters) {
          const expected = pagesOf(stage.byOracle(request(path, [filter]), options), filter.id);
          for (const [way, result] of results.entries()) {
            const actual = pagesOf(result, filter.id);
            if (isDeepStrictEqual(actual, expected)) continue;
            const name = ['kernel', 'adapter', 'columns'][way];
            expect(actual, `seed ${seed + log}, ${name}: ${JSON.stringify(filters)}`).toEqual(expected);
          }
          seen.push(...expected);
        }
      }
    }
    expect(stage.totals.skipped - skipped).toBeGreaterThan(20 * LOGS);
    expect(seen.filter(({ matched }) => matched > 0).length / seen.length).toBeGreaterThan(0.25);
    expect(seen.some((page) => page.left_out !== undefined)).toBe(true);
  });

  it.each([
    ['event != null', 'event == "north"'],
    ['size(events) == 2', 'events.exists(e, e == "north")'],
  ])('agree if %s, which unpacks no Any, made the column for %s', (maker, user) => {
    const random = new Seeded(1);
    const records = Array.from({ length: 1500 }, () => topicRecord(random, 'protobuf', 0));
    writeFileSync(join(folder, 'any.log'), kafkaBatch({ baseOffset: 0, records }));
    const asking = (text: string) =>
      request('any.log', [{ id: 'f', dialect: 'cel', filter_text: text, fault_policy: 'drop' }]);
    const options = { framed: true, wantsWholePages: true, pickRunner: () => 0 };
    stage.forget();
    stage.with(asking(maker), options);
    stage.build(BATCHES);
    const { skipped } = stage.totals;
    const pages = pagesOf(stage.with(asking(user), options), 'f');
    expect(stage.totals.skipped).toBeGreaterThan(skipped);
    expect(pages[0]!.matched).toBeGreaterThan(0);
    expect(pages).toEqual(pagesOf(stage.byOracle(asking(user), options), 'f'));
  });
});
