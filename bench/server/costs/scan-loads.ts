/** Loads over HTTP: scans that return 5 % of the orders, and a search for one. Replies are checked after the timing. */
import { join } from 'node:path';
import { ORDERS } from '../../../test/support/datasets/orders.js';
import { segmentBytes, writeSegmentFile } from '../../../test/support/datasets/write.js';
import { ScanClient, scanBody, scanRequest } from '../../engine/macro/scan-client.js';
import { type ServiceProcess, startService } from '../../../test/support/service-process.js';
import { type Load, type OpenLoad, type Side, startCost } from './load.js';
import { celOf, expectOrders, repeated, selectShare, shareOf } from './selection.js';
import type { Transport } from './stage.js';

interface Scans {
  /** Together, these requests cover the first `records` orders once. */
  readonly bodies: readonly Uint8Array[];
  readonly records: number;
  readonly isJson?: boolean;
  readonly settings?: Side['settings'];
}

const SHARE = shareOf(5);
const filters = [{ id: 'share', dialect: 'cel', filter_text: celOf(SHARE) }];
/** About 60 MB. */
const FILE_RECORDS = 100_000;
/** About 5 MB, whose base64 fits into the largest JSON body. */
const INLINE_RECORDS = 8000;

export const FILE_SCANS: Load = {
  name: 'Scan of files',
  async open(stage, side, wanted) {
    const records = Math.min(wanted, FILE_RECORDS);
    const path = `orders-${records}.log`;
    await stage.once(path, async () => writeSegmentFile(ORDERS, 'iggy', records, join(stage.folder, path)));
    const body = scanBody({ filters, segments: [{ format: 'iggy', store: 'data', path, sealed: true }] });
    // With columns, later scans would skip most records.
    const settings = { WINNOW_STORES_DATA: stage.folder, WINNOW_COLUMNS_ENABLED: 'false' };
    return openScans(side, wanted, { bodies: [body], records, settings });
  },
};

export function inlineScans(encoding: 'MessagePack' | 'JSON'): Load {
  return {
    name: `Inline, ${encoding}`,
    open(_, side, wanted) {
      const records = Math.min(wanted, INLINE_RECORDS);
      const isJson = encoding === 'JSON';
      const segment = Buffer.from(segmentBytes(ORDERS, 'iggy', records));
      const parts = { filters, segments: [{ format: 'iggy', bytes: isJson ? segment.toString('base64') : segment }] };
      const body = isJson ? Buffer.from(JSON.stringify(scanRequest(parts))) : scanBody(parts);
      return openScans(side, wanted, { bodies: [body], records, isJson });
    },
  };
}

export function kafkaScans(transport: Transport): Load {
  return {
    name: `Scan of Kafka, ${transport}`,
    async open(stage, side, records) {
      const source = { stream: 'kafka', topic: await stage.topic('none', records) };
      const bodies = Array.from({ length: stage.partitions }, (_, partition) =>
        scanBody({ filters, broker: 'kafka', source, partition_id: partition }),
      );
      const settings = { WINNOW_BROKERS_KAFKA: (await stage.endpoint(transport)).url() };
      return openScans(side, records, { bodies, records, settings });
    },
  };
}

/** Each pass repeats the requests until they have covered `wanted` records. */
async function openScans(side: Side, wanted: number, { bodies, records, isJson, settings }: Scans): Promise<OpenLoad> {
  const times = side.passes * Math.ceil(wanted / records);
  const expected = repeated(selectShare(SHARE, records), times);
  const service = await serviceOf(side, settings);
  const call = async (queue: Iterable<Uint8Array>): Promise<Buffer[]> => {
    const client = new ScanClient(service.address);
    const post = (body: Uint8Array): Promise<Buffer> =>
      isJson ? client.post(body, 'application/x-ndjson', 'application/json') : client.postForFrames(body);
    const replies: Buffer[] = [];
    for (const body of queue) replies.push(await post(body));
    client.close();
    return replies;
  };
  return {
    service,
    async run() {
      const queue = Array<typeof bodies>(times).fill(bodies).flat().values();
      const endCost = await startCost(service);
      const replies = (await Promise.all(Array.from({ length: side.callers }, () => call(queue)))).flat();
      const cost = await endCost();
      expectOrders(isJson ? replies.flatMap(payloadsIn) : replies, expected);
      return { ...cost, records: times * records };
    },
  };
}

function serviceOf({ dist, settings, nodeArguments }: Side, more: Side['settings'] = {}): Promise<ServiceProcess> {
  return startService({ ...more, ...settings }, nodeArguments, join(dist, 'src/cli/main.js'));
}

function payloadsIn(reply: Buffer): Buffer[] {
  const lines = reply.toString().trimEnd().split('\n');
  const records = lines.flatMap((line) => (JSON.parse(line) as { records?: { payload: string }[] }).records ?? []);
  return records.map(({ payload }) => Buffer.from(payload, 'base64'));
}
