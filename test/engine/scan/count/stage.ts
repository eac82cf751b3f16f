/** Scans one batch in this thread, with or without counting. */
import { schemaHash } from '../../../../src/engine/codec/schema-source.js';
import { firstSliceTask, inSharedMemory } from '../../../../src/server/run/slice-driver.js';
import { planSegments } from '../../../../src/engine/scan/plan/plan-segments.js';
import { planScan } from '../../../../src/engine/scan/plan/plan.js';
import { locateSegments } from '../../../../src/engine/scan/plan/query.js';
import type { ScanState } from '../../../../src/engine/scan/task.js';
import { kafkaBatch, type KafkaRecordInput } from '../../../support/kafka/kafka-writer.js';
import { encodeIggySegment, type IggyRecord } from '../../../support/segment/iggy-frames.js';
import { CAPS, newRunner, WIDE_BOUNDS } from '../../../support/scan/scan-harness.js';
import type { CodecName } from '../../../../src/core/codecs.js';
import type { PlainPage } from '../../../../src/engine/scan/pages/plain-page.js';
import type { LineSpec, RowSpec, ScanSpec } from '../../../../src/engine/scan/plan/spec.js';
import {
  join,
  randomTypedAvro,
  randomTypedProtobuf,
  TYPED_AVRO,
  TYPED_PROTOBUF,
} from '../../../support/random/random-typed.js';
import type { Seeded } from '../../../support/random/seeded.js';

export type Payload = Uint8Array | string | null;
/** A payload, or a whole record of Kafka or of Iggy, or a line of a file. */
export type Stored = Payload | KafkaRecordInput | IggyRecord | { readonly line: string };

const schemas = [TYPED_AVRO, TYPED_PROTOBUF].map((source, at) => ({ id: at + 1, source, hash: schemaHash(source) }));
export const runner = newRunner({ schemas });
let scans = 0;

export const someAvro = (random: Seeded): Payload => join(0, 0, 0, 0, 1, randomTypedAvro(random));
export const someProtobuf = (random: Seeded): Payload => join(0, 0, 0, 0, 2, 0, randomTypedProtobuf(random));

/** Times are out of order, and some records have none. */
export function timeMsAt(offset: number): number | undefined {
  return offset % 11 === 10 ? undefined : 1_767_225_600_000 + offset * 250 - (offset % 4) * 1000;
}

function segmentOf(stored: readonly Stored[]) {
  if (stored.some((one) => one instanceof Object && 'payload' in one))
    return { format: 'iggy', bytes: encodeIggySegment(stored as IggyRecord[]) } as const;
  if (stored.some((one) => one instanceof Object && 'line' in one))
    return {
      format: 'ndjson',
      bytes: Buffer.from((stored as { line: string }[]).map(({ line }) => line).join('')),
    } as const;
  const records = stored.map((one, at) => ({
    ...(one instanceof Object && 'value' in one ? one : { key: `k${at % 3}`, value: one as Payload }),
    timestamp: timeMsAt(at) ?? -1,
  }));
  return { format: 'kafka', bytes: kafkaBatch({ records }) } as const;
}

export function scan(
  payloads: readonly Stored[],
  where: string,
  countBy?: RowSpec,
  recordsMax = 4096,
  codec: CodecName = 'auto',
  lines?: LineSpec,
): { spec: ScanSpec; pages: PlainPage[] } {
  const place = { ...locateSegments([segmentOf(payloads)]), source: { stream: 'shop', topic: 'orders' } };
  const filters = [
    { dialect: 'cel', filter_text: where, codec, fault_policy: 'pass', foreign_policy: 'pass' } as const,
  ];
  const partition = planSegments(place.segments!, undefined);
  const query = { place, filters, countBy, lines, count: 7, pages: 0, wantsWholePages: true };
  const spec = planScan(query, { partition, requestId: 'test', caps: CAPS });
  const plan = { spec, inline: partition.inline, deadlineAtMs: spec.budgets.deadline_ms };
  const inline = inSharedMemory(plan.inline);
  const task = firstSliceTask({ ...plan, inline, scanKey: `${scans++}`, bounds: { ...WIDE_BOUNDS, recordsMax } });
  const pages: PlainPage[] = [];
  for (let state: ScanState | null = null; ;) {
    const reply = runner.run({ ...task, state });
    if ('problem' in reply) throw new Error(reply.problem.detail);
    pages.push(...reply.ok.pages.map(({ plain }) => plain!));
    if (reply.ok.done) return { spec: plan.spec, pages };
    state = structuredClone(reply.ok.state);
  }
}
