/**
 * A Kafka topic whose producers write orders in every codec and framing, the registry that has their schemas, and seeded
 * random `cel` filters on them. Libraries encode the payloads.
 */
import avsc from 'avsc';
import { pack } from 'msgpackr';
import protobuf from 'protobufjs';
import type { RegistrySchema, SchemaName, SchemaSource } from '../../../src/engine/codec/schema-source.js';
import { randomlyCompressed } from '../compressors.js';
import type { KafkaRecordInput } from '../kafka/kafka-writer.js';
import { randomExpression } from './random-expressions.js';
import type { Seeded } from './seeded.js';

const STATUSES = ['NEW', 'PAID', 'SENT'];
const NEW_YEAR_MS = 1_767_225_600_000;

const avroOrder = (name: string, qty: string) => ({
  type: 'record',
  name: `shop.${name}`,
  fields: Object.entries({
    kind: ['null', 'string'],
    qty,
    amount: { type: 'bytes', logicalType: 'decimal', precision: 4, scale: 1 },
    price: 'double',
    at: { type: 'long', logicalType: 'timestamp-millis' },
    status: { type: 'enum', name: 'Status', symbols: STATUSES },
    region: ['null', 'string'],
    tags: { type: 'map', values: 'string' },
    paid: 'boolean',
  }).map(([field, type]) => ({ name: field, type })),
});

const PROTO_ORDER = `enum Status { NEW = 0; PAID = 1; SENT = 2; }
  message Order {
    optional string kind = 1;
    int32 qty = 2;
    confluent.type.Decimal amount = 3;
    double price = 4;
    google.protobuf.Timestamp at = 5;
    Status status = 6;
    google.protobuf.StringValue region = 7;
    map<string, string> tags = 8;
    bool paid = 9;
    google.protobuf.Any event = 10;
    repeated google.protobuf.Any events = 11;
    bytes body = 12;
  }
  message Login { string user = 1; int32 value = 2; Status status = 3; }`;
const PROTO_IMPORTS = [
  'confluent/type/decimal',
  ...['any', 'timestamp', 'wrappers'].map((name) => `google/protobuf/${name}`),
]
  .map((file) => `import "${file}.proto";`)
  .join('\n');

const AVRO = 1;
/** A later version, in which `qty` is text. */
const AVRO_TEXT_QTY = 2;
const PROTOBUF = 3;
const JSON_SCHEMA = 4;
const KEY = 5;
const UNREGISTERED = 6;

const AVRO_SCHEMAS = new Map<number, object>([
  [AVRO, avroOrder('Order', 'int')],
  [AVRO_TEXT_QTY, avroOrder('Cancelled', 'string')],
  [KEY, { type: 'record', name: 'Key', fields: [{ name: 'id', type: 'int' }] }],
]);
const AVRO_TYPES = new Map([...AVRO_SCHEMAS].map(([id, schema]) => [id, avsc.Type.forSchema(schema as avsc.Schema)]));

const SOURCES = new Map<number, SchemaSource | null>([
  ...[...AVRO_SCHEMAS].map(([id, schema]) => [id, { kind: 'avro', schema: JSON.stringify(schema) }] as const),
  [
    PROTOBUF,
    { kind: 'proto_text', text: `syntax = "proto3"; package shop; ${PROTO_IMPORTS} ${PROTO_ORDER}`, messageType: '' },
  ],
  [JSON_SCHEMA, null],
]);

const protoRoot = protobuf.parse(
  `syntax = "proto3";
    message Decimal { bytes value = 1; int32 scale = 3; }
    message Timestamp { int64 seconds = 1; int32 nanos = 2; }
    message Any { string typeUrl = 1; bytes value = 2; }
    message StringValue { string value = 1; }
    ${PROTO_ORDER.replaceAll(/confluent\.type\.|google\.protobuf\./g, '')}`,
).root;

function encoded(type: string, fields: object): Uint8Array {
  const message = protoRoot.lookupType(type);
  return message.encode(message.fromObject(fields)).finish();
}

