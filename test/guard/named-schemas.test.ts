/** The local guard on records that name their schemas. */
import { expect, it } from 'vitest';
import { FilterGuard, type GuardOptions } from '../../src/guard/filter-guard.js';
import { loweredIn } from '../support/filter/languages.js';
import { avroRecord, bytesOf, guidOf, hexGuid, hexId } from '../support/filter/mixed-topic.js';
import { cachedRegexEngine } from '../support/filter/regex-engine.js';

const FILTER = 'qty == 7 && record.partition == 2 && record.topic == "orders"';
const source = { kind: 'avro', schema: JSON.stringify(avroRecord('Order', { qty: 'int' })) } as const;
const schemas = [{ id: 1, guid: guidOf(1), source }];

it.each<[string, GuardOptions, string, string | undefined, string | undefined]>([
  ['accepts a match', { schemas }, `00 ${hexId(1)} 0e`, undefined, undefined],
  ['finds a schema by its GUID', { schemas }, `01 ${hexGuid(1)} 0e`, undefined, undefined],
  ['reads ids of 8 bytes', { schemas, idBytes: 8 }, `00 ${hexId(1, 8)} 0e`, undefined, undefined],
  ['needs no JSON Schema', {}, `00 ${hexId(4)} \`{"qty":7}\``, undefined, undefined],
  ['accepts a fault of a revision that reads json', {}, '`{"qty":7,"x":NaN}`', 'malformed', undefined],
  ['accepts a fault of a schema that it lacks', {}, `00 ${hexId(1)} 0e`, 'unknown_schema', undefined],
  [
    'finds a record that does not match',
    { schemas },
    `00 ${hexId(1)} 02`,
    undefined,
    'record 5 was delivered, but the filter does not select it',
  ],
  [
    'names a schema that it lacks',
    {},
    `00 ${hexId(1)} 0e`,
    undefined,
    'record 5 names schema 1. Add it to the guard\'s "schemas" option',
  ],
])('%s', async (_what, options, payload, unevaluated, wanted) => {
  const filter = { dialect: 'cel', filter: FILTER, fault_policy: 'pass' } as const;
  const guard = new FilterGuard(cachedRegexEngine, { ...options, filter });
  const judge = await guard.judgeOf({ digest: loweredIn('cel', FILTER).digest }, () =>
    Promise.reject(new Error('unused')),
  );
  const record = {
    offset: 5,
    partitionId: 2,
    payload: bytesOf(payload),
    headers: [],
    headerBlock: undefined,
    unevaluated,
  };
  expect(judge.faultOf({ records: [record], evaluationLimits: undefined }, 'orders')).toBe(wanted);
});
