/**
 * Makes seeded random filter entries for requests, valid and invalid, in every language. The filter is a value or text,
 * and may come with options.
 */
import { randomExpression } from './random-expressions.js';
import { randomFilter } from './random-filter.js';
import { randomIiiFilter } from './random-iii-filter.js';
import { randomNetFilter, untidiedNet } from './random-net.js';
import type { Seeded } from './seeded.js';

type Members = Record<string, unknown>;

/** Members that may stand beside a filter, right for one language and wrong for another. */
const BESIDE: readonly Members[] = [
  { codec: 'json' },
  { codec: 'cbor' },
  { codec: 'avro', schema_refs: [7] },
  { codec: 'headers_only' },
  { schema_refs: [2, 1] },
  { fault_policy: 'stop' },
  { fault_policy: 'pass' },
  { foreign_policy: 'pass' },
  { mismatch_policy: 'pass' },
  { net_compat: true },
  { document: 'input' },
  { strict: true },
  { input_schema: { type: 'object', properties: { a: {} }, additionalProperties: false } },
  { output_schema: false },
  { dialect: 'sql' },
];

/** What a damaged text gets in place of a character. */
const DEBRIS = ['', '"', '{', '}', '[', ',', '0', '-', '.', '$', '\\', '\\ud800', 'null', '1e999', '\u0000', 'é'];

/** A filter that compiles, with members beside it that its language takes. */
export function wholeEntry(random: Seeded): Members {
  switch (random.below(4)) {
    case 0:
      return { filter_text: randomFilter(random) };
    case 1: {
      const filter = randomNetFilter(random);
      const isLoose = random.chance(0.3);
      const text = isLoose ? untidiedNet(filter, random, true) : filter;
      return { dialect: 'net', ...given(text, random), ...(isLoose ? { net_compat: true } : {}) };
    }
    case 2:
      return { dialect: 'cel', filter_text: randomExpression(random, ['a', 'b']) };
    default: {
      const beside = random.pick([{}, { document: 'input' }, { codec: 'cbor', fault_policy: 'drop' }]);
      return { dialect: 'iii', ...given(randomIiiFilter(random), random), ...beside };
    }
  }
}

/** A filter whose text was damaged, or beside which something stands that may not. */
export function faultyEntry(random: Seeded): Members {
  const entry = wholeEntry(random);
  if (random.chance(0.4)) return { ...entry, ...random.pick(BESIDE) };
  let text = typeof entry['filter_text'] === 'string' ? entry['filter_text'] : JSON.stringify(entry['filter']);
  for (let faults = 1 + random.below(3); faults > 0; faults -= 1) {
    const at = random.below(text.length + 1);
    text = text.slice(0, at) + random.pick(DEBRIS) + text.slice(at + random.below(3));
  }
  const { filter: _filter, ...others } = entry;
  return { ...others, filter_text: text };
}

/** As text where a value would lose something (repeated keys, the spelling of numbers), else as either. */
function given(text: string, random: Seeded): Members {
  return random.chance(0.5) ? { filter_text: text } : { filter: JSON.parse(text) };
}
