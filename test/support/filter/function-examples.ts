/** Runs the examples in the declarations of CEL's functions through the oracle and every engine. */
import { PAYLOAD_BYTES_MAX } from '../../../src/core/limits/limits.js';
import { MARK_KEY_LAST, MARK_ODD_HEADERS } from '../../../src/core/record/record-marks.js';
import { encodeHeaders } from '../../../src/engine/segment/header-encode.js';
import type { Example } from '../../../src/engine/filter/functions/declaration.js';
import { Seeded } from '../random/seeded.js';
import { compareFilters } from './language-differential.js';
import { loweredIn } from './languages.js';
import { shown } from './program.js';

type ExampleRecord = Pick<Example, 'payload' | 'key' | 'headers'>;

/** Returns the reason, or else the verdict. Throws if two evaluators differ. */
export function agreedVerdict(filter: string, { payload = '{}', key, headers = {} }: ExampleRecord): string {
  const texts = Object.entries({ ...headers, ...(key !== undefined && { 'kafka.key': key }) });
  const entries = texts.map(([name, text]) => ({
    key: name,
    value: { kind: 'raw', value: Buffer.from(text) } as const,
  }));
  const record = {
    payload: Buffer.from(payload),
    headerBlock: encodeHeaders(entries, true),
    marks: MARK_ODD_HEADERS | (key === undefined ? 0 : MARK_KEY_LAST),
  };
  const limits = { maxPayloadBytes: PAYLOAD_BYTES_MAX };
  const [outcome] = compareFilters([loweredIn('cel', filter)], [record], limits, new Seeded(1), [filter]).flat();
  return shown(outcome!).reason ?? shown(outcome!).verdict;
}

export function exampleVerdicts(example: Example): { equal: string; unequal: string } {
  const { call, gives } = example;
  return {
    equal: agreedVerdict(`${call} == ${gives}`, example),
    unequal: agreedVerdict(`${call} != ${gives}`, example),
  };
}
