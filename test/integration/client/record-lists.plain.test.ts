/** The client's `scan` with a list of records (docs/reference/client.md). */
import { afterEach, expect, it } from 'vitest';
import { cel, type ListedRecord, Winnow, type WinnowRecord } from '../../../src/client/client.js';
import { serviceWith, stopServices } from '../../support/http-service.js';

const BINARY = Uint8Array.from({ length: 256 }, (_, at) => at);

afterEach(stopServices);

async function matchesOf(records: readonly ListedRecord[], filter: object): Promise<WinnowRecord[]> {
  const winnow = new Winnow({ address: (await serviceWith()).address });
  const request = { v: 1, source: { stream: 's', topic: 't' }, partition_id: 0, count: 2, pages: 0 };
  const matches: WinnowRecord[] = [];
  for await (const page of winnow.scan({ ...request, segments: [{ records }], filters: [{ id: 'f', ...filter }] }))
    matches.push(...page.records);
  return matches;
}

it('sends bytes and 64-bit numbers, and gets the same ones back', async () => {
  const headers = [
    { key: 'wanted', value: { kind: 'raw', value: BINARY } },
    { key: 'large', value: { kind: 'uint', value: 2n ** 64n - 1n } },
    { key: 'small', value: { kind: 'int', value: -1n } },
  ] as const;
  const records: ListedRecord[] = [
    { offset: 0, payload: BINARY, key: BINARY, headers, timestamp: 2n ** 53n + 1n },
    { offset: 1, payload_text: 'no match' },
    { offset: 5, payload: Buffer.from('-é-').subarray(1, 3), key_text: 'k', headers },
    { offset: 2 ** 31, payload: new Uint8Array(), headers },
    { offset: 2n ** 52n, payload: null, headers },
  ];
  expect(await matchesOf(records, { ...cel`has(headers.wanted)`, codec: 'headers_only' })).toMatchObject([
    { offset: 0, payload: BINARY, key: BINARY, headers, timestamp: 2n ** 53n + 1n },
    { offset: 5, payload: Uint8Array.of(0xc3, 0xa9), key: Uint8Array.of(0x6b) },
    { offset: 2 ** 31, payload: new Uint8Array(), isTombstone: false },
    { offset: 2 ** 52, isTombstone: true },
  ]);
});

it('names payload_text if text is given as a payload', async () => {
  await expect(matchesOf([{ offset: 0, payload: '{"a":1}' }], cel`a == 1`)).rejects.toThrow('payload_text');
});

it('refuses text as a key or a raw header, wherever a request has records', async () => {
  const winnow = new Winnow({ address: 'http://127.0.0.1', fetch: () => expect.unreachable() });
  const filter = cel`record.key == "70410003"`;
  const group = winnow.stream('s').topic('t').consumerGroup('g').filter();
  const header = { key: 'tenant', value: { kind: 'raw', value: 'acme' } };
  for (const [member, advice] of [
    [{ key: '70410003' }, 'key_text'],
    [{ headers: [header] }, 'the kind "string"'],
  ] as const) {
    const range = { segments: [{ records: [{ offset: 0 }, { offset: 1, ...member }] }] } as never;
    const request = { ...(range as object), source: {}, filters: [{ id: 'f', ...filter }] } as never;
    await expect(winnow.scan(request).next()).rejects.toThrow(advice);
    await expect(winnow.scanSparse(request)).rejects.toThrow(advice);
    await expect(winnow.filters.preview(filter, range)).rejects.toThrow(advice);
    await expect(winnow.filters.diff(filter, filter, range)).rejects.toThrow(advice);
    await expect(group.preview(range)).rejects.toThrow(advice);
  }
  await expect(winnow.filters.test(filter, { key: '70410003' as never })).rejects.toThrow('key_text');
  await expect(group.test({ key: '70410003' as never })).rejects.toThrow('key_text');
});

it.each([
  ['net', { path: 'id', value: 2n ** 53n + 1n }],
  [
    'laser',
    {
      v: 1,
      evaluator_version: 1,
      codec: 'json',
      expr: { pred: { field: 'id', op: 'eq', value: { kind: 'long', value: 2n ** 53n + 1n } } },
    },
  ],
])('a bigint in a %s document selects exactly that id, which json() gives back', async (dialect, filter) => {
  const ids = ['9007199254740992', '9007199254740993', '"9007199254740993"', '9007199254740994'];
  const records = ids.map((id, offset) => ({ offset, payload_text: `{"id":${id}}` }));
  const matches = await matchesOf(records, { dialect, filter });
  expect(matches.map((record) => [record.offset, record.json()])).toEqual([[1, { id: 2n ** 53n + 1n }]]);
});
