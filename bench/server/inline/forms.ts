/** `bench:inline --forms`: the same records in each form that a caller can send, as a multiple of the first form. */
import { medianOf, printHead, printRow, ratiosOf } from '../../views/table.js';
import { type InlineLoad, LARGE, MEDIUM, SMALL } from './loads.js';
import type { Round } from './measure.js';

export interface Comparison extends InlineLoad {
  /** By name, what each form changes in the load. */
  readonly forms: Readonly<Record<string, Partial<InlineLoad>>>;
}

const BASIC = { batches: {}, list: { list: 'payload' } } as const;
const CHECKSUMS = { 'not verified': { isUnchecked: true }, verified: {} };
const IN_JSON = { ...BASIC, 'list of text': { list: 'payload_text' } } as const;

// There are many sides, so their rounds are shorter than those that compare builds.
const SHORT_SMALL = { ...SMALL, requests: 400, warmUpRounds: 4 };
const SHORT_MEDIUM = { ...MEDIUM, requests: 300, warmUpRounds: 3 };
const SHORT_LARGE = { ...LARGE, requests: 40, warmUpRounds: 4 };

export const COMPARISONS: readonly Comparison[] = [
  { name: 'MessagePack 16 kB', ...SHORT_SMALL, forms: BASIC },
  { name: 'MessagePack 256 kB', ...SHORT_MEDIUM, forms: BASIC },
  { name: 'MessagePack 4 MB', ...SHORT_LARGE, forms: { ...BASIC, 'batches over TLS': { isTls: true } } },
  { name: 'MessagePack with headers, 256 kB', ...SHORT_MEDIUM, hasHeaders: true, forms: BASIC },
  { name: 'MessagePack with headers, 4 MB', ...SHORT_LARGE, hasHeaders: true, forms: BASIC },
  { name: 'Checksums, 256 kB', ...SHORT_MEDIUM, sharesServer: true, forms: CHECKSUMS },
  { name: 'Checksums, 4 MB', ...SHORT_LARGE, sharesServer: true, forms: CHECKSUMS },
  { name: 'JSON 16 kB', ...SHORT_SMALL, isJson: true, forms: IN_JSON },
  { name: 'JSON 256 kB', ...SHORT_MEDIUM, requests: 100, isJson: true, forms: IN_JSON },
  { name: 'JSON 4 MB', ...SHORT_LARGE, requests: 20, warmUpRounds: 2, isJson: true, forms: IN_JSON },
];

export function printFormsHead(): void {
  printHead(['Load', 'Form', 'CPU ms', '÷ first', 'Main thread, ms', '÷ first']);
}

export function printForms({ name, forms }: Comparison, roundsByForm: readonly (readonly Round[])[]): void {
  for (const [at, form] of Object.keys(forms).entries()) {
    const cells = (['allThreadsMs', 'mainThreadMs'] as const).flatMap((time) => {
      const [own, first] = [at, 0].map((side) => roundsByForm[side]!.map((round) => round[time]));
      return [medianOf(own!, 2), at === 0 ? '' : ratiosOf(own!, first!)];
    });
    printRow([name, form, ...cells]);
  }
}
