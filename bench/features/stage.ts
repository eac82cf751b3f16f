/** One build of Winnow with its folders and processes. A process starts when a job first needs it, and then stays. */
import { mkdirSync, mkdtempSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { PATIENT_SETTINGS, type ServiceProcess, startService } from '../../test/support/service-process.js';
import { TOPICS_FOLDER } from './inputs.js';

export const HASH_SECRET = '0123456789abcdef'.repeat(4);

export interface StageOptions {
  /** The folder of the inputs, which all builds share. */
  readonly data: string;
  readonly scratch: string;
  readonly python: string;
  readonly registryUrl: string;
  /** Options for Node, in both commands and services. */
  readonly nodeArguments: readonly string[];
}

interface Stoppable {
  stop(): void | Promise<void>;
}

export class Stage {
  readonly main: string;
  /** Holds this build's code cache, catalog and output. */
  readonly home: string;
  readonly options: StageOptions;
  readonly #started = new Map<string, Stoppable>();

  constructor(checkout: string, options: StageOptions) {
    this.main = resolve(checkout, 'dist/src/cli/main.js');
    this.home = mkdtempSync(join(options.scratch, 'home-'));
    this.options = options;
    mkdirSync(join(options.data, TOPICS_FOLDER), { recursive: true });
  }

  /** Returns what was started under this name, and calls `start` only the first time. */
  async keep<Kept extends Stoppable>(name: string, start: () => Promise<Kept>): Promise<Kept> {
    if (!this.#started.has(name)) this.#started.set(name, await start());
    return this.#started.get(name) as Kept;
  }

  /** Starts a service with the stores `files` and `topics`. The caller stops it. */
  startService(settings: Record<string, string> = {}): Promise<ServiceProcess> {
    const { data, registryUrl, nodeArguments } = this.options;
    const defaults = {
      XDG_CACHE_HOME: join(this.home, 'cache'),
      WINNOW_STORES_FILES: data,
      WINNOW_STORES_TOPICS: `kafka ${join(data, TOPICS_FOLDER)}`,
      // With columns, a repeated scan would skip the work that is to be timed.
      WINNOW_COLUMNS_ENABLED: 'false',
      WINNOW_SCHEMAS_REGISTRY_URL: registryUrl,
      WINNOW_VIEWS_HASH_SECRET: HASH_SECRET,
    };
    return startService({ ...PATIENT_SETTINGS, ...defaults, ...settings }, nodeArguments, this.main);
  }

  /** The service that all jobs with these settings share. */
  service(settings: Record<string, string> = {}): Promise<ServiceProcess> {
    return this.keep(JSON.stringify(settings), () => this.startService(settings));
  }

  async stop(): Promise<void> {
    for (const started of [...this.#started.values()].toReversed()) await started.stop();
  }
}
