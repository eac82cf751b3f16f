/**
 * A Kafka proxy that serves each Fetch as docs/contract/logs.md says: it sends the fetched batches to a
 * scan, and gives the consumer the page's batches unchanged. It reads no batch itself.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { encodeMsgpack } from '../../../src/api/msgpack.js';
import type { Page } from '../../../src/api/page.js';
import {
  type FetchedPartition,
  type FetchRequest,
  keyOf,
  readFetchReply,
  readFetchRequest,
  writeFetchReply,
  writeFetchRequest,
} from '../../../src/views/proxy/fetch-messages.js';
import { ask } from '../../support/http-service.js';
import { batchesOf } from '../../support/kafka/kafka-pages.js';
import { decodeMsgpackFrames } from '../../support/msgpack-frames.js';

const HOST = '127.0.0.1';
const FETCH_KEY = 1;
/** From this version of Fetch on, the headers end in tagged fields. No client or broker sets any. */
const TAGGED_FROM = 12;
/** The newest version of Fetch that kafka-go's Reader sends. The other tested libraries send newer ones. */
const KAFKA_GO_FETCH_MAX = 10;

export interface ForwardingProxy {
  readonly address: string;
  /** By client id: the offset at which the broker got its latest Fetch. */
  readonly fetchOffsets: ReadonlyMap<string, number>;
  /** What went wrong in the proxy. */
  readonly errors: readonly unknown[];
  stop(): void;
}

/**
 * `members` go into each scan's request, and must include `filters`. With `skipsItself`, the proxy forwards no page
 * without a match, as the guide says for kafkajs and kafka-go.
 */
export async function startForwardingProxy(
  brokerAddress: string,
  service: { readonly port: number },
  members: object,
  skipsItself = false,
): Promise<ForwardingProxy> {
  const brokerPort = Number(brokerAddress.split(':')[1]);
  const fetchOffsets = new Map<string, number>();
  const errors: unknown[] = [];
  const sockets: Socket[] = [];

  async function scan(request: FetchRequest, fetched: FetchedPartition): Promise<Page> {
    const { offset } = request.partitions.find((one) => keyOf(one) === keyOf(fetched))!;
    const aborted = (fetched.aborted ?? []).map(({ producerId, firstOffset }) => ({
      producer_id: producerId,
      first_offset: firstOffset,
    }));
    const visible = request.isCommitted
      ? { last_offset: Number(fetched.lastStableOffset) - 1, aborted }
      : { last_offset: Number(fetched.highWatermark) - 1 };
    const body = encodeMsgpack({
      v: 1,
      source: { stream: 'kafka', topic: fetched.topic },
      partition_id: fetched.index,
      segments: [{ format: 'kafka', bytes: fetched.records, sealed: false, ...visible }],
      isolation: request.isCommitted ? 'committed' : 'uncommitted',
      start: { offset: Number(offset) },
      ...members,
    });
    const reply = await ask(service, {
      headers: { 'content-type': 'application/msgpack', accept: 'application/msgpack' },
      body,
    });
    if (reply.status !== 200) throw new Error(`The scan got ${reply.status}: ${reply.text}`);
    return decodeMsgpackFrames(reply.bytes)[0] as Page;
  }

  async function serve(client: Socket, broker: Socket): Promise<void> {
    const replies = readMessages(broker);
    /** By partition: the consumer's offset, and the offset up to which no match follows it. */
    const gaps = new Map<string, { from: bigint; to: bigint }>();
    const exchange = async (...parts: Uint8Array[]): Promise<Buffer> => {
      writeMessage(broker, parts);
      const { value, done } = await replies.next();
      if (done === true) throw new Error('The broker closed the connection.');
      return value;
    };
    for await (const message of readMessages(client)) {
      if (message.readInt16BE(0) !== FETCH_KEY) {
        writeMessage(client, [replacePort(await exchange(message), brokerPort, port)]);
        continue;
      }
      const version = message.readInt16BE(2);
      const tagBytes = version >= TAGGED_FROM ? 1 : 0;
      const clientIdEnd = 10 + message.readInt16BE(8);
      const request = readFetchRequest(message.subarray(clientIdEnd + tagBytes), version);
      const ownOffsets = new Map(request.partitions.map((asked) => [keyOf(asked), asked.offset]));
      for (const asked of request.partitions) {
        const gap = gaps.get(keyOf(asked));
        if (gap?.from === asked.offset) Object.assign(asked, { offset: gap.to });
        fetchOffsets.set(message.toString('utf8', 10, clientIdEnd), Number(asked.offset));
      }
      const answer = await exchange(message.subarray(0, clientIdEnd + tagBytes), writeFetchRequest(request, version));
      const reply = readFetchReply(answer.subarray(4 + tagBytes), version);
      for (const fetched of reply.partitions) {
        const page = fetched.records?.length ? await scan(request, fetched) : undefined;
        if (page !== undefined) Object.assign(fetched, { records: batchesOf(page).bytes, aborted: [] });
        if (!skipsItself || (page !== undefined && batchesOf(page).offsets.length > 0)) continue;
        const from = ownOffsets.get(keyOf(fetched))!;
        if (page?.next_scan_offset !== undefined) gaps.set(keyOf(fetched), { from, to: BigInt(page.next_scan_offset) });
        Object.assign(fetched, { records: new Uint8Array() }, version <= KAFKA_GO_FETCH_MAX && { highWatermark: from });
      }
      writeMessage(client, [answer.subarray(0, 4 + tagBytes), ...writeFetchReply(reply, version)]);
    }
  }

  const server = createServer({ noDelay: true }, (client) => {
    const broker = connect({ host: HOST, port: brokerPort, noDelay: true });
    sockets.push(client, broker);
    for (const socket of [client, broker]) socket.on('error', () => undefined);
    serve(client, broker)
      .catch((error: unknown) => client.destroyed || errors.push(error))
      .finally(() => [client, broker].forEach((socket) => socket.destroy()));
  }).listen(0, HOST);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  return {
    address: `${HOST}:${port}`,
    fetchOffsets,
    errors,
    stop() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

/** Yields each message without the length in front of it. */
async function* readMessages(socket: Socket): AsyncGenerator<Buffer, void> {
  let bytes = Buffer.alloc(0);
  for await (const chunk of socket) {
    bytes = Buffer.concat([bytes, chunk as Buffer]);
    while (bytes.length >= 4 && bytes.length >= 4 + bytes.readInt32BE(0)) {
      const end = 4 + bytes.readInt32BE(0);
      yield bytes.subarray(4, end);
      bytes = bytes.subarray(end);
    }
  }
}

function writeMessage(socket: Socket, parts: readonly Uint8Array[]): void {
  const message = Buffer.concat([Buffer.alloc(4), ...parts]);
  message.writeInt32BE(message.length - 4);
  socket.write(message);
}

/** Makes clients come back to the proxy. Metadata and FindCoordinator have a broker's port right after its host. */
function replacePort(reply: Buffer, from: number, to: number): Buffer {
  const address = Buffer.concat([Buffer.from(HOST), Buffer.alloc(4)]);
  address.writeInt32BE(from, HOST.length);
  for (let at = reply.indexOf(address); at >= 0; at = reply.indexOf(address, at + 1)) {
    reply.writeInt32BE(to, at + HOST.length);
  }
  return reply;
}
