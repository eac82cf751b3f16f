/** The JSON payloads that keep a worker longest. No filter matches, so each has to look at everything. */
import type { WorstCase } from './worst-case.js';

type Filter = WorstCase['filters'][number];

/** Returns payloads in which `unit` is repeated between `before` and `after`. */
export function repeated(before: string, unit: string, after: string): WorstCase['payload'] {
  return (bytes) => {
    const count = Math.floor((bytes - before.length - after.length) / unit.length);
    return Buffer.from(before + unit.repeat(count) + after);
  };
}

function equalsAt(path: string): Filter {
  return { dialect: 'net', document: { path, value: 'absent' } };
}

function arrayOf(name: string, element: string): WorstCase {
  const expr = { pred: { field: 'a', op: 'contains', value: { kind: 'double', value: 0.5 } } };
  return {
    name: `an array of ${name}, searched`,
    payload: repeated('{"a":[', `${element},`, '0]}'),
    filters: [
      { dialect: 'laser', document: { v: 1, evaluator_version: 1, fault_policy: 'drop', codec: 'json', expr } },
    ],
  };
}

const KEYS = Array.from({ length: 1000 }, (_, index) => `k${1000 + index}_on`);

export const JSON_CASES: WorstCase[] = [
  arrayOf('zeros', '0'),
  arrayOf('empty arrays', '[]'),
  arrayOf('values of every kind', `${'0,'.repeat(500)}{"":""},18446744073709551615`),
  arrayOf('escaped strings', '"\\n"'),
  arrayOf('short ties between doubles', '1e23'),
  arrayOf('tiny numbers near a tie', '24703282292062327208e-343'),
  arrayOf('ties of 752 digits', `${5n ** 1075n}e-1075`),
  arrayOf('numbers near overflow', '17976931348623158079e289'),
  { name: 'one number as the root', payload: repeated('9007199254740993.', '0', '1'), filters: [equalsAt('')] },
  { name: 'one escaped string as the root', payload: repeated('"', '\\u00e9', '"'), filters: [equalsAt('')] },
  { name: 'an array that never closes', payload: repeated('[', '[],', ''), filters: [equalsAt('a')] },
  {
    name: 'brackets below 16 wanted levels',
    payload: repeated(`${'{"a":'.repeat(16)}[`, '[[]],', `0]${'}'.repeat(16)}`),
    filters: [equalsAt(`a${'.a'.repeat(15)}`)],
  },
  {
    name: 'a repeated key above 1,000 wanted paths',
    payload: repeated('{', '"a":0,', '"a":0}'),
    filters: KEYS.map((key) => equalsAt(`a.${key}`)),
  },
  {
    name: 'keys that resemble 1,000 wanted ones',
    payload: repeated('{', '"k0000_on":0,', '"a":0}'),
    filters: KEYS.map(equalsAt),
  },
];
