/**
 * `node raw-socket.js HOST:PORT TOPIC PARTITIONS` fetches a whole topic into one buffer, and prints how many records it
 * has. It looks only at the headers of batches, so it shows what the socket costs any search in Node.
 */
import { connect } from 'node:net';
import { RawWriter } from '../../../test/support/kafka/raw-writer.js';

const [address, topic, partitions] = process.argv.slice(2) as [string, string, string];

const FETCH = { key: 1, version: 4, bytes: 4 << 20 };
/** Positions in the reply for one partition, which has no aborted transactions. */
const REPLY = { error: 26 + topic.length, endOffset: 28 + topic.length, batches: 52 + topic.length };
/** Positions in a batch. Its length counts from `body`. */
const BATCH = { length: 8, body: 12, records: 57 };

const reply = Buffer.allocUnsafe(2 * FETCH.bytes);
let filled = 0;
let partition = 0;
let offset = 0;
let records = 0;

const { hostname: host, port } = new URL(`kafka://${address}`);
const onread = { buffer: () => reply.subarray(filled), callback: receive };
const socket = connect({ host, port: Number(port), noDelay: true, onread }, ask);

function ask(): void {
  const request = new RawWriter().int16(FETCH.key).int16(FETCH.version).int32(0).text('raw-socket');
  // It is no replica, doesn't wait, and reads uncommitted records.
  request.int32(-1).int32(0).int32(0).int32(FETCH.bytes).int8(0);
  request.int32(1).text(topic).int32(1).int32(partition).int64(offset).int32(FETCH.bytes);
  socket.write(new RawWriter().bytes(request.finish()).finish());
}

function receive(bytes: number): boolean {
  filled += bytes;
  if (filled < 4 || filled < 4 + reply.readInt32BE()) return true;
  takeReply();
  filled = 0;
  if (partition < Number(partitions)) ask();
  else socket.end(() => console.log(records));
  return true;
}

function takeReply(): void {
  const error = reply.readInt16BE(REPLY.error);
  if (error !== 0) throw new Error(`The broker answered with error ${error}.`);
  for (let at = REPLY.batches; at + BATCH.body <= filled;) {
    const end = at + BATCH.body + reply.readInt32BE(at + BATCH.length);
    if (end <= filled) offset += reply.readInt32BE(at + BATCH.records);
    at = end;
  }
  if (offset < reply.readBigInt64BE(REPLY.endOffset)) return;
  records += offset;
  partition += 1;
  offset = 0;
}