function randomAny(random: Seeded): object {
  const user = random.pick(['north', 'refund', '']);
  const login = encoded('Login', { user, value: random.below(9), status: random.pick(STATUSES) });
  const [type, value] = random.pick<() => readonly [string, Uint8Array]>([
    () => ['shop.Login', login],
    () => ['shop.Login', login],
    () => ['shop.Login', login.subarray(0, -1)],
    () => ['shop.Logout', login],
    () => ['shop.Order', encoded('Order', { qty: 7, event: randomAny(random) })],
    () => ['google.protobuf.Any', encoded('Any', randomAny(random))],
    () => ['google.protobuf.StringValue', encoded('StringValue', { value: user })],
    () => ['google.protobuf.Timestamp', encoded('Timestamp', { seconds: NEW_YEAR_MS / 1000 })],
  ])();
  return { typeUrl: `type.googleapis.com/${type}`, value };
}

const guidOf = (id: number): string => `00000000-0000-4000-8000-00000000000${id}`;

/** What the topic's registry has under a name. */
export function registered(name: SchemaName): RegistrySchema | null {
  const id = [...SOURCES.keys()].find((one) => one === name || guidOf(one) === name);
  return id === undefined ? null : { id, guid: guidOf(id), source: SOURCES.get(id)!, bytes: 1000 };
}

function randomOrder(random: Seeded) {
  return {
    kind: random.pick(['order', 'order', 'refund', 'offer', null]),
    qty: random.below(12),
    tenths: random.pick([-5, 0, 99, 100, 101, 125]),
    price: random.pick([0, 2.5, 10, 10, 99.5, NaN, Infinity, -Infinity]),
    at: NEW_YEAR_MS + random.pick([-1000, 0, 1, 86_400_000]),
    status: random.pick(STATUSES),
    region: random.pick(['north', 'south', '', null]),
    tags: random.pick([{}, { gift: 'yes' }, { region: 'north' }]),
    paid: random.chance(0.3),
  };
}

type Order = ReturnType<typeof randomOrder>;

/** For codecs without a schema, whose producers also leave out fields and get types wrong. */
function looseOrder(random: Seeded, { tenths, ...order }: Order): object {
  const members = Object.entries({ ...order, amount: tenths / 10 }).filter(() => random.chance(0.9));
  return Object.fromEntries(
    members.map(([name, value]) => [name, random.chance(0.1) ? random.pick(['7', 7, true, null, []]) : value]),
  );
}

/** Writes NaN and the infinities as Python does. */
function jsonOf(random: Seeded, order: Order): Buffer {
  const marked = (_: string, value: unknown) => (typeof value !== 'number' || isFinite(value) ? value : `<${value}>`);
  return Buffer.from(JSON.stringify(looseOrder(random, order), marked).replaceAll(/"<|>"/g, ''));
}

function datumOf(random: Seeded, id: number, order: Order): Uint8Array {
  const { qty, tenths, at, region } = order;
  const amount = Buffer.from(Int8Array.of(tenths).buffer);
  if (id === JSON_SCHEMA) return jsonOf(random, order);
  if (id === KEY) return AVRO_TYPES.get(KEY)!.toBuffer({ id: qty });
  if (id === AVRO_TEXT_QTY) return AVRO_TYPES.get(id)!.toBuffer({ ...order, amount, qty: String(qty) });
  if (id !== PROTOBUF) return AVRO_TYPES.get(AVRO)!.toBuffer({ ...order, amount });
  const typed = {
    amount: { value: amount, scale: 1 },
    at: { seconds: Math.floor(at / 1000), nanos: (at % 1000) * 1e6 },
    region: region === null ? null : { value: region },
    event: random.chance(0.3) ? randomAny(random) : null,
    events: random.chance(0.1) ? [randomAny(random), randomAny(random)] : [],
    body: random.chance(0.1) ? randomlyCompressed(random, Buffer.from(random.pick(['refund', 'A1', 'other']))) : null,
  };
  return encoded('Order', { ...order, ...typed });
}

type Header = readonly [string, Uint8Array | string];

