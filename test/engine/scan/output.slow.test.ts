/** What `Output.take` makes of a record reaches every way out, and no way out gets around it. */
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { FAULT, MALFORMED, outcome } from '../../../src/core/record/verdict.js';
import { sharedCopyOf } from '../../../src/core/copy-bytes.js';
import { describeRecords } from '../../../src/engine/scan/describe/describe-records.js';
import { Output } from '../../../src/engine/scan/output.js';
import { partsOf, type PlainPage, recordsOf } from '../../../src/engine/scan/pages/plain-page.js';
import { CONTROL_CELLS } from '../../../src/engine/scan/task.js';
import { Frame } from '../../../src/engine/segment/frame.js';
import { packedForThread } from '../../../src/api/msgpack.js';
import type { PageRecord } from '../../../src/api/page.js';
import { FilterStage } from '../../support/kafka/fetch-filter-stage.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { readBatches } from '../../support/kafka/kafkajs-batches.js';
import { newRunner, planOf, scanned, SteppingClock, WIDE_BOUNDS } from '../../support/scan/scan-harness.js';
import { requestOf } from '../../support/scan/scan-requests.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';

const SECRET = ',"card":"4111111111111111"';
/** The rewrite gives up on a record with this in it. */
const UNREADABLE = ',"odd":true';
const PAYLOAD_LENGTH_AT = 52;

const STORED = Array.from({ length: 50 }, (_, n) => `{"n":${n}${SECRET},"note":"${'the same words '.repeat(4)}"}`);
const REWRITTEN = STORED.map((text) => text.replace(SECRET, ''));
const ONE_UNREADABLE = STORED.with(2, `{"n":2${SECRET}${UNREADABLE}}`);
const FILTER = { dialect: 'cel', filter_text: 'n >= 0' };

type Format = 'ndjson' | 'iggy' | 'kafka';
const FORMATS: readonly Format[] = ['ndjson', 'iggy', 'kafka'];

function logOf(format: Format, texts: readonly string[]): Uint8Array {
  if (format === 'ndjson') return Buffer.from(texts.map((text) => `${text}\n`).join(''));
  if (format === 'iggy')
    return encodeIggySegment(texts.map((text, offset) => ({ offset, payload: Buffer.from(text) })));
  return kafkaBatch({ baseOffset: 0, records: texts.map((value) => ({ key: 'k', value })), codec: [1, gzipSync] });
}

function scanOf(format: Format, texts: readonly string[], options: object = {}): object {
  return requestOf([{ format, bytes: logOf(format, texts) }], { filters: [{ id: 'f', ...FILTER, ...options }] });
}

/** Runs a scan that fits in one slice. */
function plainPagesOf(request: object): PlainPage[] {
  const { spec, inline, deadlineAtMs } = planOf(request);
  const reply = newRunner().run({
    kind: 'slice',
    scanKey: 'scan',
    spec: sharedCopyOf(packedForThread({ ...spec, encoding: 'plain' })),
    control: new SharedArrayBuffer(4 * CONTROL_CELLS),
    inline: inline.map(sharedCopyOf),
    bounds: WIDE_BOUNDS,
    deadlineAtMs,
    state: null,
  });
  if ('problem' in reply) throw new Error(reply.problem.detail);
  return reply.ok.pages.map(({ plain }) => plain!);
}

/** Cuts SECRET out of every record, always into the same buffer. */
beforeEach(() => {
  const { take } = Output.prototype;
  const spliced = Buffer.alloc(1024);
  vi.spyOn(Output.prototype, 'take').mockImplementation(function (this: Output, verdict, bytes, frame) {
    const stored = Buffer.from(bytes.subarray(frame.frameStart, frame.frameEnd));
    if (stored.includes(UNREADABLE)) return take.call(this, outcome(FAULT, MALFORMED), bytes, frame);
    const fate = take.call(this, verdict, bytes, frame);
    const cutAt = stored.indexOf(SECRET);
    stored.copy(spliced.fill(0), 0, 0, cutAt);
    stored.copy(spliced, cutAt, cutAt + SECRET.length);
    const payloadStart = frame.payloadStart - frame.frameStart;
    const payloadEnd = frame.payloadEnd - frame.frameStart - SECRET.length;
    const frameEnd = stored.length - SECRET.length;
    if (payloadStart > 0) spliced.writeUInt32LE(payloadEnd - payloadStart, PAYLOAD_LENGTH_AT);
    const places = {
      frameStart: 0,
      payloadStart,
      payloadEnd,
      headersStart: payloadEnd,
      headersEnd: frameEnd,
      frameEnd,
    };
    this.bytes = spliced;
    this.frame = Object.assign(new Frame(), frame, places);
    return fate;
  });
});

