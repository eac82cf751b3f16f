/** Scans of the partitions that real Kafka brokers wrote, which deliver every committed record. */
import type { SliceRunner } from '../../../src/engine/scan/slice.js';
import type { SegmentSpec } from '../../../src/engine/scan/plan/spec.js';
import type { Page } from '../../../src/api/page.js';
import type { RecordedKafkaPartition } from './kafka-fixtures.js';
import { planOf, runPlan, type ScanOptions } from '../scan/scan-harness.js';
import { requestOf } from '../scan/scan-requests.js';

/** Delivers every record: those that hold no JSON as records that can't be judged. */
export const EVERYTHING = [
  {
    id: 'f',
    filter: JSON.stringify({
      v: 1,
      evaluator_version: 1,
      expr: { not: { present: 'in no record' } },
      codec: 'json',
      fault_policy: 'pass',
      foreign_policy: 'pass',
    }),
  },
];

/** `records` of a MessagePack page. */
export interface KafkaRecords {
  readonly format: string;
  readonly bytes: Uint8Array;
  readonly positions: readonly number[];
  readonly offsets: readonly number[];
  readonly timestamps: readonly (number | string)[];
}

export function batchesOf({ records }: Page): KafkaRecords {
  return records as unknown as KafkaRecords;
}

/** The pages of a scan; `more` are members of its request. */
export function pagesOf(
  { segments, logStart, aborted, lastStableOffset }: RecordedKafkaPartition,
  runners: readonly SliceRunner[],
  options: ScanOptions = {},
  more: object = {},
): Page[] {
  const inline = segments.map(({ bytes }, at) => ({ format: 'kafka', bytes, sealed: at < segments.length - 1 }));
  const { spec, ...plan } = planOf(requestOf(inline, { filters: EVERYTHING, count: 1000, ...more }), options);
  const bounded = spec.segments.map((segment): SegmentSpec => ({
    ...segment,
    logStart,
    aborted,
    lastOffset: lastStableOffset - 1,
  }));
  const result = runPlan(runners, { ...plan, spec: { ...spec, segments: bounded } }, options);
  if ('problem' in result) throw new Error(JSON.stringify(result.problem));
  return result.pages;
}
