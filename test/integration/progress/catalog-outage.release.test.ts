/**
 * A group that has only Winnow's first commits returns while the catalog takes no writes. Its partitions wait meanwhile.
 * Each library must still get its match, at its default settings.
 *
 * Each library has its own service, so that the outage can begin exactly at one of its requests.
 */
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, it } from 'vitest';
import { Winnow } from '../../../src/client/client.js';
import { freePorts } from '../../support/free-ports.js';
import { type Client, CLIENTS, USUAL_HEARTBEAT } from '../clients/clients.js';
import { INSTALLS } from '../clients/installs.js';
import { linesOf, Reader } from '../clients/reader.js';
import { startBalancer, type Tap } from '../proxy/balancer.js';
import { eventually, FILTER, isWanted, Scene } from '../proxy/scene.js';
import { readToEnd } from './read-to-end.js';

const OUTAGE_MS = 15_000;
const HOST = '127.0.0.2';

/** The API keys of the requests at which an outage begins. A member joins with JoinGroup or ConsumerGroupHeartbeat. */
const MOMENTS = { join: [11, 68], OffsetFetch: [9] };

/** The frameworks use Java's consumer. */
const LIBRARIES: readonly Client[] = [
  ...CLIENTS.filter(({ name, commits }) => commits !== 'nothing' && !/^(Streams|Spring|Connect)/.test(name)),
  { name: 'sarama 1.45', ...INSTALLS.olderSarama, commits: 'match' },
];

/** These pass the error to the program, which ends. It gets the match when it is started again. */
const GIVING_UP: Readonly<Record<string, readonly string[]>> = {};

let scene: Scene;

beforeAll(async () => {
  scene = await Scene.start({ settings: [USUAL_HEARTBEAT] });
}, 300_000);
afterAll(() => scene.stop());

it.concurrent.for(LIBRARIES)(
  '$name gets its match',
  { timeout: 600_000 },
  async (library, { expect, onTestFinished }) => {
    const [base, ports] = [await scene.topic(2), await freePorts(2)];
    const [address, file] = [`127.0.0.1:${ports[0]}`, join(scene.folder, `${base.name}.db`)];
    const service = await scene.serve({
      WINNOW_POOL_WORKERS: '1',
      WINNOW_CATALOG_FILE: file,
      WINNOW_KAFKA_LISTEN: `${HOST}:${ports[0]}`,
      WINNOW_KAFKA_PORTS: `1=${ports[1]}`,
      WINNOW_KAFKA_ADVERTISED_HOST: '127.0.0.1',
    });
    onTestFinished(async () => void (await service.stop()));
    const outage = new Outage(file);
    onTestFinished(await startBalancer(ports, [HOST], outage.tap));

    const views = Object.keys(MOMENTS).map((moment) => `${base.name}-${moment}`);
    const winnow = new Winnow({ address: service.address, onWarning: () => {} });
    for (const view of views) await winnow.view(view).create(base.name, FILTER);
    await scene.write(base, 'x.');
    // librdkafka makes no commit of its own without a match.
    await readToEnd(address, views);
    await scene.write(base, 'x.');
    const due = (await scene.log(base)).records.filter((record) => isWanted(record) && record.offset > 0);

    const client = { ...library, settings: [...(library.settings ?? []), 'auto.offset.reset=latest'] };
    for (const [moment, keys] of Object.entries(MOMENTS)) {
      const view = `${base.name}-${moment}`;
      let reader = new Reader(client, address, view, view);
      onTestFinished(() => reader.stop('SIGKILL'));
      const story = (): string => [`After an outage from its ${moment} on`, ...new Set(reader.errors)].join('\n');
      const over = outage.runAt(keys);
      await eventually(() => expect(outage.hasBegun, story()).toBe(true));
      await over;
      await eventually(() => expect(reader.hasEnded || reader.lines.length > 0, story()).toBe(true));
      expect.soft(reader.hasEnded, story()).toBe(GIVING_UP[library.name]?.includes(moment) ?? false);
      if (reader.hasEnded) reader = new Reader(client, address, view, view);
      await eventually(() => expect(reader.lines, story()).toEqual(linesOf(view, due)));
      await reader.stop('SIGKILL');
    }
  },
);

/** Holds SQLite's write lock. Reads go on. */
class Outage {
  readonly #file: string;
  #onRequest: ((key: number) => void) | undefined;

  constructor(file: string) {
    this.#file = file;
  }

  get hasBegun(): boolean {
    return this.#onRequest === undefined;
  }

  /** Sees each request before the proxy does. A request begins with its length and its API key. */
  readonly tap: Tap = (client) => {
    let bytes = Buffer.alloc(0);
    client.on('data', (chunk: Buffer) => {
      bytes = Buffer.concat([bytes, chunk]);
      while (bytes.length >= 4 && bytes.length >= 4 + bytes.readInt32BE()) {
        this.#onRequest?.(bytes.readInt16BE(4));
        bytes = bytes.subarray(4 + bytes.readInt32BE());
      }
    });
  };

  /** Begins at the next request with one of these keys, and returns when it is over. */
  runAt(keys: readonly number[]): Promise<unknown> {
    return new Promise((resolve) => {
      this.#onRequest = (key) => {
        if (!keys.includes(key)) return;
        this.#onRequest = undefined;
        const database = new DatabaseSync(this.#file, { timeout: 30_000 });
        database.exec('BEGIN IMMEDIATE');
        setTimeout(() => resolve(database.close()), OUTAGE_MS);
      };
    });
  }
}