afterEach(() => void vi.restoreAllMocks());

describe.each(FORMATS)('a rewrite of %s records', (format) => {
  test('reaches JSON pages', () => {
    const [page] = scanned([newRunner()], scanOf(format, STORED), { encoding: 'json' }).pages;
    const payloads = (page!.records as PageRecord[]).map(({ payload }) => atob(payload as string));
    expect(payloads).toEqual(REWRITTEN);
  });

  test('reaches MessagePack pages', () => {
    const sent = Buffer.concat(scanned([newRunner()], scanOf(format, STORED), { encoding: 'msgpack' }).bytes);
    expect(sent.includes(SECRET)).toBe(false);
    expect(REWRITTEN.filter((text) => sent.includes(text))).toEqual(REWRITTEN);
  });

  test('reaches plain pages, and the decoded records of a search', () => {
    const request = scanOf(format, STORED);
    const records = plainPagesOf(request).flatMap(recordsOf);
    expect(records.map((record) => Buffer.from(partsOf(record).payload!).toString())).toEqual(REWRITTEN);

    const form = { filter: planOf(request).spec.filters[0]!, schemas: [], valueBytesMax: 1024, isText: false };
    const found = records.map((record) => ({ ...record, partition: 0 }));
    const task = { ...form, records: found, hasRaw: true, told: {}, isRegistryDown: false, timeMaxMs: 1 };
    const { text } = describeRecords(newRunner().compiler, { kind: 'describe', ...task }, new SteppingClock(0));
    const frames = text
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(frames.map(({ payload }) => JSON.stringify(payload))).toEqual(REWRITTEN);
    expect(frames.map((frame) => atob(frame.payload_base64))).toEqual(REWRITTEN);
  });

  test('leaves the counts of what was read as they are', () => {
    const [rewritten] = scanned([newRunner()], scanOf(format, STORED)).pages;
    vi.restoreAllMocks();
    const [{ examined, examined_bytes, next_scan_offset }] = scanned([newRunner()], scanOf(format, STORED)).pages;
    expect(rewritten).toMatchObject({ examined, examined_bytes, next_scan_offset });
  });

  test('that fails follows the fault policy, and delivers nothing of the record', () => {
    const read = (fault_policy: string) => plainPagesOf(scanOf(format, ONE_UNREADABLE, { fault_policy }));
    expect(read('stop')).toMatchObject([{ offsets: [0, 1], stop: 'fault', fault: { offset: 2, reason: 'malformed' } }]);
    const others = [...STORED.keys()].filter((offset) => offset !== 2);
    expect(read('drop')).toMatchObject([{ offsets: others, dropped: 1, left_out: { malformed: 1 } }]);
  });
});

describe('a rewrite in a fetch', () => {
  async function valuesOf(batches: Uint8Array): Promise<string[]> {
    const sent = (await readBatches(Buffer.from(batches))).filter(({ isControl }) => !isControl);
    return sent.flatMap(({ records }) => records.map(({ value }) => String(value)));
  }

  // With `auto`, a batch whose records all match is otherwise sent as it is stored.
  test.each(['none', 'keep', 'auto'] as const)('reaches Kafka batches with compression %s', async (compression) => {
    const stage = new FilterStage();
    const { records } = await stage.filter({
      entry: stage.group(FILTER),
      records: logOf('kafka', STORED),
      compression,
    });
    expect(await valuesOf(records)).toEqual(REWRITTEN);
  });

  test.each([
    ['stop', REWRITTEN.slice(0, 2)],
    ['drop', REWRITTEN.toSpliced(2, 1)],
  ] as const)('that fails follows the fault policy %s', async (fault_policy, wanted) => {
    const stage = new FilterStage();
    const entry = stage.group({ ...FILTER, fault_policy });
    const { records } = await stage.filter({ entry, records: logOf('kafka', ONE_UNREADABLE) });
    expect(await valuesOf(records)).toEqual(wanted);
  });
});