/** Returns an order's bytes in a schema, and the headers that name the schema if no prefix does. */
function framed(random: Seeded, id: number, part: 'key' | 'value'): { bytes: Uint8Array; headers: Header[] } {
  const datum = datumOf(random, id, randomOrder(random));
  const name = random.chance(0.8) ? [0, 0, 0, 0, id] : [1, ...Buffer.from(guidOf(id).replaceAll('-', ''), 'hex')];
  const prefix = Buffer.from(id === PROTOBUF ? [...name, 0] : name);
  if (random.chance(0.7)) return { bytes: Buffer.concat([prefix, datum]), headers: [] };
  if (random.chance(0.8)) return { bytes: datum, headers: [[`__${part}_schema_id`, prefix]] };
  return { bytes: datum, headers: [[`apicurio.${part}.globalId`, Buffer.of(0, 0, 0, 0, 0, 0, 0, id)]] };
}

type Producer = (random: Seeded) => { bytes: Uint8Array | null; headers: Header[] };

const plain =
  (write: (random: Seeded, order: Order) => Uint8Array | null): Producer =>
  (random) => ({ bytes: write(random, randomOrder(random)), headers: [] });
const bySchema =
  (...ids: number[]): Producer =>
  (random) =>
    framed(random, random.pick(ids), 'value');

const PRODUCERS = {
  json: plain(jsonOf),
  avro: bySchema(AVRO, AVRO, AVRO_TEXT_QTY),
  protobuf: bySchema(PROTOBUF),
  auto: bySchema(AVRO, AVRO_TEXT_QTY, PROTOBUF, JSON_SCHEMA),
  msgpack: plain((random, order) => Buffer.from(pack(looseOrder(random, order)))),
  text: plain((random, { kind, qty }) => Buffer.from(`${kind} ${qty}${random.pick(['', 'é'])}`, 'latin1')),
} satisfies Record<string, Producer>;

export type TopicCodec = keyof typeof PRODUCERS;
export const TOPIC_CODECS = Object.keys(PRODUCERS) as TopicCodec[];

const STRAYS: readonly Producer[] = [
  ...Object.values(PRODUCERS),
  bySchema(UNREGISTERED),
  plain(() => null),
  plain((random, order) => datumOf(random, AVRO, order)),
  plain((random, order) => jsonOf(random, order).subarray(0, -1)),
];

/** What Kafka Streams appends to a key. */
const WINDOWS = ['0000019b76daa800', '0000019b76db00000000019b76daa800', '0000019b76daa80000000001'].map((hex) =>
  Buffer.from(hex, 'hex'),
);

/** Returns a record that the producer for `codec` wrote, or with the chance `strayShare` any other. */
export function topicRecord(random: Seeded, codec: TopicCodec, strayShare: number): KafkaRecordInput {
  const value = (random.chance(strayShare) ? random.pick(STRAYS) : PRODUCERS[codec])(random);
  const key = random.chance(0.2)
    ? framed(random, random.chance(0.95) ? KEY : UNREGISTERED, 'key')
    : { bytes: random.pick([null, 'A1', '{"id":7}']), headers: [] };
  const own: Header[] = random.chance(0.5) ? [['unit', random.pick(['a', 'b'])]] : [];
  const hasWindow = key.bytes !== null && random.chance(0.1);
  return {
    key: hasWindow ? Buffer.concat([Buffer.from(key.bytes!), random.pick(WINDOWS)]) : key.bytes,
    value:
      value.bytes !== null && random.chance(strayShare / 2) ? randomlyCompressed(random, value.bytes) : value.bytes,
    headers: [...own, ...key.headers, ...value.headers],
  };
}

const lines = (text: string): string[] => text.split(/ *[;\n] */);

