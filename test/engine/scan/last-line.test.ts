/** A scan of a file that is still being written reads a last line without a newline once it is whole, and only once. */
import { expect, it } from 'vitest';
import { newRunner, scanned } from '../../support/scan/scan-harness.js';
import { requestOf } from '../../support/scan/scan-requests.js';

const runners = [newRunner()];
const filters = [{ id: 'f', dialect: 'cel', filter_text: 'true' }];

function pageOf(text: string, start: unknown = 'first') {
  const segment = { format: 'ndjson', bytes: Buffer.from(text), sealed: false };
  return scanned(runners, requestOf([segment], { filters, start, reply: 'offsets' })).pages[0]!;
}

it('delivers each line once and whole, wherever the writer has paused', () => {
  const lines = [
    String.raw`{"a":{"b":"}"},"c":"\"}"}`,
    '{}',
    String.raw` {"d":"\\"} `,
    '123',
    '[{"e":1}]',
    '{"f":[{}]}',
  ];
  const text = lines.join('\r\n');
  const seenAt: number[] = [];
  let start: unknown = 'first';
  for (let length = 1; length <= text.length; length++) {
    const { offsets, continuation } = pageOf(text.slice(0, length), start);
    for (const offset of offsets!) expect(seenAt.push(length) - 1).toBe(offset);
    start = { continue: continuation };
  }
  // An object is whole at its closing brace, and any other value only at its newline.
  const endOf = (line: string) =>
    text.indexOf(`${line}\r`) + (line.includes('{"e"') || line === '123' ? line.length + 2 : line.trimEnd().length);
  expect(seenAt).toEqual([...lines.slice(0, -1).map(endOf), text.length]);
});

it.each(['{"a":1', '{"a":"}', '{"a":{}', '{"a":1} and', '{main}', '[1]', '12', '"text"'])(
  'takes %s for a torn tail',
  (last) => {
    expect(pageOf(`{}\n${last}`)).toMatchObject({ offsets: [0], torn_bytes: last.length });
  },
);
