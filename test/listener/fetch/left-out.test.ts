/** The counts of records that a filter didn't say no to, and that a client still doesn't get (docs/operations.md). */
import { expect, it } from 'vitest';
import { LEFT_OUT_RECENT_RECORDS } from '../../../src/core/limits/status-limits.js';
import { faultAdvice } from '../../../src/core/record/fault-advice.js';
import { GROUP } from '../../support/catalog/catalog-scene.js';
import { batchOf, FetchStage, savedOf, share } from './stage.js';

it('counts by reason in the status, the metrics and one line of the log', async () => {
  const stage = await FetchStage.open(savedOf('n > 0', 'drop'));
  stage.logs = [Buffer.concat([batchOf('x?!.'), batchOf('!!x.', { baseOffset: 4 })])];
  expect([await stage.read(0), await stage.read(5)]).toEqual([[[0, 6]], [[6]]]);
  const left_out = { type_mismatch: 1, malformed: 4 };
  expect(await stage.status()).toMatchObject({ examined: 11, left_out });
  expect(await stage.status()).not.toHaveProperty('mostly_left_out');
  expect(await stage.counted('records_left_out_total')).toEqual(left_out);
  expect(stage.warnings).toEqual([
    {
      ...GROUP,
      examined: 8,
      left_out: { type_mismatch: 1, malformed: 3 },
      advice: expect.stringMatching(
        /^Check that the filter's codec.* Compare each field.*winnow group configure STREAM TOPIC GROUP --replace/,
      ),
    },
  ]);
});

it('counts the record of a stop only when it is skipped, and what comes before it once', async () => {
  const stage = await FetchStage.open(savedOf('n > 0'));
  stage.logs = [batchOf('x?!x')];
  await stage.read(0);
  stage.endPauses();
  await stage.read(2);
  expect((await stage.status()).left_out).toEqual({ type_mismatch: 1 });
  await stage.skip(2);
  stage.endPauses();
  await stage.read(2);
  expect((await stage.status()).left_out).toEqual({ type_mismatch: 1, malformed: 1 });
});

it('counts once for a share group, whose records are read again for each fault', async () => {
  const { stage, fetch } = await share('?!x!?', FetchStage.open(savedOf('n > 0')));
  await fetch(0);
  expect(await stage.status()).toMatchObject({ examined: 3, left_out: { type_mismatch: 2 } });
});

it('notices once that nearly all records are left out, however many good ones came before', async () => {
  const stage = await FetchStage.open(savedOf('n > 0'));
  const read = async (pattern: string, times: number) => {
    stage.logs = [batchOf(pattern.repeat(LEFT_OUT_RECENT_RECORDS / 2 / pattern.length))];
    for (let round = 0; round < times; round++) await stage.read(0);
    return [(await stage.status()).mostly_left_out, stage.warnings.length];
  };
  expect(await read('.', 20)).toEqual([undefined, 0]);
  expect(await read(`${'?'.repeat(49)}.`, 1)).toEqual([undefined, 1]);
  expect(await read(`${'?'.repeat(49)}.`, 8)).toEqual([true, 2]);
  expect(await read('.', 1)).toEqual([undefined, 2]);
});

it('counts and logs for a client without a group', async () => {
  const stage = await FetchStage.open(savedOf('n > 0'));
  stage.reader = { is: 'named', filter: 'ones' };
  stage.logs = [batchOf('?x')];
  await stage.read(0);
  await stage.read(0);
  expect(await stage.counted('records_left_out_total')).toEqual({ type_mismatch: 2 });
  expect(stage.warnings).toMatchObject([{ client_id: 'till', left_out: { type_mismatch: 1 } }]);
});

it('advises a skip only if no schema can mend the record', () => {
  const reasons = ['malformed', 'too_large', 'too_deep', 'unknown_schema', 'missing_schema', 'schema_pending'];
  expect(reasons.filter((reason) => /skip/i.test(faultAdvice({ reason }, 'Skip it.')))).toEqual(reasons.slice(0, 3));
});
