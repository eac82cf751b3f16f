/** What all replicas and programs of one simulation share: time, chance, the source topic, the broker and the catalog. */
import { DatabaseSync } from 'node:sqlite';
import { MIGRATIONS } from '../../../../../src/server/catalog/db/migrations.js';
import { Refusal } from '../../../../../src/core/error-codes.js';
import { API_VERSIONS, LIST_OFFSETS } from '../../../../../src/connectors/kafka/protocol/messages.js';
import { Seeded } from '../../../../support/random/seeded.js';
import { Coordinator } from '../coordinator.js';
import { VirtualTime } from './virtual-time.js';

export const [SOURCE, VIEW] = ['source', 'view'];
export const PARTITIONS = [0, 1];
export const [LOG_END, LOG_START] = [-1, -2];

export class Log {
  readonly records: { readonly isMatch: boolean; readonly atMs: number }[] = [];
  start = 0;

  get end(): number {
    return this.records.length;
  }

  /** Answers a ListOffsets request. */
  offsetAt(timeMs: number): number {
    if (timeMs < 0) return timeMs === LOG_START ? this.start : this.end;
    return Math.max(this.records.findLastIndex(({ atMs }) => atMs < timeMs) + 1, this.start);
  }

  matchesIn(from: number, to: number): number[] {
    return this.records.slice(from, to).flatMap(({ isMatch }, at) => (isMatch ? from + at : []));
  }
}

const sqlite = new DatabaseSync(':memory:');
for (const statement of MIGRATIONS.flatMap(({ statements }) => statements))
  if (/\bgroup_starts\b/.test(statement)) sqlite.exec(statement);
const prepared = new Map<string, ReturnType<typeof sqlite.prepare>>();
const prepare = (text: string) => prepared.get(text) ?? prepared.set(text, sqlite.prepare(text)).get(text)!;
const SQL = {
  rows: async (text: string, ...values) => prepare(text).all(...values),
  run: async (text: string, ...values) => Number(prepare(text).run(...values).changes),
};

export class World {
  readonly time = new VirtualTime();
  readonly random: Seeded;
  readonly logs = PARTITIONS.map(() => new Log());
  readonly coordinator: Coordinator;
  readonly history: string[] = [];
  readonly failures: string[] = [];
  readonly counts: Record<string, number>;
  catalog: 'up' | 'down' | 'read-only' = 'up';
  hasCatalogFailed = false;
  hasGrace = false;
  /** How often a message takes up to 1.5 s, and not up to 20 ms. */
  slowChance = 0;
  readonly #startMs = this.time.nowMs;
  readonly #handlers = new Map();

  constructor(seed: number, counts: Record<string, number>) {
    sqlite.exec('DELETE FROM group_starts');
    this.random = new Seeded(seed);
    this.counts = counts;
    this.coordinator = new Coordinator(this);
    this.on(API_VERSIONS, () => ({ apis: Array.from(this.#handlers.values(), ({ kind }) => kind.api) }));
    this.on(LIST_OFFSETS, ({ topics: [{ name, partitions }] }) => {
      const answer = ({ index, timeMs }) => ({ index, offset: this.logs[index]!.offsetAt(Number(timeMs)) });
      return { topics: [{ name, partitions: partitions.map(answer) }] };
    });
  }

  on(kind, answer): void {
    this.#handlers.set(kind.api.name, { kind, answer });
  }

  /** Sends a request to the broker. `sender` is undefined for a program's own request. */
  async askBroker(
    name: string,
    version: number,
    body: Uint8Array,
    sender?: 'lent' | 'own principal',
    connection?: object,
  ): Promise<Buffer> {
    const { kind, answer } = this.#handlers.get(name);
    await this.delay();
    const reply = answer(kind.request.read(Buffer.from(body), version), 1, { session: {}, sender, connection });
    await this.delay();
    return Buffer.from(kind.reply.write(reply, version));
  }

  /** A transaction takes effect at one moment. If the catalog fails after that, the caller doesn't learn the outcome. */
  async transact<Result>(kind: 'read' | 'write', work: (sql) => Promise<Result>, isUp: () => boolean): Promise<Result> {
    const check = (): void => {
      if (!isUp() || this.catalog === 'down' || (this.catalog === 'read-only' && kind === 'write'))
        throw new Refusal({ code: 'catalog_unavailable', detail: 'It is down.' });
    };
    if (kind === 'write') await this.delay();
    check();
    const result = await work(SQL);
    await this.delay();
    check();
    return result;
  }

  delay(): Promise<void> {
    return this.time.sleep(1 + this.random.below(this.random.chance(this.slowChance) ? 1500 : 20));
  }

  /** Counts an event of the kind `what`, and adds it to the history that a failure prints. */
  note(who: string, what: string, detail = ''): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
    this.history.push(`${this.time.nowMs - this.#startMs} ${who}: ${what} ${detail}`);
  }

  fail(who: string, what: string): void {
    this.failures.push(`${who}: ${what}`);
    this.note(who, 'FAILURE', what);
  }
}
