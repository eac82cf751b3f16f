/**
 * The worker's side of `POST /v1/search`: writes its `record` frames, and the `problem` frames of bad records
 * (docs/contract/search.md §3). It also counts the matches that a scan has delivered instead of counting them.
 *
 * Invariant: a value that is too long is moved to the member `cut`, so a truncated value is never taken for complete.
 */
import type { Clock } from '../../../core/clock.js';
import { base64Of } from '../../segment/header-reply.js';
import type { ScanCompiler } from '../compile/compile.js';
import { OpenRun } from '../count/open-run.js';
import { allFields, needsKey, needsPayload, RecordRows, UNREAD } from '../count/row.js';
import { readLineTimestamp } from '../lines/line-time.js';
import { frameHead, printedFrame } from '../pages/plain-page.js';
import type { DescribeReply, DescribeTask, FoundRecord } from '../task.js';
import { type ReadableKey, type RecordDecoder, splitDeliveredRecord } from './record-decoder.js';
import { objectText, type WrittenMembers } from '../../../core/json/object-text.js';
import { describe, fits, startOf } from './record-text.js';
import { frameTail } from './selected-frame.js';
import { decoderOfTask } from './task-decoder.js';

/**
 * Writes frames until the time is up, or until a record needs a schema that must be fetched first. Keys get their own
 * pass: binary keys can look like schema prefixes, and many such lookups must not use up those that payloads need.
 */
export function describeRecords(compiler: ScanCompiler, task: DescribeTask, clock: Clock): DescribeReply {
  const { select, countBy, padsTimes = false } = task;
  const decoder = decoderOfTask(compiler, task);
  const fields = countBy === undefined ? select?.fields : allFields(countBy);
  const run = countBy && new OpenRun(countBy);
  const hasCapacity = (): boolean => run?.isFull !== true;
  /** Reads up to `most` records, and passes each result to `keep`. Stops at the first record that lacks a schema. */
  const pass = <T>(
    part: keyof DescribeTask['told'],
    most: number,
    read: (found: Found, at: number) => T,
    keep: (one: T) => void,
  ): Pick<DescribeReply, 'count' | 'wanted'> => {
    const endsAtMs = clock.nowMs() + task.timeMaxMs / 2;
    let count = 0;
    compiler.schemaCache.learn(task.told[part]);
    do {
      const one = read(foundOf(task.records[count]!, task.topic), count);
      const names = compiler.schemaCache.takeWanted();
      if (names.length > 0 && !task.isRegistryDown) return { count, wanted: { part, names } };
      keep(one);
      count += 1;
    } while (count < most && clock.nowMs() < endsAtMs && hasCapacity());
    return { count };
  };

  const keys: (ReadableKey | undefined)[] = [];
  const keyOf = (found: Found) =>
    fields?.some(needsKey) === false ? undefined : decoder.readableKey(found, padsTimes);
  const { wanted } = pass('keys', task.records.length, keyOf, (key) => keys.push(key));
  if (keys.length === 0) return { text: '', count: 0, wanted };
  const rowsOf = (found: Found, at: number): RecordRows => {
    const { json, names } = fields!.some(needsPayload) ? decoder.readable(found, padsTimes) : UNREAD;
    return new RecordRows(found, { payload: json, names, key: keys[at]?.json }, padsTimes);
  };

  if (run !== undefined) {
    let undecoded = 0;
    const done = pass('payloads', keys.length, rowsOf, (rows) => {
      run.add(rows);
      if (rows.isUndecoded) undecoded += 1;
    });
    return { text: '', wanted, ...done, counted: { ...run.end(), undecoded } };
  }
  const write = (found: Found, at: number): string => {
    if (select === undefined || found.fault !== undefined) return writeRecordFrame(found, keys[at], decoder, task);
    const topic = task.namesTopics === true ? found.topic : undefined;
    if (task.records[at]!.isPrinted === true) return printedFrame(task.records[at]!, topic);
    const rows = rowsOf(found, at);
    const form = { names: select.names, valueBytesMax: task.valueBytesMax, isText: task.isText };
    return frameHead(topic, found.partition) + frameTail(found, rows.selected(select.fields), form, rows.isUndecoded);
  };
  const lines: string[] = [];
  const done = pass('payloads', keys.length, write, (frame) => lines.push(`${frame}\n`));
  return { text: lines.join(''), wanted, ...done };
}

export type Found = ReturnType<typeof foundOf>;

export function foundOf(delivered: FoundRecord, topic?: string) {
  const { timePath } = delivered;
  const { record: stored, payload } = splitDeliveredRecord(delivered);
  const record = timePath && payload ? { ...stored, timestamp: BigInt(readLineTimestamp(payload, timePath)) } : stored;
  return { record, payload, topic: delivered.topic ?? topic, partition: delivered.partition, fault: delivered.fault };
}

export function writeRecordFrame(
  found: Found,
  readableKey: ReadableKey | undefined,
  decoder: RecordDecoder,
  task: Pick<DescribeTask, 'valueBytesMax' | 'hasRaw' | 'isText' | 'isRegistryDown' | 'namesTopics' | 'padsTimes'>,
): string {
  const { partition, fault } = found;
  const { offset, key } = found.record;
  const topic = task.namesTopics === true ? found.topic : undefined;
  if (fault !== undefined)
    return JSON.stringify({
      frame: 'problem',
      topic,
      partition,
      offset,
      ...decoder.faultOf(found, fault, task.isRegistryDown),
    });
  const { members, written } = describe(found, decoder.readable(found, task.padsTimes), readableKey, partition);
  const short: Record<string, unknown> = Object.assign({ frame: 'record', topic }, members);
  short['payload_bytes'] = found.payload?.length;
  // The members that can have any length, and may have to be truncated.
  const long: WrittenMembers = {
    key: takeJson(short, 'key'),
    key_text: takeJson(short, 'key_text'),
    headers: takeJson(short, 'headers'),
    headers_text: takeJson(short, 'headers_text'),
    header_block: takeJson(short, 'header_block'),
  };
  Object.assign(long, written);
  if (task.hasRaw && found.payload !== null) long['payload_base64'] = `"${found.payload.toString('base64')}"`;
  if (task.hasRaw && key) long['key'] = `"${base64Of(key)}"`;
  const cut: Record<string, string> = {};
  for (const name in long) {
    const json = long[name];
    if (json === undefined || fits(json, task.valueBytesMax)) continue;
    cut[name] = startOf(json, task.valueBytesMax);
    long[name] = undefined;
  }
  if (Object.keys(cut).length > 0) short['cut'] = cut;
  if (!task.isText) return objectText(short, long);
  const { payload: payload_json, key_value: key_json, ...others } = long;
  return objectText(Object.assign(short, { key_json, payload_json }), others);
}

/** Takes a member out, and returns it as JSON. */
function takeJson(members: Record<string, unknown>, name: string): string | undefined {
  const value = members[name];
  if (value === undefined) return undefined;
  members[name] = undefined;
  return JSON.stringify(value);
}
