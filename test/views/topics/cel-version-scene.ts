/** Protobuf orders on a mock cluster, and filters that select other orders with each `cel_version`. */
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { type ConsumerGroup, type FilterDefinition, Winnow } from '../../../src/client/client.js';
import type { openLocalGuard } from '../../../src/guard/guard.js';
import type { CatalogLocation } from '../../../src/server/catalog/open-catalog.js';
import { framesOfText } from '../../support/http-service.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import { MockRegistry } from '../../support/mock-registry.js';
import { Consumer } from '../proxy/view-logs/consumer.js';

const ORDER_SCHEMA = `syntax = "proto3";
message Order { string org = 1; string coupon = 2; optional int32 discount = 3; map<int32, int32> stock = 4; }`;

export const GUARD_SCHEMAS = [
  { id: 1, source: { kind: 'protobuf', schema: ORDER_SCHEMA, message_type: 'Order' } },
] as const;

/** Confluent's prefix for the first message of schema 1, and then `org: "a"`. */
const START = '00 00000001 00 0a0161';

export const ORDERS = [
  '120141 1803 220408071001', // coupon: "A", discount: 3, stock: {7: 1}
  '',
  '1809 220408081001', // discount: 9, stock: {8: 1}
  '120142 220408071002', // coupon: "B", stock: {7: 2}
].map((fields) => Buffer.from((START + fields).replaceAll(' ', ''), 'hex'));

/** Each filter with the offsets that it selects in 0.9.0, and in cel-go. A view and a group have its name. */
export const FILTERS = [
  { name: 'coupon', text: 'has(coupon)', 1: [0, 1, 2, 3], 2: [0, 3] },
  { name: 'no-coupon', text: '!has(coupon)', 1: [], 2: [1, 2] },
  { name: 'cheap', text: 'discount < 5', 1: [0], 2: [0, 1, 3] },
  { name: 'stocked', text: '7 in stock', 1: [], 2: [0, 3] },
  { name: 'not-stocked', text: '!(7 in stock)', 1: [0, 1, 2, 3], 2: [1, 2] },
] as const;

export function where(filter: string, more: object = {}): FilterDefinition {
  return { dialect: 'cel', filter, ...more };
}

/** The views and groups of `saveAll`, as a file for `apply`. */
export function fileOf(line = ''): string {
  const tables = FILTERS.flatMap(({ name, text }) => [
    `[views.${name}]\ntopic = "orders"\nprivate = true\nfilter = '${text.replace(' < ', '<')}'`,
    `[groups.kafka.orders.${name}]\nfilter = '${text}'`,
  ]);
  return tables.map((table) => `${table}\n${line}\n`).join('');
}

/** A service of any release. */
export class Replica {
  readonly address: string;
  readonly winnow: Winnow;

  constructor(address: string, winnow = new Winnow({ address })) {
    this.address = address;
    this.winnow = winnow;
  }

  group(name: string): ConsumerGroup {
    return this.winnow.stream('kafka').topic('orders', { broker: 'kafka' }).consumerGroup(name);
  }

  /** Creates a private view and a group for each of `FILTERS`, as a program does at every start. */
  async saveAll(): Promise<void> {
    for (const { name, text } of FILTERS) {
      await this.winnow.view(name).create('orders', where(text), { private: true });
      await this.group(name).create({ filter: where(text) });
    }
  }

  async frames(route: 'scan' | 'search', topic: string, more: object): Promise<Record<string, unknown>[]> {
    const body = JSON.stringify({ broker: 'kafka', source: { stream: 'kafka', topic }, ...more });
    const headers = { 'content-type': 'application/json', accept: 'application/x-ndjson' };
    const reply = await fetch(`${this.address}/v1/${route}`, { method: 'POST', headers, body });
    const text = await reply.text();
    expect(reply.status, text).toBe(200);
    return framesOfText(text);
  }

  async offsetsOfGroup(group: string): Promise<unknown[]> {
    const filters = [{ id: 'a', group, start: 'first' }];
    const frames = await this.frames('scan', 'orders', { v: 1, partition_id: 0, filters, count: 100 });
    return frames.flatMap(({ records = [] }) => (records as { offset: number }[]).map(({ offset }) => offset));
  }

  async guardedOffsets(group: string, guard: Awaited<ReturnType<typeof openLocalGuard>>): Promise<number[]> {
    const reader = await this.group(group).reader().partition(0).localGuard(guard).build();
    try {
      return (await reader.nextPage()).records.map(({ offset }) => offset);
    } finally {
      await reader.close();
    }
  }

  /** Reads the view with a search and through the Kafka proxy, which must agree. */
  async offsetsOfView(name: string): Promise<number[]> {
    const consumer = await Consumer.open((await this.winnow.view(name).status()).address!, { [name]: 0 }, {});
    while (consumer.place.offset < ORDERS.length) expect(await consumer.poll()).toMatchObject([{ error: 0 }]);
    const frames = await this.frames('search', name, { dialect: 'cel', filter_text: 'true' });
    expect(frames.filter(({ frame }) => frame === 'record').map(({ offset }) => offset)).toEqual(consumer.got);
    return consumer.got;
  }

  async expectVersion(version: 1 | 2): Promise<void> {
    for (const filter of FILTERS) {
      expect(await this.offsetsOfView(filter.name), `the view with ${filter.text}`).toEqual(filter[version]);
      expect(await this.offsetsOfGroup(filter.name), `the group with ${filter.text}`).toEqual(filter[version]);
    }
  }
}

/** Returns a function that starts a cluster for one test, and gives the settings of a service in front of it. */
export function orderClusters(): (catalog: CatalogLocation) => Promise<Record<string, string>> {
  const registry = new MockRegistry();
  beforeAll(async () => (await registry.start()).add(1, ORDER_SCHEMA, [], 'PROTOBUF', { subject: 'orders-value' }));
  afterAll(() => registry.stop());
  return async (catalog) => {
    const broker = await LogBroker.start();
    onTestFinished(() => broker.stop());
    const acls = [{ principal: 'User:alice', host: '*', operation: 3, permissionType: 3 }];
    broker.aclReply = { resources: FILTERS.map(({ name }) => ({ name, patternType: 3, acls })) };
    broker.add('orders', { partitions: 1 });
    broker.log('orders').appendRecords(ORDERS.map((value) => ({ value, timestamp: Date.now() })));
    return {
      ...broker.env,
      ...catalogSettings(catalog),
      WINNOW_KAFKA_BROKER: `kafka://service:secret@${broker.address}?sasl=plain`,
      WINNOW_KAFKA_PRIVATE_BASES: 'orders',
      WINNOW_SCHEMAS_REGISTRY_URL: registry.url,
      WINNOW_CONTINUATION_KEYS: 'a key that all replicas share',
    };
  };
}

export function catalogSettings({ file, url }: CatalogLocation): Record<string, string> {
  return url === '' ? { WINNOW_CATALOG_FILE: file } : { WINNOW_CATALOG_URL: url };
}
