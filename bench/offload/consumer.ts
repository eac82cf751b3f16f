/**
 * One group's consumer, as a process that takes a {@link Job} and answers with a {@link Reading}. It asks for one page
 * at a time, and ends up with each of its group's records parsed, whoever has selected them.
 */
import { crc32 } from '@node-rs/crc32';
import { decodeMsgpack } from '../../src/wire/msgpack.js';
import { ORBIT_GROUPS } from '../datasets/orbit-filters.js';
import { Checksum } from '../harness.js';
import { filterEntry } from '../macro/loads.js';
import { PageClient } from '../macro/page-client.js';
import { type ReplyFrame, scanBody } from '../macro/scan-client.js';
import { compileNaive, type Json, type NaiveNode, type Utf8Bytes } from '../naive.js';
import { FRAME_HEADER_BYTES, frameEndOf, offsetOf, type Partition, payloadEndOf } from './partitions.js';

export interface Job {
  readonly address: string;
  /** True if the server is Winnow. */
  readonly isOffloaded: boolean;
  readonly partition: Partition;
}

export interface Reading {
  selected: number;
  /** Of the selected records' offsets and payloads, in order. */
  checksum: number;
  /** Of all records that arrived. */
  payloadBytes: number;
  /** Both ways, with HTTP's headers and without TCP's own. */
  socketBytes: number;
  readonly pageTimesMs: number[];
}

type Selects = (frames: Utf8Bytes, start: number) => boolean;

/** Keeps the pages of a rare group short. */
const PAGE_EXAMINED_MAX = 10_000;

const { name, filter } = ORBIT_GROUPS[Number(process.argv[2])]!;
const matches = filter.codec === 'json' ? compileNaive(filter.expr as NaiveNode) : undefined;

process.on('message', async (job: Job) => process.send!(await read(job)));
process.send!('ready');

async function read({ address, isOffloaded, partition }: Job): Promise<Reading> {
  const reading: Reading = { selected: 0, checksum: 0, payloadBytes: 0, socketBytes: 0, pageTimesMs: [] };
  const checksum = new Checksum();
  const client = new PageClient(address, name);
  await (isOffloaded ? readMatches() : readEverything());
  const { socketBytes } = client;
  client.close();
  return { ...reading, checksum: checksum.value, socketBytes };

  async function readMatches(): Promise<void> {
    const request = {
      partition_id: partition.id,
      segments: partition.files.map((path) => ({ format: 'iggy', store: 'data', path, sealed: true })),
      filters: [filterEntry(filter)],
      max_examined: PAGE_EXAMINED_MAX,
      pages: 1,
    };
    for (let page: ReplyFrame = {}; page.stop !== 'end_of_visible';) {
      const start = page.continuation === undefined ? 'first' : { continue: page.continuation };
      page = decodeMsgpack(await fetchPage(scanBody({ ...request, start }))) as ReplyFrame;
      if (!['filled', 'budget', 'end_of_visible'].includes(page.stop!))
        throw new Error(`A page ended by ${page.stop}.`);
      take(page.records!.bytes, isParsed);
    }
  }

  async function readEverything(): Promise<void> {
    for (const file of partition.files) {
      for (let position = 0, length = -1; length !== 0; position += length) {
        const frames = await fetchPage(Buffer.from(JSON.stringify({ file, position })));
        take(frames, isOwn);
        length = frames.length;
      }
    }
  }

  async function fetchPage(body: Uint8Array): Promise<Buffer> {
    const sentAt = performance.now();
    const reply = await client.post(body, 'application/msgpack');
    reading.pageTimesMs.push(performance.now() - sentAt);
    return reply;
  }

  function take({ buffer, byteOffset, length }: Uint8Array, selects: Selects): void {
    const frames = Buffer.from(buffer, byteOffset, length) as Utf8Bytes;
    for (let start = 0; start < length; start = frameEndOf(frames, start)) {
      const [payloadStart, payloadEnd] = [start + FRAME_HEADER_BYTES, payloadEndOf(frames, start)];
      reading.payloadBytes += payloadEnd - payloadStart;
      if (!selects(frames, start)) continue;
      reading.selected += 1;
      checksum.add(offsetOf(frames, start));
      checksum.add(crc32(frames.subarray(payloadStart, payloadEnd)));
    }
  }
}

/** The group that selects by headers parses only its own records. */
function isOwn(frames: Utf8Bytes, start: number): boolean {
  if (matches !== undefined) return matches(parsed(frames, start));
  return isThrusterAlarm(frames, start) && isParsed(frames, start);
}

function isParsed(frames: Utf8Bytes, start: number): boolean {
  return parsed(frames, start) !== null;
}

function parsed(frames: Utf8Bytes, start: number): Json {
  return JSON.parse(frames.utf8Slice(start + FRAME_HEADER_BYTES, payloadEndOf(frames, start)));
}

/** A key or value has a byte for its kind, four for its length, and then its content. */
function isThrusterAlarm(frames: Buffer, start: number): boolean {
  const is = (field: number, text: string): boolean =>
    frames.readUInt32LE(field + 1) === text.length &&
    frames.toString('latin1', field + 5, field + 5 + text.length) === text;
  const after = (field: number): number => field + 5 + frames.readUInt32LE(field + 1);
  let [isThruster, isSevere] = [false, false];
  for (let key = payloadEndOf(frames, start), end = frameEndOf(frames, start); key < end; key = after(after(key))) {
    if (is(key, 'unit')) isThruster = is(after(key), 'thruster');
    else if (isThruster && is(key, 'severity')) isSevere = frames[after(key) + 5]! >= 2;
  }
  return isThruster && isSevere;
}