/** Those that the index and the prefilter can use. */
const REQUIRED = lines(`kind == "order"; kind == "refund"; kind in ["refund", "offer"]; kind.startsWith("of")
  status == "PAID"; status == 1; status in ["NEW", "SENT"]; status in [0, 2]; region == "north"; region == null
  amount == 10; amount == 12.5; amount in [0, 10]; price == 10; price == 2.5; qty == 7; qty == "7"; paid
  at == ${NEW_YEAR_MS}; tags.region == "north"; headers.unit == "a"; tags.exists(t, t == "gift")
  search("refund"); search("nor"); search("7"); search("A1"); search("12.5"); search("paid", "i"); search("01T00")`);
const OTHERS = lines(`qty > 5; qty <= 2; amount > 10; amount < 0.5; amount != 10; price > 5; price != 10; price <= 2.5
  at >= ${NEW_YEAR_MS}; at.seconds > 0; timestamp(at) < timestamp("2026-01-01T00:00:00Z")
  status != "NEW"; status > 0; string(status) == "SENT"; status.startsWith("P"); region != "south"; has(region)
  region.value == "north"; region.endsWith("th"); "region" in tags; amount * 2 > 20; size(amount) > 0; qty > price
  payload == null; payload != null; headers.unit > "a"; record.key == "A1"; record.key.id == 7; record.partition == 0
  record.schema == "shop.Order"; record.schema_id > 1; record.schema_id == 3; record.size > 40; record.size % 2 == 0
  string(payload).contains('"qty":7,"amount"'); string(tags) == '{"gift":"yes"}'`);
const ON_ANY = lines(`event.user == "north"; event.status == "PAID"; event.value > 4; event == "north"; event != null
  event.type_url.endsWith("Login"); size(event.value) > 4; has(event.user); has(event); event.event.user == "refund"
  events.exists(e, e.status == "SENT"); events.all(e, !has(e.user)); size(events) == 2; events[1].user != ""
  string(event).contains("PAID"); event == events[0]; event.seconds > 0; "user" in event
  events.exists(e, e.user == null); events.exists(e, e == null || e.type_url.endsWith("Logout")); has(event.value)
  has(event.type_url); "north" in events
  "type_url" in event; "event" in payload; events.exists(e, has(e.value)); size(events.filter(e, e.type_url != "")) > 1`);
/** A codec without schemas refuses these. */
const ON_TIMES = lines(`at > timestamp("2026-01-01T00:00:00Z"); at == timestamp("2026-01-01T00:00:00Z")
  at - timestamp("2026-01-01T00:00:00Z") < duration("1h")`);
const ON_TEXT = lines(`payload.contains("order"); payload == "offer 7"; payload.endsWith("7"); size(payload) > 7
  payload == null; payload > 1; headers.unit == "a"; record.key.id == 7; search("order 7"); search("a", "i")`);

/** Returns a filter entry for a topic that is mostly in `codec`. */
export function topicFilter(random: Seeded, codec: TopicCodec): object {
  const isAuto = codec !== 'text' && codec !== 'msgpack' && random.chance(0.7);
  const any = (): string => {
    if (codec === 'text') return random.pick(ON_TEXT);
    if (isAuto && random.chance(0.05)) return random.pick(ON_TIMES);
    if (codec !== 'msgpack' && random.chance(codec === 'protobuf' ? 0.3 : 0.05)) return random.pick(ON_ANY);
    if (random.chance(0.9)) return random.pick(random.pick([REQUIRED, OTHERS]));
    return `(${randomExpression(random, [random.pick(['amount', 'price', 'at', 'status', 'region'])])})`;
  };
  const required = (): string => (codec === 'text' ? any() : random.pick(REQUIRED));
  const text = random.pick([
    any,
    () => `${required()} && ${any()}`,
    () => `${any()} && ${required()}`,
    () => `${required()} && (${any()} || ${any()})`,
    () => `!(${any()}) && ${any()}`,
  ])();
  return {
    dialect: 'cel',
    filter_text: text,
    codec: isAuto ? 'auto' : codec,
    fault_policy: random.pick(['drop', 'drop', 'pass', 'pass', 'stop']),
    foreign_policy: random.pick(['reject', 'reject', 'pass']),
    mismatch_policy: random.pick(['reject', 'reject', 'reject', 'pass']),
  };
}
