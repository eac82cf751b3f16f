/** A service in front of a mock cluster, whose watch for schema drift looks only when a test tells it to. */
import { afterAll, beforeAll, onTestFinished, vi } from 'vitest';
import { type FilterDefinition, type ViewStatus, Winnow } from '../../../src/client/client.js';
import { DriftWatch } from '../../../src/views/drift/drift-watch.js';
import { type Base, Stage } from '../proxy/view-logs/stage.js';
import { serviceWith, type TestService } from '../../support/http-service.js';
import type { KafkaRecordInput } from '../../support/kafka/kafka-writer.js';
import { MockRegistry } from '../../support/mock-registry.js';

/** An object without `value` is a JSON payload. */
export type Written = KafkaRecordInput | object;

export interface Replica {
  readonly service: TestService;
  readonly watch: DriftWatch;
}

export function times<Item>(count: number, make: (index: number) => Item): Item[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

export function where(filter_text: string, more: object = {}): FilterDefinition {
  return { dialect: 'cel', filter_text, ...more };
}

export function write(base: Base, records: readonly Written[], partition = 0): void {
  const timestamp = Date.now() - 1000;
  const all = records.map((one) => ({ timestamp, ...('value' in one ? one : { value: JSON.stringify(one) }) }));
  for (let at = 0; at < all.length; at += 20) base.log(partition).appendRecords(all.slice(at, at + 20));
}

export class Scene {
  readonly registry = new MockRegistry();
  readonly stage: Stage;
  readonly #watches: DriftWatch[] = [];
  #views = 0;

  constructor() {
    const watches = this.#watches;
    beforeAll(async () => {
      await this.registry.start();
      vi.spyOn(DriftWatch.prototype, 'run').mockImplementation(async function (this: DriftWatch) {
        watches.push(this);
      });
    });
    afterAll(() => this.registry.stop());
    const env = () => ({ WINNOW_SCHEMAS_REGISTRY_URL: this.registry.url, WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32) });
    this.stage = new Stage({ kafka: { drift_interval: '1h', private_bases: 'topic*' }, env });
  }

  /** Creates a view, which is deleted after the test. */
  async view(base: Base, filter: FilterDefinition, isPrivate = false, mistakes: string[] = []): Promise<string> {
    const name = `${base.name}-v${++this.#views}`;
    // The mock has no ACLs. Many filters here are meant to miss some form of the records, or come before any record.
    const overrule = ['no_acl', 'open_base', 'no_record_fits', 'path_not_found', ...mistakes];
    await this.stage.winnow.view(name).create(base.name, filter, { private: isPrivate, overrule });
    onTestFinished(async () => void (await this.stage.winnow.view(name).delete({ deleteTopic: true })));
    return name;
  }

  /** On a busy machine, one round may not get to all partitions. */
  async round(watch = this.#watches[0]!): Promise<void> {
    if (await watch.round()) await this.round(watch);
  }

  /** Returns the view's drift after one more round. */
  async driftOf(view: string, replica?: Replica): Promise<ViewStatus['schema_drift']> {
    await this.round(replica?.watch);
    const { address } = replica?.service ?? this.stage.service;
    return (await new Winnow({ address }).view(view).status()).schema_drift;
  }

  async replica(env: Record<string, string> = {}): Promise<Replica> {
    const service = await serviceWith({ ...this.stage.env, WINNOW_KAFKA_LISTEN: '127.0.0.1:0', ...env });
    onTestFinished(() => service.close());
    return { service, watch: this.#watches.at(-1)! };
  }
}
