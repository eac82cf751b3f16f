/**
 * Random logs for the prefilter's trials. A few producers write mostly dull records, so that the prefilter turns on. Between
 * them stand hostile ones, some of which are broken or come from strangers.
 */
import { brotliCompressSync } from 'node:zlib';
import { compileAvro } from '../../../src/engine/codec/avro/schema.js';
import { fingerprintOf } from '../../../src/engine/codec/avro/fingerprint.js';
import type { SchemaSource } from '../../../src/engine/codec/schema-source.js';
import { PAYLOAD_CODECS, type PayloadCodec } from '../../../src/core/codecs.js';
import { randomlyCompressed } from '../compressors.js';
import { glueFrame } from '../glue-frames.js';
import { breakJson } from '../random/random-json.js';
import type { Seeded } from '../random/seeded.js';
import { dullDocument, dullText, hostileDocument, Members, nearText, some, type Theme } from './documents.js';
import { AVRO_CODED_ORDER, AVRO_ORDER, AVRO_READER, PayloadWriter, PROTO_ORDERS } from './payloads.js';
import { guidOf, type LogRecord, PAYLOAD_BYTES_MAX, type SegmentFormat, type World } from './passes.js';

export const SCHEMA_IDS = { avro: 1, codedAvro: 2, protobuf: 3, json: 4, reader: 5, unknown: 6 } as const;
const FOLDER = new Map<number, SchemaSource>([
  [SCHEMA_IDS.avro, AVRO_ORDER],
  [SCHEMA_IDS.codedAvro, AVRO_CODED_ORDER],
  [SCHEMA_IDS.protobuf, PROTO_ORDERS],
  [SCHEMA_IDS.reader, AVRO_READER],
]);
/** The registry has the same schemas under ids that are so much higher, and a JSON Schema. */
const REGISTERED = 256;
const REGISTRY = new Map(
  [...FOLDER, [SCHEMA_IDS.json, null] as const].map(([id, source]) => [REGISTERED + id, source]),
);
const FINGERPRINTS = new Map(
  [...FOLDER].flatMap(([id, source]) =>
    source.kind === 'avro' ? [[id, fingerprintOf(compileAvro(source.schema))]] : [],
  ),
);

const CONTENT_TYPES = { text: 0, json: 1, msgpack: 2, cbor: 3, avro: 5, protobuf: 6 };

/** `sid` is the header `agdx.sid`. With `misled`, that names one schema, and the prefix the true one. */
const NAMINGS = ['sid', 'prefix', 'fingerprint', 'guid', 'header', 'apicurio', 'bare', 'misled', 'glue'] as const;

export interface Producer {
  readonly codec: Exclude<PayloadCodec, 'auto'>;
  readonly naming: (typeof NAMINGS)[number];
  /** True for the schema in which `a` is an enum. */
  readonly isCoded: boolean;
  readonly id: number;
  readonly contentType: number | undefined;
}

export interface RandomLog {
  readonly world: World;
  readonly format: SegmentFormat;
  readonly producers: readonly Producer[];
  readonly records: readonly LogRecord[];
}

const RECORDS = 900;
const DULL_RECORDS = 24;
/** The prefilter has learned enough by then. The very first record is hostile too, since it meets what the last scan left. */
const FIRST_HOSTILE = 280;
const HOSTILE_SHARE = 0.2;

export function randomLog(random: Seeded, theme: Theme, codec: PayloadCodec): RandomLog {
  const hasRegistry = ['json', 'auto', 'avro', 'protobuf'].includes(codec) && random.chance(0.3);
  const hasFolder = codec !== 'json' && (codec !== 'auto' || random.chance(0.8));
  const isGlue = hasRegistry && random.chance(0.4);
  const world = { ...(hasFolder && { folder: FOLDER }), ...(hasRegistry && { registry: REGISTRY, isGlue }) };
  const mayBeLines = codec === 'json' || codec === 'text' || (codec === 'auto' && !hasFolder);
  const format = random.pick<SegmentFormat>(['kafka', 'kafka', 'iggy', 'iggy_batch', mayBeLines ? 'ndjson' : 'iggy']);
  const ownCodec = (): Producer['codec'] =>
    codec !== 'auto' ? codec : hasFolder || hasRegistry ? random.pick(['json', 'avro', 'protobuf'] as const) : 'json';
  const producers = some(random, random.pick([1, 3]), () =>
    isGlue && random.chance(0.8)
      ? glueProducer(random, ownCodec())
      : randomProducer(random, ownCodec(), hasRegistry && !isGlue),
  );
  const writer = new RecordWriter(
    random,
    theme,
    format,
    hasFolder && random.chance(0.4) ? random.pick(KEY_WRITERS) : undefined,
  );
  const dull = Array.from({ length: DULL_RECORDS }, () => writer.record(random.pick(producers), false));
  // Few faults let a filter that stops at one get far.
  const faultShare = random.pick([0, 0.02, 0.3]);
  const hostile = (): LogRecord => {
    const record = writer.record(random.pick(producers), true);
    return random.chance(faultShare) ? writer.spoiled(random.chance(0.5) ? record : random.pick(dull)) : record;
  };
  const records = Array.from({ length: RECORDS }, (_, index) =>
    index === 0 || (index >= FIRST_HOSTILE && random.chance(HOSTILE_SHARE)) ? hostile() : random.pick(dull),
  );
  return { world, format, producers, records: format === 'ndjson' ? records.flatMap(asLine) : records };
}

