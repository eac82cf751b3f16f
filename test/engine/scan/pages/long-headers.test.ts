/** A Kafka header can be longer than a regex may read. No shortcut may hide that fault. */
import { expect, it } from 'vitest';
import { kafkaBatch } from '../../../support/kafka/kafka-writer.js';
import { newRunner, scanned } from '../../../support/scan/scan-harness.js';
import { requestOf } from '../../../support/scan/scan-requests.js';

const headers = [
  ['trace', 'x'.repeat(200_000)],
  ['unit', 'pump'],
] as const;
const segment = { format: 'kafka', bytes: kafkaBatch({ records: [{ value: '{"n":1}', headers }] }) };
const REGEX = { header_text: { field: 'trace', kind: 'regex', pattern: '[ab]*a[ab]{900}c' } };
const isText = (value: string) => ({ op: 'eq', value: { kind: 'string', value } });

it.each([
  ['alone', REGEX],
  ['before an equality', { all: [REGEX, { header: { key: 'unit', ...isText('valve') } }] }],
  [
    'after a text that the payload lacks',
    { all: [{ pred: { field: 'mode', ...isText('emergency') } }, { any: [REGEX, { present: 'n' }] }] },
  ],
])('stops at a regex on a long header %s', (_where, expr) => {
  const filters = [{ id: 'f', filter: JSON.stringify({ v: 1, evaluator_version: 1, codec: 'json', expr }) }];
  expect(scanned([newRunner()], requestOf([segment], { filters })).pages).toMatchObject([
    { stop: 'fault', fault: { reason: 'too_large' } },
  ]);
});
