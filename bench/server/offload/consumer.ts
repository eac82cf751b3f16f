/**
 * A consumer, as a process that takes a {@link Job} and answers with a {@link Transfer}. Its arguments are the topic and
 * its groups. It asks for one page of each group at a time, and ends up with each group's records parsed, whoever has
 * selected them.
 */
import { Agent } from 'node:http';
import type { Socket } from 'node:net';
import { crc32 } from '@node-rs/crc32';
import { decodeMsgpack } from '../../../src/api/msgpack.js';
import { decodeMsgpackFrames } from '../../../test/support/msgpack-frames.js';
import { Checksum } from '../../support/harness.js';
import { filterEntry } from '../../engine/macro/loads.js';
import { PageClient } from '../../engine/macro/page-client.js';
import { type ReplyFrame, scanBody, ScanClient } from '../../engine/macro/scan-client.js';
import { compileNaive, type Json, type NaiveNode, type Utf8Bytes } from '../../engine/naive.js';
import { FRAME_HEADER_BYTES, frameEndOf, offsetOf, type Partition, payloadEndOf } from './partitions.js';
import { type Group, type TopicName, TOPICS } from './topics.js';

/** How the groups get their records: all of them from the file server, or only their matches from Winnow. */
export type Method = 'everything' | 'own scans' | 'one scan';

export interface Job {
  readonly address: string;
  readonly method: Method;
  readonly partition: Partition;
}

/** What one group got. */
export interface Reading {
  readonly selected: number;
  /** Of the selected records' offsets and payloads, in order. */
  readonly checksum: number;
  /** Of all records that arrived. */
  readonly payloadBytes: number;
}

export interface Transfer {
  /** One for each of the consumer's groups. */
  readonly readings: readonly Reading[];
  /** Both ways, with HTTP's headers and without TCP's own. */
  readonly socketBytes: number;
  readonly requestTimesMs: readonly number[];
}

type PageFrame = ReplyFrame & { readonly id?: string };

type Selects = (frames: Utf8Bytes, start: number) => boolean;

/** Keeps the pages of a rare group short. */
const PAGE_EXAMINED_MAX = 10_000;

const [topic, ...names] = process.argv.slice(2);
const groups: readonly Group[] = TOPICS[topic as TopicName].groups.filter(({ name }) => names.includes(name));
/** The only group, unless the method is `one scan`. */
const { name, filter } = groups[0]!;
const matches = filter.codec === 'json' ? compileNaive(filter.expr as NaiveNode) : undefined;

process.on('message', async (job: Job) => process.send!(await read(job)));
process.send!('ready');

async function read({ address, method, partition }: Job): Promise<Transfer> {
  const tallies = groups.map(() => ({ selected: 0, checksum: new Checksum(), payloadBytes: 0 }));
  const requestTimesMs: number[] = [];
  const request = {
    partition_id: partition.id,
    segments: partition.files.map((path) => ({ format: 'iggy', store: 'data', path, sealed: true })),
    max_examined: PAGE_EXAMINED_MAX,
    pages: 1,
  };
  const socketBytes = await { everything: readEverything, 'own scans': readMatches, 'one scan': readTogether }[
    method
  ]();
  const readings = tallies.map((tally) => ({ ...tally, checksum: tally.checksum.value }));
  return { readings, socketBytes, requestTimesMs };

  async function readMatches(): Promise<number> {
    const client = new PageClient(address, name);
    const filters = [filterEntry(filter)];
    for (let page: ReplyFrame = {}; page.stop !== 'end_of_visible';) {
      const body = scanBody({ ...request, filters, start: startAfter(page) });
      page = decodeMsgpack(await timed(() => client.post(body, 'application/msgpack'))) as ReplyFrame;
      checkStop(page);
      take(0, page.records!.bytes, isParsed);
    }
    client.close();
    return client.socketBytes;
  }

  /** The reply to several filters is a stream, which `PageClient` can't read. */
  async function readTogether(): Promise<number> {
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const sockets = new Set<Socket>();
    agent.on('free', (socket: Socket) => sockets.add(socket));
    const client = new ScanClient(address, { agent });
    const entries = groups.map((group) => filterEntry(group.filter, group.name));
    let ends: readonly ReplyFrame[] = groups.map(() => ({}));
    while (ends.some(({ stop }) => stop !== 'end_of_visible')) {
      const filters = ends.map((end, at) => ({ ...entries[at], start: startAfter(end) }));
      const body = scanBody({ ...request, filters });
      const frames = decodeMsgpackFrames(await timed(() => client.postForFrames(body))) as PageFrame[];
      for (const { id, records } of frames)
        if (records !== undefined) take(names.indexOf(id!), records.bytes, isParsed);
      if (frames.at(-1)!.frame !== 'end') throw new Error('A scan ended without its end frame.');
      ends = frames.at(-1)!.filters!;
      ends.forEach(checkStop);
    }
    const bytes = [...sockets].reduce((sum, socket) => sum + socket.bytesRead + socket.bytesWritten, 0);
    client.close();
    return bytes;
  }

  async function readEverything(): Promise<number> {
    const client = new PageClient(address, name);
    for (const file of partition.files) {
      for (let position = 0, length = -1; length !== 0; position += length) {
        const body = Buffer.from(JSON.stringify({ file, position }));
        const frames = await timed(() => client.post(body, 'application/msgpack'));
        take(0, frames, isOwn);
        length = frames.length;
      }
    }
    client.close();
    return client.socketBytes;
  }

  async function timed(post: () => Promise<Buffer>): Promise<Buffer> {
    const sentAt = performance.now();
    const reply = await post();
    requestTimesMs.push(performance.now() - sentAt);
    return reply;
  }

  function take(group: number, { buffer, byteOffset, length }: Uint8Array, selects: Selects): void {
    const tally = tallies[group]!;
    const frames = Buffer.from(buffer, byteOffset, length) as Utf8Bytes;
    for (let start = 0; start < length; start = frameEndOf(frames, start)) {
      const [payloadStart, payloadEnd] = [start + FRAME_HEADER_BYTES, payloadEndOf(frames, start)];
      tally.payloadBytes += payloadEnd - payloadStart;
      if (!selects(frames, start)) continue;
      tally.selected += 1;
      tally.checksum.add(offsetOf(frames, start));
      tally.checksum.add(crc32(frames.subarray(payloadStart, payloadEnd)));
    }
  }
}

function startAfter({ continuation }: ReplyFrame): unknown {
  return continuation === undefined ? 'first' : { continue: continuation };
}

function checkStop({ stop }: ReplyFrame): void {
  if (!['filled', 'budget', 'end_of_visible'].includes(stop!)) throw new Error(`A page ended by ${stop}.`);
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
