/** Random NDJSON text, with every kind of line and line end. */
import type { Seeded } from './seeded.js';

const BLANK = ['', ' ', '\t\r', ' '.repeat(255), '\n'.repeat(300)];
const ODD = ['7', ' {"a":1}', '{"a":1}\r', `${' '.repeat(256)}{"a":1}`, `{"a":1,"b":"${'é'.repeat(2500)}"}`];
const BROKEN = ['\ufeff{"a":1}', '\ufeff', '{"a":', '\0', 'é'];
const ENDINGS = ['', '', '{"a":1}', '{"a":1}\r', '{"a"', ' ', '\r'];

/** Returns about `count` lines. Most are objects whose `a` is 0 to 7. */
export function randomLines(random: Seeded, count: number): Buffer {
  const lineEnds = random.pick([['\n'], ['\r\n'], ['\n', '\r\n']]);
  const odd = random.pick([0, 0.02, 0.3]);
  const broken = random.pick([0, 1 / count, 0.2]);
  const line = (): string => {
    if (random.chance(broken)) return random.pick(BROKEN);
    if (random.chance(odd)) return random.pick(random.pick([BLANK, ODD]));
    return `{"a":${random.below(8)},"b":"${'x'.repeat(random.below(130))}"}`;
  };
  const lines = Array.from({ length: count }, () => line() + random.pick(lineEnds));
  return Buffer.from(random.pick(['', '\ufeff', '\n\ufeff']) + lines.join('') + random.pick(ENDINGS));
}

/** A filter for the lines whose `a` is 1. */
export function linesFilter(faultPolicy: string): string {
  const expr = { pred: { field: 'a', op: 'eq', value: { kind: 'int', value: 1 } } };
  return JSON.stringify({ v: 1, evaluator_version: 1, codec: 'json', expr, fault_policy: faultPolicy });
}