function asLine({ payload }: LogRecord): LogRecord[] {
  const text = Buffer.from(payload ?? []).toString('latin1');
  return /\n|\r$|^\s*$/.test(text) ? [] : [{ payload }];
}

function randomProducer(random: Seeded, codec: Producer['codec'], hasRegistry: boolean): Producer {
  const takesSchema = codec === 'avro' || codec === 'protobuf';
  const namings = NAMINGS.filter(
    (one) => (one !== 'guid' || hasRegistry) && (one !== 'fingerprint' || codec === 'avro'),
  );
  const isNamed = takesSchema || (codec === 'json' && random.chance(0.2));
  const naming = isNamed ? random.pick(random.chance(0.5) ? (['sid', 'prefix'] as const) : namings) : 'bare';
  const isCoded = random.chance(0.25) && (codec === 'avro' || ['prefix', 'guid', 'header', 'glue'].includes(naming));
  const own =
    codec === 'avro' ? SCHEMA_IDS[isCoded ? 'codedAvro' : 'avro'] : SCHEMA_IDS[takesSchema ? 'protobuf' : 'json'];
  const isRegistered = naming === 'guid' || (hasRegistry && naming !== 'fingerprint' && random.chance(0.6));
  const contentType = random.pick([undefined, undefined, undefined, 255, CONTENT_TYPES[codec]]);
  return { codec, naming, isCoded, id: own + (isRegistered ? REGISTERED : 0), contentType };
}

function glueProducer(random: Seeded, codec: Producer['codec']): Producer {
  const producer = randomProducer(random, codec, false);
  return { ...producer, naming: 'glue', id: producer.id + REGISTERED };
}

/** One names an unknown schema, and one is too deep. */
const BAD_KEYS = [Buffer.of(0, 0, 0, 0, SCHEMA_IDS.unknown, 0), Buffer.from('{"a":'.repeat(130))];

/** The producers of keys that name a schema. In the coded ones, the text is an enum. */
const KEY_WRITERS = (['avro', 'protobuf'] as const).flatMap((codec) =>
  [false, false, true].map((isCoded): Producer => {
    const id = SCHEMA_IDS[codec === 'avro' && isCoded ? 'codedAvro' : codec];
    return { codec, naming: 'prefix', isCoded, id, contentType: undefined };
  }),
);

type Header = NonNullable<LogRecord['headers']>[number];

class RecordWriter {
  private readonly random: Seeded;
  private readonly theme: Theme;
  private readonly format: SegmentFormat;
  private readonly keyWriter: Producer | undefined;

  constructor(random: Seeded, theme: Theme, format: SegmentFormat, keyWriter: Producer | undefined) {
    this.keyWriter = keyWriter;
    this.random = random;
    this.theme = theme;
    this.format = format;
  }

  record(producer: Producer, isHostile: boolean): LogRecord {
    const { random, theme } = this;
    // A text beside the payload only shows what it should if the payload lacks it.
    const isBeside = isHostile && random.chance(0.15);
    const [prefix, named] = nameOf(producer);
    const body = Buffer.concat([prefix, this.datum(producer, isHostile && !isBeside)]);
    const isFramed = producer.naming === 'glue';
    const payload = isFramed ? glueFrame(guidOf(producer.id), body, isHostile && random.chance(0.3)) : body;
    const headers: Header[] = [...named];
    if (producer.contentType !== undefined) headers.push(['agdx.ct', producer.contentType]);
    const text = (): string => (isBeside && random.chance(0.4) ? nearText(random, theme) : dullText(random));
    if (isBeside || random.chance(0.3)) headers.unshift(['unit', Buffer.from(text() || 'z').subarray(0, 255)]);
    if (isBeside && random.chance(0.3)) headers.push(['count', random.pick([17, 117])]);
    if (this.format !== 'kafka' || (!isBeside && random.chance(0.5))) return { payload, headers };
    if (this.keyWriter !== undefined && random.chance(0.8)) {
      const { codec, isCoded } = this.keyWriter;
      const members = new Members({ a: isBeside ? nearText(random, theme) : dullText(random) });
      const datum = new PayloadWriter(random, isBeside)[codec as 'avro' | 'protobuf'](members, isCoded);
      return { payload, headers, key: Buffer.concat([nameOf(this.keyWriter)[0], datum]) };
    }
    if (!isBeside || random.chance(0.4)) return { payload, headers, key: Buffer.from(text()) };
    const writer = new PayloadWriter(random, true);
    const key = new Members({ a: nearText(random, theme) });
    const inAvro = Buffer.concat([Buffer.of(0, 0, 0, 0, SCHEMA_IDS.codedAvro), writer.avro(key, true)]);
    if (random.chance(0.2)) {
      const uuid = guidOf(REGISTERED + SCHEMA_IDS.codedAvro);
      return { payload, headers, key: glueFrame(uuid, writer.avro(key, true), random.chance(0.5)) };
    }
    return { payload, headers, key: random.chance(0.7) ? Buffer.from(writer.json(key)) : inAvro };
  }

