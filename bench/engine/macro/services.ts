/**
 * The services and the log that the end-to-end measurements share: each is made when the first one asks for it.
 * They keep no columns, so every scan reads every record.
 *
 * Invariant: the services and the folder made here are gone after `close`.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { orbitDataset } from '../../../test/support/datasets/orbit.js';
import { writeSegmentFile } from '../../../test/support/datasets/write.js';
import type { FilterDocument } from '../../../test/support/datasets/orbit-filters.js';
import { Winnow } from '../../../src/client/client.js';
import { type Engine } from '../../support/harness.js';
import { once } from '../../../test/support/once.js';
import { type ServiceProcess, startService } from '../../../test/support/service-process.js';

/** Name of the log in the store `data` of every service. */
export const LOG = 'orbit.log';

/** As many as the catalog takes of one caller. */
const CHANGES_AT_ONCE = 8;

export class Services {
  /** Records of the log. */
  readonly records: number;
  private readonly nodeArguments: readonly string[];
  private readonly folder = once(() => mkdtempSync(join(tmpdir(), 'winnow-bench-')));
  private readonly written = once(() => {
    return writeSegmentFile(orbitDataset(), 'iggy', this.records, join(this.folder(), LOG));
  });
  private readonly running = new Map<string, Promise<ServiceProcess>>();

  /** `nodeArguments` are for the runtime of the services. */
  constructor(records: number, nodeArguments: readonly string[] = []) {
    this.records = records;
    this.nodeArguments = nodeArguments;
  }

  /** Bytes of the log. */
  get logBytes(): number {
    return this.written();
  }

  /** The service with so many workers of the engine. */
  with(engine: Engine, workers: number): Promise<ServiceProcess> {
    const key = `${engine} ${workers}`;
    let service = this.running.get(key);
    if (service === undefined) {
      this.written();
      const settings = {
        WINNOW_STORES_DATA: this.folder(),
        WINNOW_POOL_WORKERS: String(workers),
        WINNOW_POOL_ENGINE: engine,
        WINNOW_COLUMNS_ENABLED: 'false',
      };
      service = startService(settings, this.nodeArguments);
      this.running.set(key, service);
    }
    return service;
  }

  /** The service with one worker of the engine and a catalog, in which so many groups run `filter`: `group-0` and so on. */
  async withGroups(engine: Engine, groups: number, filter: FilterDocument): Promise<ServiceProcess> {
    this.written();
    const service = startService(
      {
        WINNOW_STORES_DATA: this.folder(),
        WINNOW_POOL_WORKERS: '1',
        WINNOW_POOL_ENGINE: engine,
        WINNOW_COLUMNS_ENABLED: 'false',
        WINNOW_CATALOG_FILE: join(this.folder(), `${engine}.db`),
      },
      this.nodeArguments,
    );
    this.running.set(`${engine} with groups`, service);
    const { address } = await service;
    const topic = new Winnow({ address }).stream('bench').topic('orbit');
    let next = 0;
    const create = async (): Promise<void> => {
      while (next < groups) await topic.consumerGroup(`group-${next++}`).create({ filter: { filter } });
    };
    await Promise.all(Array.from({ length: CHANGES_AT_ONCE }, create));
    return service;
  }

  async close(): Promise<void> {
    const stopped = await Promise.allSettled([...this.running.values()].map(async (service) => (await service).stop()));
    rmSync(this.folder(), { recursive: true });
    for (const one of stopped) if (one.status === 'rejected') throw one.reason;
  }
}
