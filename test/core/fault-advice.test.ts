/** The advice on a record fits what is wrong with it. */
import { expect, it } from 'vitest';
import { fittingCodec } from '../../src/engine/codec/fitting-codec.js';
import { decodeJson } from '../../src/engine/codec/json/decode.js';
import { faultAdvice, groupAdvice, maySkip, type NamedFault } from '../../src/core/record/fault-advice.js';

function faultOf(payload: string): NamedFault {
  const decoded = decodeJson(Buffer.from(payload), { maxPayloadBytes: 99, maxDepth: 9 });
  const { cause } = decoded.ok ? expect.unreachable() : decoded;
  return { reason: 'malformed', detail: 'any words', cause };
}

it.each([
  ['{"a":"b', /^The record is incomplete/],
  ['{"a":NaN}', /^The record is not valid JSON/],
  ["{'a':1}", /^The record is not valid JSON/],
  ['{"a":True}', /^The record is not valid JSON/],
  ['{"a":"C:\\dir"}', /^The record is not valid JSON/],
  ['{"a":"\n"}', /^The record is not valid JSON/],
  ['{"a":"\\ud83d"}', /^The record is not valid JSON/],
])('blames no codec, schema or filter for %j, and lets it be skipped', (payload, first) => {
  const fault = faultOf(payload);
  const advice = groupAdvice([fault], 'Skip it.', { kind: 'view' }).join(' ');
  expect(advice).toMatch(first);
  expect(advice).not.toMatch(/codec|schema|To change the filter/);
  expect([maySkip(fault), advice.endsWith('Skip it.')]).toEqual([true, true]);
});

it.each(['{"a":"b', '{"a":NaN}', '{"a":"\\ud83d"}'])('lets %j be skipped also if it names a schema', (payload) => {
  const fault = { ...faultOf(payload), schema_id: 7 };
  expect([maySkip(fault), faultAdvice(fault)]).toEqual([true, faultAdvice(faultOf(payload))]);
});

it.each([
  ['Avro that begins with a text of 17 bytes', '"WVWZZZ1JZXW000001\x02'],
  ['Avro that begins with -20', "'\x02a"],
  ['Protobuf that begins with a text of 34 bytes', `\n"${'x'.repeat(34)}\x10\x01`],
])("doesn't take %s for broken JSON", (_, payload) => {
  const fault = faultOf(payload);
  const withGuess = { ...fault, cause: fittingCodec(Buffer.from(payload), 'json')?.cause };
  for (const one of [withGuess, { ...fault, schema_id: 7 }, { ...fault, schema_guid: 'a' }])
    expect([maySkip(one), faultAdvice(one)]).toEqual([false, expect.not.stringContaining('not valid JSON')]);
});

it('still names the codec if the payload may be something else', () => {
  expect(faultAdvice(faultOf('[INFO] started'))).toContain('codec');
  const detail = 'JSON needs double quotes; if all payloads are plain text, use the codec text';
  expect(faultAdvice({ reason: 'malformed', detail })).toContain('codec');
});

it('goes by the cause, and not by the words of the detail', () => {
  const fault = { reason: 'malformed', detail: 'the payload is compressed with xz' };
  expect(['compressed', 'cut_off'].map((cause) => maySkip({ ...fault, cause }))).toEqual([false, true]);
});

it("advises no skip for a cause that it doesn't know", () => {
  const advice = faultAdvice({ reason: 'malformed', cause: 'of_a_later_release' }, 'Skip it.');
  expect(advice).toBe(faultAdvice({ reason: 'malformed' }));
});
