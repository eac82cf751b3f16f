/**
 * Loads on the Kafka listener: one kcat for each view reads a backlog, or waits at the end while orders are produced.
 * Every round has new views with new filters, so that no results of an earlier round can be used.
 */
import { join } from 'node:path';
import { startListener } from '../../views/stage.js';
import { type Consumer, LIVE_RECORDS_PER_SECOND, produceLive, startConsumer } from './kcat.js';
import { type Load, type OpenLoad, type Run, type Side, startByteCount, startCost } from './load.js';
import { celOf, expectOrders, selectShare, shareOf } from './selection.js';
import type { Compression, Stage, Transport } from './stage.js';

interface Views {
  readonly count: number;
  readonly percent: number;
  readonly compression: Compression;
  /** Between the service and the broker. */
  readonly transport: Transport;
  readonly isLive: boolean;
}

export const TEN_VIEWS: Load = {
  name: 'Ten views, TLS',
  open: (stage, side, records) =>
    openViews(stage, side, records, { count: 10, percent: 3, compression: 'none', transport: 'TLS', isLive: false }),
};

export function backlogView(compression: Compression, percent: number): Load {
  const views: Views = { count: 1, percent, compression, transport: 'plain', isLive: false };
  return {
    name: `Backlog, ${compression}, ${percent} %`,
    open: (stage, side, records) => openViews(stage, side, records, views),
  };
}

/** A round takes a second. That is enough to count bytes, but too little to warm the code up. */
export function liveView(compression: Compression, percent: number): Load {
  const views: Views = { count: 1, percent, compression, transport: 'plain', isLive: true };
  return {
    name: `Live, ${compression}, ${percent} %`,
    warmUps: 1,
    open: (stage, side, records) => openViews(stage, side, Math.min(records, LIVE_RECORDS_PER_SECOND), views),
  };
}

async function openViews(stage: Stage, side: Side, records: number, views: Views): Promise<OpenLoad> {
  const { compression, isLive } = views;
  const broker = await stage.endpoint(views.transport);
  const shares = Array.from({ length: views.count }, (_, place) => shareOf(views.percent, place));
  const expected = shares.map((share) => selectShare(share, records));

  const nextTopic = (): Promise<string> => (isLive ? stage.emptyTopic() : stage.topic(compression, records));
  const readToEnd = async (topic: string, consumers: readonly Consumer[]): Promise<void> => {
    if (isLive) await Promise.all(consumers.map((consumer) => consumer.reaches(0)));
    const producing = isLive ? produceLive({ broker: broker.kcat, topic, compression }, records) : undefined;
    await Promise.all([producing, ...consumers.map((consumer) => consumer.reaches(records))]);
  };

  const direct = await stage.once(`direct ${broker.port} ${compression} ${isLive} ${records}`, async () => {
    const topic = await nextTopic();
    const sent = await startByteCount([broker.port]);
    const consumer = startConsumer([...broker.kcat, '-t', topic, '-f', ''], stage.partitions);
    return readToEnd(topic, [consumer]).then(sent).finally(consumer.stop);
  });

  const catalog = join(stage.folder, stage.newName('catalog'));
  const { service, address, ports, winnow } = await startListener(broker.url(), catalog, side);
  let round = 0;

  async function run(): Promise<Run> {
    round += 1;
    const topic = await nextTopic();
    const names = shares.map(() => stage.newName('view'));
    for (const [at, share] of shares.entries())
      await winnow.view(names[at]!).create(topic, { dialect: 'cel', filter: celOf(share, round) });
    const [toConsumers, toService] = await Promise.all([startByteCount(ports), startByteCount([broker.port])]);
    const endCost = await startCost(service);
    const consumers = names.map((name) => startConsumer(['-b', address, '-t', name], stage.partitions));
    const stopAll = (): Promise<Buffer[]> => Promise.all(consumers.map((consumer) => consumer.stop()));
    try {
      await readToEnd(topic, consumers);
      const cost = await endCost();
      const bytes = { toConsumers: await toConsumers(), toService: await toService(), direct };
      for (const [at, printed] of (await stopAll()).entries()) expectOrders([printed], expected[at]!);
      for (const name of names) await winnow.view(name).delete();
      return { ...cost, records, bytes };
    } finally {
      await stopAll();
    }
  }
  return { service, run };
}
