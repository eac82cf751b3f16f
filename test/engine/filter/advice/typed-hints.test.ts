/** Hints about typed values name what the value means, and select the record if they are followed. */
import { expect, it } from 'vitest';
import { Hints } from '../../../../src/engine/filter/advice/hints.js';
import { suspectsOf } from '../../../../src/engine/filter/dialect/cel/hints/suspects.js';
import { Evaluator } from '../../../../src/engine/filter/reference/evaluate.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { storedRecord } from '../../../support/filter/oracle.js';
import { DEFAULT_LIMITS } from '../../../support/filter/program.js';
import { cachedRegexEngine as regex } from '../../../support/filter/regex-engine.js';
import { agreedVerdicts, avroSource } from '../../../support/filter/schema-verdicts.js';
import { decodersOf } from '../../../support/filter/schemas.js';
import { join, long, recordType, sized, units } from '../../../support/random/random-typed.js';
import {
  debeziumType,
  floatLE,
  text,
  UUID,
  UUID_BYTES,
  UUID_TYPE,
  VARIABLE_DECIMAL,
} from '../../../support/random/random-written.js';

const FIELDS = {
  body: ['bytes', sized(text('{"status":"PAID"}'))],
  raw: ['bytes', sized(UUID_BYTES)],
  price: ['float', floatLE(19.99)],
  id: [UUID_TYPE, UUID_BYTES],
  amount: [VARIABLE_DECIMAL, join(long(2), sized(units(1250n)))],
  at: [debeziumType('long', 'Timestamp'), long(1_767_225_600_000n)],
  opens: [debeziumType('int', 'Time'), long(30_605_000)],
} as const;

const TYPES = Object.fromEntries(Object.entries(FIELDS).map(([name, [type]]) => [name, type]));
const SOURCES = new Map([[0, avroSource(recordType('R', TYPES))]]);
const PAYLOAD = join(Buffer.alloc(5), ...Object.values(FIELDS).map(([, bytes]) => bytes));

const lowered = (condition: string) => loweredIn('cel', condition, { codec: 'auto', schemaRefs: [0] });

function hintsOf(condition: string): Hints {
  const filter = lowered(condition);
  const evaluator = new Evaluator(filter, decodersOf(filter, SOURCES), regex);
  const hints = new Hints(suspectsOf(filter, regex), regex);
  hints.add(evaluator.read(storedRecord(new Uint8Array(0), PAYLOAD), DEFAULT_LIMITS)!);
  return hints;
}

it.each([
  ['body.contains("PAID")', '`body` is binary', 'string(body).contains("PAID")'],
  ['body.status == "PAID"', 'no record has', 'json(body).status == "PAID"'],
  ['body == 80', '`body` is binary', 'body.exists(x, x == 80)'],
  [`raw == "${UUID}"`, '`raw` is binary', `hex(raw) == "${UUID_BYTES.toString('hex')}"`],
  [`id == "${UUID.toUpperCase()}"`, 'no record has', `id == "${UUID}"`],
  ['price == "19.99"', '`price` is a number', 'price == 19.99'],
  ['amount == "12.50"', '`amount` is a number', 'amount == 12.50'],
  ['at >= "2026-01-01T00:00:00Z"', '`at` is a time', 'at >= timestamp("2026-01-01T00:00:00Z")'],
  ['opens == "08:30:05"', '`opens` is a duration', 'opens == duration("08h30m05s")'],
])('%s gets a fix that selects the record', (typed, fact, fixed) => {
  const hints = hintsOf(typed);
  expect(hints.lines('all', false)).toMatchObject([{ text: expect.stringContaining(fact) }]);
  expect(hints.provenFixes().map(({ condition }) => condition)).toEqual([fixed]);
  const verdicts = agreedVerdicts([typed, fixed].map(lowered), SOURCES, [[PAYLOAD.toString('hex')]]);
  expect(verdicts).toEqual([expect.stringContaining('rejected'), 'selected']);
});

it.each(['at == 1', 'at < timestamp(0)', 'amount > 50', 'id == "x"', '1 in body', 'id.exists(x, x > 255)'])(
  '%s fits one of the two readings, and gets no hint',
  (typed) => {
    expect(hintsOf(typed).lines('all', false)).toEqual([]);
  },
);
