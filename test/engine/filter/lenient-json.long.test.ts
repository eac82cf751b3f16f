/** Unpaired surrogates and a byte order mark in JSON: the codec `auto` reads them, and strict JSON doesn't. */
import { describe, expect, it } from 'vitest';
import { fittingCodec } from '../../../src/engine/codec/fitting-codec.js';
import { decodeJson } from '../../../src/engine/codec/json/decode.js';
import { MALFORMED, NO_REASON, SELECTED, verdictOf } from '../../../src/core/record/verdict.js';
import { RANDOM_PATHS } from '../../support/codec/walker-comparison.js';
import { WalkerTrial } from '../../support/codec/walker-trial.js';
import { fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { newKernel } from '../../support/kernel.js';
import { base64Of, type FilterEntry, segmentOf, TrialWorker } from '../../support/prefilter/passes.js';
import { Seeded } from '../../support/random/seeded.js';
import { rewritingWith } from '../../support/rewrite/record-rewriting.js';

const MARK = '\uFEFF';
const STRICT = { maxPayloadBytes: 1 << 20, maxDepth: 64 };
const LENIENT = { ...STRICT, isLenientJson: true };
const SEED = fuzzSeed(83);
const PIECES = String.raw`\ud83d \uD83D \udc4d \udbff \udfff \ud800 \ufffd \u0061 \\ \n a ud83d � 👍`.split(' ');

const workers = [new TrialWorker({}, newKernel()), new TrialWorker({}, undefined)];
const cel = (text: string, codec = 'auto'): FilterEntry => ({ dialect: 'cel', filter_text: text, codec });

function randomString(random: Seeded): string {
  return `"${Array.from({ length: 1 + random.below(3) }, () => random.pick(PIECES)).join('')}"`;
}

/** Returns for each filter whether it delivers the payload as it is, or else its fault. */
function resultsOf(filters: readonly FilterEntry[], payload: string): (boolean | string)[] {
  const bytes = Buffer.from(payload);
  const [fast, portable] = workers.map((worker) =>
    worker
      .scan(filters, segmentOf('kafka', [{ payload: bytes }]))
      .map(({ fault, delivered }) => fault?.reason ?? delivered[0]?.[1] === base64Of(bytes)),
  );
  expect(portable).toEqual(fast);
  return fast!;
}

describe('in one scan with both codecs', () => {
  it.each([
    ['room == "eu"', String.raw`{"room":"eu","preview":"Thanks \ud83d"}`, 'malformed'],
    ['a == "\uFFFD👍\uFFFDa"', String.raw`{"a":"\ud83d\ud83d\udc4d\udc4d\u0061"}`, 'malformed'],
    ['payload["\uFFFD"] == 2 && size(payload) == 1', String.raw`{"\ud83d":1,"\udc4d":2}`, 'malformed'],
    ['search("a\uFFFD")', String.raw`{"b":"a\ud83d"}`, false],
    ['a == 1', `${MARK} {"a":1}`, 'malformed'],
    ['payload == 1', `${MARK}1`, 'malformed'],
    ['json(body).a == "\uFFFD"', JSON.stringify({ body: String.raw`{"a":"\ud83d"}` }), false],
    ['json(body).a == 1', JSON.stringify({ body: `${MARK}{"a":1}` }), false],
  ])('only auto selects with %s the payload %s', (filter, payload, strictly) => {
    expect(resultsOf([cel(filter), cel(filter, 'json')], payload)).toEqual([true, strictly]);
  });

  it('only auto reads a byte order mark after a prefix', () => {
    expect(resultsOf([cel('a == 1'), cel('a == 1', 'json')], `\0\0\0\0\x07${MARK}{"a":1}`)).toEqual([
      true,
      'malformed',
    ]);
  });

  it.each([MARK, `${MARK}${MARK}{}`, ` ${MARK}{}`, `{}${MARK}`, '{}\0', String.raw`{"a":"\ud83d\u00"}`])(
    '%j stays malformed',
    (payload) => expect(resultsOf([cel('has(a)')], payload)).toEqual(['malformed']),
  );
});

describe('a key', () => {
  const keys = [String.raw`{"id":7,"a":"\ud83d"}`, `${MARK}{"id":7}`, '{"id":7,"a":NaN}'];
  const records = keys.map((key) => ({ key: Buffer.from(key), payload: Buffer.from('{}') }));

  it.each([
    ['auto', 'json'],
    ['json', 'auto'],
  ])('may have NaN with every codec, and is otherwise lenient only under auto: %s, then %s', (...codecs) => {
    // The index shares the reading of a key among many filters.
    const filters = codecs.flatMap((codec) =>
      Array.from({ length: 20 }, (_, id) => cel(`record.key.id == ${id}`, codec)),
    );
    const wanted = filters.map(({ codec }, at) => (at % 20 !== 7 ? [] : codec === 'auto' ? [0, 1, 2] : [2]));
    for (const worker of workers) {
      const results = worker.scan(filters, segmentOf('kafka', records));
      expect(results.map(({ delivered }) => delivered.map(([offset]) => offset))).toEqual(wanted);
      expect(results.map(({ leftOut }) => leftOut)).toEqual(
        filters.map(({ codec }) => (codec === 'auto' ? {} : { type_mismatch: 2 })),
      );
    }
  });

  it.each([String.raw`"a\ud83d"`, keys[0]!])('keeps the hash of its plain text under auto: %s', (key) => {
    const [auto, json] = (['auto', 'json'] as const).map((codec) => {
      const rewrite = rewritingWith('confluent', { schema: null }, { hash: [['record.key']] }, codec);
      return rewrite({ key: Buffer.from(key), payload: Buffer.from('{}'), headers: [] });
    });
    expect(String(auto.key)).toMatch(/^[\da-f-]{36}$/);
    expect(auto).toEqual(json);
  });

  it.each([
    ['auto', ['{"id":7}', `${MARK}{"id":7}`, '{"id":7}']],
    ['json', ['malformed', 'not_rewritable', '{"id":7}']],
  ] as const)('loses a hidden field or is a fault under %s', (codec, wanted) => {
    const rewrite = rewritingWith('confluent', { schema: null }, { hide: [['record.key', 'a']] }, codec);
    const results = records.map((record) => rewrite({ ...record, headers: [] }));
    expect(results.map((result) => (typeof result === 'string' ? result : String(result.key)))).toEqual(wanted);
  });
});

describe('the advice for a fault', () => {
  it.each([`${MARK}{"id":7}`, String.raw`{"id":7,"a":"\ud83d"}`])('on %j is the codec auto', (payload) => {
    expect(fittingCodec(Buffer.from(payload), 'json')).toMatchObject({ cause: 'auto_codec' });
    expect(resultsOf([cel('id == 7')], payload)).toEqual([true]);
  });

  it.each(['{"id":7}\0', '{"id":7}\n\0\0\0'])('on %j has a filter that selects it', (payload) => {
    const { detail } = fittingCodec(Buffer.from(payload), 'auto')!;
    const [, codec, filter] = /use the codec (\w+) .*as in (.*)/.exec(detail)!;
    expect(resultsOf([cel(filter!, codec)], payload)).toEqual([true]);
  });
});

describe(`on random payloads, seed ${SEED}`, () => {
  it('all walkers agree, and read what Node reads', () => {
    const random = new Seeded(SEED);
    const [strict, lenient] = [new WalkerTrial(RANDOM_PATHS, STRICT), new WalkerTrial(RANDOM_PATHS, LENIENT)];
    for (let round = 0; round < fuzzScale(2000, 100_000); round++) {
      const [mark, text] = [random.pick(['', MARK]), randomString(random)];
      const read = JSON.parse(text) as string;
      const wellFormed = Buffer.from(read).toString();
      const payload = Buffer.from(`${mark}{${' '.repeat(random.below(64))}"a":${text},"b":{${text}:[${text}]}}`);
      expect(decodeJson(Buffer.from(mark + text), LENIENT)).toEqual({ ok: true, value: wellFormed });
      expect(lenient.check(payload)).toBe(NO_REASON);
      expect(strict.check(payload)).toBe(mark === '' && read === wellFormed ? NO_REASON : MALFORMED);
    }
  });

  it.each([
    'a == "\uFFFD"',
    'a in ["a\uFFFD", "👍", "\uFFFD\uFFFD"]',
    'a.endsWith("\uFFFDa")',
    'size(a) == 2',
    'payload["\uFFFD"] == 2',
    'size(payload) == 3',
    'search("\uFFFDa")',
    'json(body).a.contains("\uFFFD")',
    'size(json(body)) == 2',
  ])('the fast and the reference evaluator agree on %s', (text) => {
    const random = new Seeded(SEED);
    const json = (more: string): string =>
      `${random.pick(['', MARK])}{"a":${randomString(random)},${randomString(random)}:1,${randomString(random)}:2${more}}`;
    const records = Array.from({ length: fuzzScale(600, 20_000) }, () => ({
      payload: Buffer.from(json(`,"body":${JSON.stringify(json(''))}`)),
    }));
    const [, outcomes] = workers[1]!.judge(cel(text), 'kafka', records, { maxPayloadBytes: 4096 });
    const selected = outcomes.flatMap((outcome, offset) => (verdictOf(outcome) === SELECTED ? [offset] : []));
    expect(selected.length).toBeGreaterThan(0);
    for (const worker of workers) {
      for (const validate of ['all', 'candidates']) {
        const [result] = worker.scan([{ ...cel(text), validate }], segmentOf('kafka', records));
        expect(result!.delivered.map(([offset]) => offset)).toEqual(selected);
      }
    }
  });
});