  /** Returns a record that is likely to be a fault or foreign. */
  spoiled(record: LogRecord): LogRecord {
    const { random } = this;
    const payload = record.payload!;
    const headers = record.headers ?? [];
    const stranger = (): Producer =>
      randomProducer(random, random.pick(PAYLOAD_CODECS.filter((codec) => codec !== 'auto')), false);
    const broken = (): LogRecord => ({ ...record, payload: breakJson(random, Uint8Array.from(payload)) });
    const compressed = (): LogRecord => ({ ...record, payload: randomlyCompressed(random, payload) });
    return random.pick<() => LogRecord>([
      broken,
      broken,
      broken,
      compressed,
      compressed,
      () => ({ ...record, payload: Buffer.from(Buffer.from(payload).toString('base64')), isDisguised: true }),
      () => ({ ...record, payload: brotliCompressSync(payload), isDisguised: true }),
      () => ({ ...record, payload: payload.subarray(0, random.below(8)) }),
      () => ({ ...record, payload: this.format === 'kafka' ? null : new Uint8Array(0) }),
      () => ({ ...record, payload: Buffer.concat([payload, Buffer.alloc(PAYLOAD_BYTES_MAX, ' ')]) }),
      () => ({ ...record, payload: Buffer.from(`{"z":${'['.repeat(130)}${']'.repeat(130)}}`) }),
      () => ({ ...record, headers: [...headers, ['agdx.ct', random.below(8)]] }),
      () => ({ ...record, headers: [...headers, ['agdx.sid', 1 + random.below(6)]] }),
      () => ({ ...record, headers: [...headers, ['__value_schema_id', Buffer.of(0, 0)]] }),
      () => ({ ...record, headers: [] }),
      () => ({ ...record, payload: Buffer.from(`{"z":${random.pick(['1e999', '"\\ud800"', 'NaN', '01'])}}`) }),
      () => (this.format === 'kafka' ? { ...record, key: random.pick(BAD_KEYS) } : broken()),
      () => ({ ...record, headers: [...headers, ['__key_schema_id', BAD_KEYS[0]!.subarray(0, 5)]] }),
      () => ({ ...record, hasBrokenHeaders: this.format !== 'kafka' }),
      () => this.record(stranger(), random.chance(0.5)),
      () => this.record({ ...stranger(), id: SCHEMA_IDS.unknown }, false),
    ])();
  }

  private datum({ codec, isCoded }: Producer, isHostile: boolean): Uint8Array {
    const { random, theme } = this;
    const writer = new PayloadWriter(random, isHostile && random.chance(0.7));
    if (codec === 'text') return writer.text(isHostile ? nearText(random, theme) : dullText(random, 150));
    const document = (isHostile ? hostileDocument : dullDocument)(random, theme);
    if (codec === 'json') return writer.jsonPayload(document);
    return codec === 'cbor' ? writer.cbor(document, random.chance(0.6)) : writer[codec](document, isCoded);
  }
}

/** Returns the prefix and the headers by which a producer names its schema. */
function nameOf({ codec, naming, isCoded, id }: Producer): [Uint8Array, Header[]] {
  const indexes = codec !== 'protobuf' ? [] : isCoded ? [2, 2] : [0];
  const prefix = Buffer.of(0, 0, 0, id >> 8, id & 255, ...indexes);
  const none = Buffer.of();
  switch (naming) {
    case 'sid':
      return [none, [['agdx.sid', id]]];
    case 'prefix':
      return [prefix, []];
    case 'fingerprint':
      return [Buffer.of(0xc3, 1, ...(FINGERPRINTS.get(id) ?? Buffer.alloc(8))), []];
    case 'guid':
      return [Buffer.of(1, ...Buffer.from(guidOf(id).replaceAll('-', ''), 'hex'), ...indexes), []];
    case 'header':
      return [none, [['__value_schema_id', prefix]]];
    case 'apicurio':
      return [none, [['apicurio.value.globalId', Buffer.of(0, 0, 0, 0, 0, 0, id >> 8, id & 255)]]];
    case 'glue':
      // What follows the frame's head. By name, `CodedOrder` is the first message and `Order` the fourth.
      return [codec === 'protobuf' ? Buffer.of(isCoded ? 0 : 3) : none, []];
    case 'bare':
      return [none, []];
    case 'misled':
      return [prefix, [['agdx.sid', SCHEMA_IDS[codec === 'protobuf' ? 'protobuf' : 'avro']]]];
  }
}
