/**
 * The cases of the corpora of `net` and `iii` that have a record, for every engine that runs them; and pairs that random
 * filters and records hardly ever make.
 */
import type { LoweredFilter } from '../../../src/engine/filter/ir.js';
import { encodeHeaders } from '../../../src/engine/segment/header-encode.js';
import { corpus } from '../jsonl.js';
import { valueOf } from './language-differential.js';
import { loweredIn } from './languages.js';
import { encodeCbor } from '../random/random-cbor.js';
import type { RecordBytes } from '../codec/staged-batch.js';

const utf8 = new TextEncoder();

/** A filter, a payload without headers, and what the contract says of them. */
export interface MatchCase {
  readonly id: string;
  readonly filter: LoweredFilter;
  readonly payload: Uint8Array;
  readonly verdict: 'selected' | 'rejected' | 'fault';
}

interface NetCase {
  readonly id: string;
  readonly filter_text: string;
  readonly event_text?: string;
  readonly expect: { readonly match?: boolean; readonly event_malformed?: boolean };
}

interface IiiCase {
  readonly id: string;
  readonly filter: unknown;
  readonly doc: unknown;
  readonly match: boolean;
}

/** Of `net.jsonl`, those with an event. */
export const netCases = (corpus('net') as unknown as NetCase[])
  .filter(({ event_text: event }) => event !== undefined)
  .map(({ id, filter_text: text, event_text: event, expect: wanted }): MatchCase => {
    const verdict = wanted.event_malformed === true ? 'fault' : wanted.match === true ? 'selected' : 'rejected';
    return { id, filter: loweredIn('net', text, { netCompat: true }), payload: utf8.encode(event), verdict };
  });

/** All of `iii-match.jsonl`. */
export const iiiCases = (corpus('iii-match') as unknown as IiiCase[]).map(({ id, filter, doc, match }): MatchCase => {
  const payload = utf8.encode(JSON.stringify(doc));
  return { id, filter: loweredIn('iii', JSON.stringify(filter)), payload, verdict: match ? 'selected' : 'rejected' };
});

/** The same documents in CBOR: the language is about values, not about their bytes. */
export const cborCases = iiiCases.map(({ id, payload, verdict }, i): MatchCase => {
  const { filter } = (corpus('iii-match') as unknown as IiiCase[])[i]!;
  const lowered = loweredIn('iii', JSON.stringify(filter), { codec: 'cbor' });
  return { id: `${id} in CBOR`, filter: lowered, payload: encodeCbor(valueOf(payload)), verdict };
});

const NO_HEADERS = new Uint8Array(0);
const deep = (levels: number): string => `${'['.repeat(levels)}7${']'.repeat(levels)}`;
/** A boolean that is 2: broken for whoever reads it, not for whoever steps over it. */
const BROKEN_HEADERS = encodeHeaders([{ key: 'h', value: { kind: 'bool', value: true } }]);
BROKEN_HEADERS[BROKEN_HEADERS.length - 1] = 2;

/** Members of an object, and elements, so many that what is found out of them is kept; every third key comes again. */
const MANY = 700;
const WIDE_OBJECT = Array.from({ length: MANY }, (_, i) => `"${i % 2 ? 'k' : '\\u006b'}${i - (i % 3 ? 0 : 1)}":${i}`);
const WIDE_PLACES = [0, 1, 2, 3, 255, 256, 257, 511, 512, 598, 599, 698, 699, 700, 768, 5000];

/** Filters that share one program, and records for it. */
export const RARE_PAIRS: readonly {
  readonly filters: readonly LoweredFilter[];
  readonly records: readonly RecordBytes[];
}[] = [
  {
    // What stands behind an array is no element of it, and a key leads nowhere in one.
    filters: [
      loweredIn('iii', '{"input.a":{"$eq":[1,2]}}'),
      loweredIn('iii', '{"input.a":{"$eq":[]}}'),
      loweredIn('iii', '{"input.a.0.k":{"$eq":1}}'),
      loweredIn('iii', '{"input.a.1":{"$exists":false}}'),
      loweredIn('iii', '{"input.a":{"$any":{"@.k":{"$eq":1}}}}'),
    ],
    records: ['[1]', '[1,2]', '[[1]]', '[{"k":2,"k":1}]', '[[{"k":1}]]', '{"0":{"k":1}}'].map((a) => ({
      payload: utf8.encode(`{"input":{"a":${a},"b":2,"k":1}}`),
      headerBlock: NO_HEADERS,
    })),
  },
  {
    // One language looks deeper than the others, into the same payloads.
    filters: [
      loweredIn('net', '{"path":"a","value":1}'),
      loweredIn('net', '{"path":"b.0.0","value":1}'),
      loweredIn('net', '{"$not":{"path":"a","value":2}}'),
      loweredIn('iii', '{"input":{"$exists":false}}'),
    ],
    records: [1, 62, 63, 64, 126, 127].flatMap((levels) =>
      [`{"a":1,"b":${deep(levels)}}`, `{"b":${deep(levels)},"a":1}`].map((text) => ({
        payload: utf8.encode(text),
        headerBlock: NO_HEADERS,
      })),
    ),
  },
  {
    // Wide values are looked into again and again; of a key that is repeated the last member counts.
    filters: WIDE_PLACES.flatMap((place) => [
      loweredIn('net', `{"$or":[{"path":"0.k${place}","value":${place}},{"path":"1.${place}.0","value":${place}}]}`),
      loweredIn('iii', `{"input":{"$any":{"@.k${place}":{"$gte":${place}}}}}`, { document: 'input' }),
      loweredIn('iii', `{"input.0":{"$in":[{"k":${place}},{"k":${place},"l":0}]}}`, { document: 'input' }),
    ]),
    records: [
      `[{${WIDE_OBJECT.join()}},[]]`,
      `[{"l":0,${'"k":1,'.repeat(MANY)}"k":256},[]]`,
      `[{${'"\\u006b":1,'.repeat(MANY)}"k":256},[]]`,
      `[{${'"k":1,'.repeat(MANY)}"m":0,"k":256},[]]`,
      `[{},[${Array.from({ length: MANY }, (_, i) => `[${i}]`).join()}]]`,
    ].map((text) => ({ payload: utf8.encode(text), headerBlock: NO_HEADERS })),
  },
  {
    // The headers are judged whole before a payload that would reject.
    filters: [
      loweredIn('iii', '{"input.a":{"$eq":1},"metadata.headers.x":{"$exists":false}}', { document: 'input' }),
      loweredIn('iii', '{"input.a":{"$eq":1}}', { document: 'input' }),
    ],
    records: [BROKEN_HEADERS, NO_HEADERS].map((headerBlock) => ({ payload: utf8.encode('{"a":2}'), headerBlock })),
  },
];
