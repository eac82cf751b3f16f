/**
 * The counts of records that a filter didn't say no to, and that a client still doesn't get
 * (docs/operating/monitoring.md).
 */
import { expect, it } from 'vitest';
import { groupSubject, mostlyLeftOutText } from '../../../../src/cli/admin/group-status.js';
import { LEFT_OUT_RECENT_RECORDS } from '../../../../src/core/limits/status-limits.js';
import { faultAdvice } from '../../../../src/core/record/fault-advice.js';
import { GROUP } from '../../../support/catalog/catalog-scene.js';
import { COMPRESSORS, XZ } from '../../../support/compressors.js';
import { kafkaBatch, type KafkaRecordInput } from '../../../support/kafka/kafka-writer.js';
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
        /^Check that the filter's codec.* has another type.*winnow group configure STREAM TOPIC GROUP --replace/,
      ),
    },
  ]);
});

it('delivers a compressed match, and waits at a payload that stays packed', async () => {
  const stage = await FetchStage.open(savedOf('search("yes")'));
  const values = [...['"no"', '"yes"'].map((text) => COMPRESSORS.gzip(Buffer.from(text))), XZ, '"yes"'];
  stage.logs = [kafkaBatch({ records: values.map((value) => ({ value })) })];
  expect([await stage.read(0), await stage.read(2)]).toEqual([[[1]], [[]]]);
  expect(stage.events).toMatchObject([{ fault: { reason: 'packed', offset: 2 } }]);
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

it('advises a skip only if the record seems broken', () => {
  const reasons = ['malformed', 'too_large', 'too_deep', 'unknown_schema', 'missing_schema', 'schema_pending'];
  expect(reasons.filter((reason) => /skip/i.test(faultAdvice({ reason }, 'Skip it.')))).toEqual(['malformed']);
});

/** The stage's group has the filter `mode == "safe"` with `candidates`, and reads 2,000 such records twice. */
async function readCandidates(recordOf: (n: number) => KafkaRecordInput, more = {}): Promise<FetchStage> {
  const saved = savedOf('mode == "safe"');
  const stage = await FetchStage.open({ ...saved, beside: { ...saved.beside, validate: 'candidates', ...more } });
  const records = Array.from({ length: 100 }, (_, n) => recordOf(n));
  stage.logs = [Buffer.concat(Array.from({ length: 20 }, (_, n) => kafkaBatch({ baseOffset: 100 * n, records })))];
  // The stage has two workers that take turns, and only one has the kernel.
  expect([await stage.read(0), await stage.read(0)]).toEqual([[[]], [[]]]);
  return stage;
}

it.each([
  ['base64', btoa('{"mode":"safe"}')],
  ['binary data', Buffer.alloc(200, 0xa1)],
])('waits at the first record in %s, although its bytes lack the wanted text', async (_, value) => {
  const stage = await readCandidates((n) => ({ value: n < 90 ? '{"mode":"calm"}' : value }));
  expect(stage.events[0]).toMatchObject({ fault: { reason: 'malformed', offset: 90 } });
});

it('warns of broken records although few are validated, and stops no partition', async () => {
  const stage = await readCandidates(() => ({ value: '{"mode":"calm"} and more' }));
  const status = await stage.status();
  const { unvalidated = 0 } = status;
  expect(status).toMatchObject({ stuck: false, mostly_left_out: true, left_out: { malformed: 4000 - unvalidated } });
  expect(unvalidated).toBeGreaterThan(1000);
  expect(await stage.counted('records_unvalidated_total')).toEqual({ undefined: unvalidated });
  expect(stage.warnings).toMatchObject([{ advice: expect.stringContaining("filter's codec") }]);
  expect(mostlyLeftOutText(status, groupSubject(status))).toContain(`of ${4000 - unvalidated} validated`);
});

it("doesn't take foreign records for nearly all, although they are nearly all that are validated", async () => {
  const foreign = { value: 'x', headers: [['agdx.ct', '5']] } satisfies KafkaRecordInput;
  const stage = await readCandidates((n) => (n % 2 === 0 ? foreign : { value: '{"mode":"calm"}' }), { codec: 'json' });
  const status = await stage.status();
  expect(status).toMatchObject({ examined: 4000, left_out: { foreign_codec: 2000 } });
  expect(status).not.toHaveProperty('mostly_left_out');
});
