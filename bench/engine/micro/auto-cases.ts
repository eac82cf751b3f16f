/**
 * What the codec `auto` costs, against the codec that a user would otherwise name. Both sides scan the same Kafka log
 * with the same expression, through the worker's own scan loop on one thread. What Glue's frame costs against
 * Confluent's prefix is measured in the same way.
 */
import type { SchemaAnswers, SchemaName, SchemaSource } from '../../../src/engine/codec/schema-source.js';
import { glueFrame } from '../../../test/support/glue-frames.js';
import { kafkaBatch } from '../../../test/support/kafka/kafka-writer.js';
import type { Dataset } from '../../../test/support/datasets/dataset.js';
import { orbitInCodec } from '../../../test/support/datasets/orbit-codecs.js';
import { ORBIT_AVRO, ORBIT_PROTO, ORBIT_SCHEMA_IDS } from '../../../test/support/datasets/orbit-schemas.js';
import { ORBIT_SLOTS } from '../../../test/support/datasets/orbit.js';
import { celEntry, type FilterEntry } from '../../../test/support/datasets/other-languages.js';
import { webhooksDataset } from '../../../test/support/datasets/webhooks.js';
import { type Case } from '../../support/harness.js';
import { once } from '../../../test/support/once.js';
import { sliceSide } from '../slices.js';

const PERCENTS = [0.1, 5];
const BATCH_RECORDS = 100;

const REGISTRY: SchemaAnswers = {
  answers: [
    {
      name: ORBIT_SCHEMA_IDS.avro,
      schema: { id: ORBIT_SCHEMA_IDS.avro, source: { kind: 'avro', schema: ORBIT_AVRO }, bytes: ORBIT_AVRO.length },
    },
  ],
  isFlooded: false,
};

/** What `auto` is compared with: the options of the other side, how much more it may cost, and the payloads' prefix. */
interface Rival {
  readonly name: string;
  readonly options: Partial<FilterEntry>;
  readonly prefix: Uint8Array;
}

const JSON_RIVAL: Rival = { name: 'json', options: { codec: 'json' }, prefix: Uint8Array.of() };
const AVRO_RIVAL: Rival = {
  name: 'avro with a listed id',
  options: { codec: 'avro', schema_refs: [ORBIT_SCHEMA_IDS.avro] },
  prefix: Uint8Array.of(0, 0, 0, 0, ORBIT_SCHEMA_IDS.avro),
};

/** A format, with its schema and the message indexes of Confluent and of Glue. */
interface Framed {
  readonly codec: 'json' | 'avro' | 'protobuf';
  readonly source: SchemaSource | null;
  readonly indexes: readonly [confluent: number[], glue: number[]];
}

const FRAMED: readonly Framed[] = [
  { codec: 'json', source: null, indexes: [[], []] },
  { codec: 'avro', source: { kind: 'avro', schema: ORBIT_AVRO }, indexes: [[], []] },
  // By name, `Battery` and `Cargo` come before `Change`.
  { codec: 'protobuf', source: { kind: 'proto_text', text: ORBIT_PROTO, messageType: '' }, indexes: [[0], [2]] },
];

/** The first has every record parsed. The prefilter rules out most records for the second. */
const FRAMED_FILTERS = [
  ['a range', `source.slot < ${ORBIT_SLOTS / 100}`],
  ['a text', 'after.mode == "safe"'],
] as const;

const GLUE_UUID = '5b0f6c1e-8a52-4d17-9c3b-2e7f41a6d908';

/** `scale` 1 is the real size; the smoke run passes a small fraction. */
export function autoCases(scale: number): Case[] {
  const scaled = (records: number): number => Math.max(BATCH_RECORDS, Math.round(records * scale));
  const orbit = (rival: Rival, codec: 'json' | 'avro'): Case[] =>
    PERCENTS.map((percent) => {
      const expression = `source.slot < ${(percent * ORBIT_SLOTS) / 100}`;
      return autoCase(`orbit, ${percent} %`, rival, () => orbitInCodec(codec), scaled(40_000), expression);
    });
  return [
    ...orbit(JSON_RIVAL, 'json'),
    autoCase('webhooks', JSON_RIVAL, webhooksDataset, scaled(4000), 'action == "opened" && sender.id > 0'),
    ...orbit(AVRO_RIVAL, 'avro'),
    ...FRAMED.flatMap((framed) => FRAMED_FILTERS.map(([what, text]) => glueCase(framed, what, text, scaled(40_000)))),
  ];
}

function autoCase(what: string, rival: Rival, dataset: () => Dataset, records: number, expression: string): Case {
  const log = once(() => kafkaLog(dataset(), records, rival.prefix));
  const side = (name: string, options: Partial<FilterEntry>) =>
    sliceSide('kernel', name, log(), [{ ...celEntry(expression), ...options }], { format: 'kafka' }, REGISTRY);
  return {
    name: `auto against ${rival.name}, ${what}`,
    engine: 'kernel',
    size: () => ({ records, bytes: log().byteLength }),
    ratio: 'cost',
    sides: () => [side('auto', { codec: 'auto' }), side(rival.name, rival.options)],
  };
}

function glueCase({ codec, source, indexes }: Framed, what: string, expression: string, records: number): Case {
  const logOf = (prefix: Uint8Array) => once(() => kafkaLog(orbitInCodec(codec), records, prefix));
  const confluent = logOf(Uint8Array.of(0, 0, 0, 0, 1, ...indexes[0]));
  const glue = logOf(glueFrame(GLUE_UUID, Uint8Array.from(indexes[1])));
  const side = (title: string, log: SharedArrayBuffer, name: SchemaName) => {
    const schema = { ...(typeof name === 'number' && { id: name }), source, bytes: 1000 };
    // As in a worker, the answer's name is a copy from another thread.
    const registry = structuredClone({ answers: [{ name, schema }], isFlooded: false });
    return sliceSide('kernel', title, log, [{ ...celEntry(expression), codec: 'auto' }], { format: 'kafka' }, registry);
  };
  return {
    name: `Glue against Confluent, ${codec}, ${what}`,
    engine: 'kernel',
    size: () => ({ records, bytes: glue().byteLength }),
    ratio: 'cost',
    sides: () => [side('Glue', glue(), `glue:${GLUE_UUID}`), side('Confluent', confluent(), 1)],
  };
}

/** The dataset's payloads behind `prefix`, without headers, as most Kafka producers write them. */
function kafkaLog(dataset: Dataset, count: number, prefix: Uint8Array): SharedArrayBuffer {
  const batches: Uint8Array[] = [];
  for (let baseOffset = 0; baseOffset < count; baseOffset += BATCH_RECORDS) {
    const records = Array.from({ length: Math.min(BATCH_RECORDS, count - baseOffset) }, (_, at) => ({
      value: Buffer.concat([prefix, dataset.record(baseOffset + at).payload]),
    }));
    batches.push(kafkaBatch({ baseOffset, records }));
  }
  const bytes = Buffer.concat(batches);
  const shared = new SharedArrayBuffer(bytes.length);
  new Uint8Array(shared).set(bytes);
  return shared;
}
