/** The kernel's cutter changes nothing about the records, lines and messages that a JSON text gives. */
import { expect, it, vi } from 'vitest';
import { eachPathOf } from '../../src/cli/input/each-path.js';
import { EachWalk } from '../../src/cli/input/each-walk.js';
import { JsonCutter } from '../../src/cli/input/json-cutter.js';
import { ValueSplitter } from '../../src/cli/input/json-values.js';
import { troubleText } from '../../src/cli/input/trouble.js';
import { ANY_DOCUMENT, breakJson, randomJson } from '../support/random/random-json.js';
import { Seeded } from '../support/random/seeded.js';

const cutter = (await JsonCutter.open())!;

const FORMS = {
  elements: { splitter: () => new ValueSplitter('elements'), wrap: (values: string[]) => `[${values.join(',')}]` },
  values: { splitter: () => new ValueSplitter('values'), wrap: (values: string[]) => values.join('\n') },
  each: {
    splitter: () => new ValueSplitter('values', new EachWalk(eachPathOf('a')!)),
    wrap: (values: string[]) => `{"b":${values[0]},\n"a":[${values.join(',\r\n')}]}`,
  },
};

function split(splitter: ValueSplitter, bytes: Buffer, size: number, given?: JsonCutter): string[] {
  const records: string[] = [];
  const take = () => {
    for (const chunk of splitter.take(0)) {
      records.push(...chunk.lines.map((line, at) => `${line}:${chunk.text(at).toString('latin1')}`));
      chunk.release();
    }
  };
  try {
    for (let at = 0; at < bytes.length; at += size) {
      splitter.push(bytes.subarray(at, at + size), given);
      take();
    }
    splitter.end();
    take();
  } catch (thrown) {
    records.push(troubleText(thrown));
  }
  return records;
}

it.each(Object.entries(FORMS))('cuts random and broken texts as the tokenizer does: %s', (_, { splitter, wrap }) => {
  const random = new Seeded(7);
  const copies = vi.spyOn(cutter, 'value', 'get');
  for (let round = 0; round < 1500; round++) {
    const whole = Buffer.from(wrap(Array.from({ length: 5 }, () => randomJson(random, ANY_DOCUMENT))));
    const bytes = random.chance(0.5) ? whole : Buffer.from(breakJson(random, whole));
    const size = random.pick([bytes.length, 1 + random.below(300)]);
    expect(split(splitter(), bytes, size, cutter), bytes.toString()).toEqual(split(splitter(), bytes, size));
  }
  expect(copies.mock.calls.length).toBeGreaterThan(1000);
  copies.mockRestore();
});

it.each(['\\\\', '\\"', '\\\\\\"', ' ]} ', 'é'])('takes %s in a string at any position of a block', (part) => {
  for (let before = 0; before < 130; before++) {
    const text = `"${'x'.repeat(before)}${part}"`;
    const bytes = Buffer.from(`[ ${text} ,\n\t{} ] ,[]`);
    cutter.load(bytes);
    expect([cutter.cut(0), cutter.lineFeeds]).toEqual([bytes.length - 4, 1]);
    expect(Buffer.from(cutter.value).toString()).toBe(`[${text},{}]`);
  }
});

it.each([
  ['two numbers without a comma', '[[1 2]]'],
  ['a record in place of a key', '[{{"a":1}}]'],
  ['brackets of different kinds', '[{"a":[1}]]'],
  ['a line feed in a string', '[{"a":"\n"}]'],
  ['words that only the engine refuses', '[{"a":tru},{"a":NaN},{"a":01},{"a":1}]'],
  ['a record that is too deep for the kernel', `[${'['.repeat(128)}${']'.repeat(128)},{}]`],
])('leaves %s to the tokenizer', (_, text) => {
  const [{ splitter }, bytes] = [FORMS.elements, Buffer.from(text)];
  expect(split(splitter(), bytes, Infinity, cutter)).toEqual(split(splitter(), bytes, Infinity));
});

it('never ends a record with the bytes of an earlier text', () => {
  cutter.load(Buffer.from('{"a":12}'));
  cutter.load(Buffer.from('{"a":1'));
  expect(cutter.cut(0)).toBe(0);
});
