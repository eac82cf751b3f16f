/** A service with keys, a store and a mock cluster, whose audit runs on a clock that the test moves. */
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Audit } from '../../../src/server/audit/audit.js';
import { openAudit } from '../../../src/server/audit/open-audit.js';
import { type ApiKey, readApiKeys } from '../../../src/config/grant.js';
import type { Logger } from '../../../src/server/http/log.js';
import { ask, connections, eventually, type Reply, serviceWith, type TestService } from '../../support/http-service.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { LogBroker } from '../../support/kafka/log-broker.js';

/** It stands in records and in filters, and must never reach a line. */
export const SECRET = 'top-secret';

export const PERIOD_MS = 60_000;
export const START = '2030-01-02T00:00:00.000Z';

/** Of 10 records in each topic, this selects 4. */
export const LARGE = { dialect: 'cel', filter_text: `qty > 6 && note == "${SECRET}"` };
export const ALL = { dialect: 'cel', filter_text: 'true' };
export const RECORDS = Array.from({ length: 10 }, (_, at) => JSON.stringify({ qty: at + 1, note: SECRET }));

export const OWNER =
  'scan admin stream:*/* broker:*/* store:*/* source:read:*/*/* offset:store:*/*/* filter:read:*/*/* ' +
  'filter:write:*/*/* filter:admin:*/*/*';

type Grants = Readonly<Record<string, string>>;

export const keyOf = (name: string): string => `key-of-${name}`;

export function reading(...topics: string[]): string {
  return ['scan', ...topics.map((topic) => `stream:kafka/${topic} broker:kafka/${topic}`)].join(' ');
}

export function onBroker(topic: string): { broker: string; source: { stream: string; topic: string } } {
  return { broker: 'kafka', source: { stream: 'kafka', topic } };
}

export function inStore(topic: string): { store: string; source: { stream: string; topic: string } } {
  return { store: 'shop', source: { stream: 'shop', topic } };
}

export function fileOf(topic: string): { store: string; path: string; format: string; sealed: boolean } {
  return { store: 'shop', path: `${topic}-0/export.ndjson`, format: 'ndjson', sealed: true };
}

export class AuditStage {
  readonly folder = mkdtempSync(join(tmpdir(), 'winnow-audit-'));
  broker!: LogBroker;
  service!: TestService;
  #audit!: Audit;
  #passedMs = 0;
  readonly #grants: Grants;

  /** `owner` may do everything. */
  constructor(grants: Grants) {
    this.#grants = { owner: OWNER, ...grants };
  }

  /** The topics `orders` and `invoices` are both on the broker and in the store. */
  async start(log: Logger, file = '', env: Record<string, string> = {}): Promise<void> {
    this.broker = await LogBroker.start(1);
    for (const topic of ['orders', 'invoices']) {
      this.broker.add(topic, { partitions: 1 });
      this.broker.log(topic).append(RECORDS);
      const partition = join(this.folder, 'data', `${topic}-0`);
      mkdirSync(partition, { recursive: true });
      const batch = kafkaBatch({ records: RECORDS.map((value) => ({ value })) });
      writeFileSync(join(partition, `${'0'.repeat(20)}.log`), batch);
      writeFileSync(join(this.folder, 'data', fileOf(topic).path), `${RECORDS.join('\n')}\n`);
    }
    const clock = { nowMs: () => this.#passedMs, unixMs: () => Date.parse(START) + this.#passedMs };
    this.#audit = openAudit({ enabled: true, file, period: PERIOD_MS }, log, { clock, wallClock: clock })!;
    const settings = {
      ...this.broker.env,
      WINNOW_KAFKA_BROKER: `kafka://service:password@${this.broker.address}?sasl=plain`,
      WINNOW_KAFKA_PRIVATE_BASES: '*',
      WINNOW_CATALOG_FILE: join(this.folder, 'catalog.db'),
      WINNOW_STORES_SHOP: join(this.folder, 'data'),
      WINNOW_AUTH_KEYS: this.#keys().join(','),
      ...env,
    };
    this.service = await serviceWith(settings, { log, audit: this.#audit });
  }

  async stop(): Promise<void> {
    await this.service.close();
    this.broker.stop();
    rmSync(this.folder, { recursive: true });
  }

  pass(ms: number): void {
    this.#passedMs += ms;
    this.#audit.writeDue();
  }

  /** Resolves once the service has closed the reply too. */
  async send(caller: string, path: string, body: object, method = 'POST', headers: object = {}): Promise<Reply> {
    const open = await connections(this.service);
    const all = { authorization: `Bearer ${keyOf(caller)}`, ...headers };
    const reply = await ask(this.service, { method, path, headers: all, body: JSON.stringify(body) });
    await eventually(async () => (await connections(this.service)) <= open);
    return reply;
  }

  /** Without a name, all keys are back. */
  revoke(caller?: string): void {
    this.service.renewKeys(readApiKeys(this.#keys().filter((line) => !line.startsWith(`${caller} `))) as ApiKey[]);
  }

  #keys(): string[] {
    return Object.entries(this.#grants).map(
      ([name, grants]) => `${name} sha256:${createHash('sha256').update(keyOf(name)).digest('hex')} ${grants}`,
    );
  }
}
