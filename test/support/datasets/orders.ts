/** A shop's orders, with UUIDs, numbers, enums and a few words. One takes about 550 bytes in JSON. */
import avro from 'avsc';
import protobuf from 'protobufjs';
import type { Dataset } from './dataset.js';
import { Random } from './random.js';

export type Order = ReturnType<typeof orderAt>;

const SEED = 1;
const FIRST_MS = Date.UTC(2026, 0, 1);
const STATUSES = ['CREATED', 'PAID', 'PACKED', 'SHIPPED', 'DELIVERED', 'REFUNDED'];
const CITIES = ['Antwerp', 'Bergen', 'Cork', 'Gdańsk', 'Graz', 'Leipzig', 'Malmö', 'Nantes', 'Porto', 'Turin'];
const WORDS = 'deliver after noon to the side gate or reception keep parcel upright and dry birthday present'.split(
  ' ',
);
const HEX_GROUPS = Array.from({ length: 2 ** 16 }, (_, value) => value.toString(16).padStart(4, '0'));

const random = new Random();

function hex(groups: number): string {
  let digits = '';
  for (let group = 0; group < groups; group += 1) digits += random.pick(HEX_GROUPS);
  return digits;
}

function several<Item>(count: number, make: () => Item): Item[] {
  const items: Item[] = [];
  while (items.length < count) items.push(make());
  return items;
}

/** An index always gives the same order. The channel of 1 % is `partner`. */
export function orderAt(index: number) {
  random.place(SEED, index);
  const customer = random.below(200_000);
  return {
    id: `${hex(2)}-${hex(1)}-${hex(1)}-${hex(1)}-${hex(3)}`,
    trace_id: hex(8),
    seq: index,
    created_at: new Date(FIRST_MS + 41 * index).toISOString(),
    status: random.pick(STATUSES),
    channel: random.below(100) === 0 ? 'partner' : random.pick(['web', 'ios', 'android']),
    customer: { id: `cust-${customer}`, email: `user${customer}@example.com`, tier: random.pick(['free', 'gold']) },
    items: several(random.between(1, 3), () => ({
      sku: `SKU-${random.between(10_000, 29_999)}`,
      qty: random.between(1, 5),
      price: random.between(100, 20_000) / 100,
    })),
    total: random.between(100, 90_000) / 100,
    currency: random.pick(['EUR', 'SEK', 'PLN']),
    shipping: {
      city: random.pick(CITIES),
      zip: String(random.between(10_000, 99_999)),
      method: random.pick(['standard', 'express', 'locker']),
    },
    payment: { provider: random.pick(['card', 'wallet', 'invoice']), attempts: random.between(1, 2) },
    note: several(random.between(4, 12), () => random.pick(WORDS)).join(' '),
  };
}

export const ORDERS: Dataset = {
  name: 'orders',
  record(index) {
    const order = orderAt(index);
    const timestamp = BigInt(Date.parse(order.created_at)) * 1000n;
    return { payload: Buffer.from(JSON.stringify(order)), headers: new Uint8Array(), timestamp };
  },
};

function avroRecord(name: string, types: Readonly<Record<string, string | object>>): object {
  return { type: 'record', name, fields: Object.entries(types).map(([field, type]) => ({ name: field, type })) };
}

const AVRO_SCHEMA = avroRecord('Order', {
  id: 'string',
  trace_id: 'string',
  seq: 'long',
  created_at: 'string',
  status: { type: 'enum', name: 'Status', symbols: STATUSES },
  channel: 'string',
  customer: avroRecord('Customer', { id: 'string', email: 'string', tier: 'string' }),
  items: { type: 'array', items: avroRecord('Item', { sku: 'string', qty: 'int', price: 'double' }) },
  total: 'double',
  currency: 'string',
  shipping: avroRecord('Shipping', { city: 'string', zip: 'string', method: 'string' }),
  payment: avroRecord('Payment', { provider: 'string', attempts: 'int' }),
  note: 'string',
});

const PROTOBUF_SCHEMA = `syntax = "proto3";
message Order {
  string id = 1;
  string trace_id = 2;
  int64 seq = 3;
  string created_at = 4;
  Status status = 5;
  string channel = 6;
  Customer customer = 7;
  repeated Item items = 8;
  double total = 9;
  string currency = 10;
  Shipping shipping = 11;
  Payment payment = 12;
  string note = 13;
}
enum Status { ${STATUSES.map((status, number) => `${status} = ${number};`).join(' ')} }
message Customer { string id = 1; string email = 2; string tier = 3; }
message Item { string sku = 1; int32 qty = 2; double price = 3; }
message Shipping { string city = 1; string zip = 2; string method = 3; }
message Payment { string provider = 1; int32 attempts = 2; }`;

export interface OrderSchema {
  readonly id: number;
  readonly type: 'AVRO' | 'PROTOBUF';
  readonly text: string;
  /** What Confluent's serializers put before each payload. */
  readonly prefix: Uint8Array;
  encode(order: Order): Uint8Array;
}

const avroType = avro.Type.forSchema(AVRO_SCHEMA as avro.Schema);
const protobufType = protobuf.parse(PROTOBUF_SCHEMA, { keepCase: true }).root.lookupType('Order');

export const ORDER_SCHEMAS: Readonly<Record<'avro' | 'protobuf', OrderSchema>> = {
  avro: {
    id: 1,
    type: 'AVRO',
    text: JSON.stringify(AVRO_SCHEMA),
    prefix: Uint8Array.of(0, 0, 0, 0, 1),
    encode: (order) => avroType.toBuffer(order),
  },
  protobuf: {
    id: 2,
    type: 'PROTOBUF',
    text: PROTOBUF_SCHEMA,
    prefix: Uint8Array.of(0, 0, 0, 0, 2, 0),
    encode: (order) => protobufType.encode(protobufType.fromObject(order)).finish(),
  },
};
