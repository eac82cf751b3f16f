/**
 * The worker's side of `POST /v1/search`: writes its `record` frames, and the `problem` frames of bad records
 * (docs/contract/search.md §3).
 *
 * Invariant: a member is whole or is in `cut`, so the start of a value is never taken for the value.
 */
import type { Clock } from '../../core/clock.js';
import { base64Of } from '../../segment/header-reply.js';
import type { ScanCompiler } from '../compile/compile.js';
import { planReading } from '../plan/plan-filter.js';
import type { DescribeReply, DescribeTask, FoundRecord } from '../task.js';
import { type ReadableKey, RecordDecoder, undecodedOf } from './record-decoder.js';
import { describe, objectText, type WrittenMembers } from './record-text.js';

/** The most bytes of UTF-8 for one unit of a string's length. */
const UNIT_BYTES_MAX = 3;

/**
 * Writes frames until the time is up, or until a record names a schema that must be fetched first. Keys are decoded
 * apart from payloads: binary keys can look like prefixes, and a flood of those must not leave payloads undecoded.
 */
export function describeRecords(compiler: ScanCompiler, task: DescribeTask, clock: Clock): DescribeReply {
  // A group without a filter has no codec, and neither has a filter on headers alone.
  const own = task.filter.dialect === '' ? undefined : new RecordDecoder(compiler, task.filter, task.schemas);
  const decoder =
    own === undefined || own.filter.codec === 'headers_only'
      ? new RecordDecoder(compiler, planReading({}), task.schemas)
      : own;
  const pass = <T>(part: keyof DescribeTask['told'], count: number, take: (found: Found, at: number) => T) => {
    const endsAtMs = clock.nowMs() + task.timeMaxMs / 2;
    const taken: T[] = [];
    compiler.schemaCache.learn(task.told[part]);
    do {
      const one = take(foundOf(task.records[taken.length]!), taken.length);
      const names = compiler.schemaCache.takeWanted();
      if (names.length > 0 && !task.isRegistryDown) return { taken, wanted: { part, names } };
      taken.push(one);
    } while (taken.length < count && clock.nowMs() < endsAtMs);
    return { taken };
  };
  const { taken: keys, wanted } = pass('keys', task.records.length, (found) => decoder.readableKey(found));
  if (keys.length === 0) return { text: '', count: 0, wanted };
  const frames = pass('payloads', keys.length, (found, at) => `${frameOf(found, keys[at], decoder, task)}\n`);
  return { text: frames.taken.join(''), count: frames.taken.length, wanted: frames.wanted ?? wanted };
}

export type Found = ReturnType<typeof foundOf>;

export function foundOf(delivered: FoundRecord) {
  const { record, payload } = undecodedOf(delivered);
  return { record, payload, partition: delivered.partition, fault: delivered.fault };
}

export function frameOf(
  found: Found,
  readableKey: ReadableKey | undefined,
  decoder: RecordDecoder,
  task: Pick<DescribeTask, 'valueBytesMax' | 'hasRaw' | 'isText' | 'isRegistryDown'>,
): string {
  const { partition, fault } = found;
  const { offset, key } = found.record;
  if (fault !== undefined)
    return JSON.stringify({
      frame: 'problem',
      partition,
      offset,
      ...decoder.faultOf(found, fault, task.isRegistryDown),
    });
  const { members, written } = describe(found, decoder.readable(found), readableKey, partition);
  const short: Record<string, unknown> = Object.assign({ frame: 'record' }, members);
  short['payload_bytes'] = found.payload?.length;
  // The members whose length a record's producer chooses.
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

function fits(text: string, bytes: number): boolean {
  return text.length * UNIT_BYTES_MAX <= bytes || Buffer.byteLength(text) <= bytes;
}

/** Returns the whole characters that fit in `bytes` of UTF-8. */
function startOf(text: string, bytes: number): string {
  return text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(bytes)).read);
}
