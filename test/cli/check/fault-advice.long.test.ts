/** Advice never loses good records: what a group says when it is stuck at each kind of record. */
import { pack } from 'msgpackr';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type FilterDefinition, FilterFaultError, Winnow } from '../../../src/client/client.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { runHere } from '../run-here.js';
import { ANY_MISTAKE } from '../../support/overrule.js';

const LOSES_RECORDS = /skip|drop/i;

const CEL = { dialect: 'cel', filter: 'region == "EU"' };
const LASER = { filter: { v: 1, evaluator_version: 1, codec: 'json', expr: { present: 'region' } } };

const bytes = (text: string, padding = 0): Buffer => Buffer.concat([Buffer.from(text), Buffer.alloc(padding, 2)]);
const AVRO = '\0\0\0\0\x01\x04EU';
const LARGE = 200_000;
const LARGE_VALUE = { region: 'x'.repeat(LARGE) };
const LARGE_JSON = JSON.stringify(LARGE_VALUE);

const store = newFolder();
let service: TestService;
let removeCatalog: () => Promise<void>;
let topics = 0;

beforeAll(async () => {
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  service = await serviceWith({ WINNOW_STORES_DATA: store, WINNOW_LIMITS_MAX_PAYLOAD_BYTES: '300000' }, { catalog });
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  removeFolders();
});

/** Returns what the client, `group show` and the log say. */
async function adviceOn(payload: Buffer, filter: FilterDefinition): Promise<string[]> {
  const topic = `t${(topics += 1)}`;
  writeUnder(store, `s/${topic}/0/${'0'.repeat(20)}.log`, encodeIggySegment([{ offset: 0, timestamp: 1n, payload }]));
  const group = new Winnow({ address: service.address }).stream('s').topic(topic, { store: 'data' }).consumerGroup('g');
  await group.create({ filter, ...ANY_MISTAKE });
  const reading = group.consumer({ partitions: [0] }).run(() => undefined);
  const thrown = await reading.catch((fault: unknown) => fault);
  expect(thrown).toBeInstanceOf(FilterFaultError);
  const { out } = await runHere(['group', 'show', 's', topic, 'g', '--address', service.address]);
  const logged = service.lines.filter((line) => line['message'] === 'group is stuck').at(-1);
  expect(logged).toMatchObject({ topic });
  return [(thrown as Error).message, out.slice(out.indexOf('\nstuck')), String(logged!['advice'])];
}

it.each<[string, Buffer, FilterDefinition, string]>([
  ['Avro without a registry', bytes(AVRO), CEL, 'Set schemas.registry_url'],
  ['large Avro without a registry', bytes(AVRO, LARGE), CEL, 'Set schemas.registry_url'],
  ['Avro under the codec json', bytes(AVRO), { ...CEL, codec: 'json' }, 'schemas.registry_url'],
  ['Avro under laser', bytes(AVRO), LASER, 'schemas.registry_url'],
  ['Protobuf that names no schema', bytes('\x0a\x02EU'), CEL, 'schemas.registry_url'],
  ['large Protobuf that names no schema', bytes('\x0a\x02EU', LARGE), CEL, 'schemas.registry_url'],
  ['MessagePack', pack({ region: 'EU' }), CEL, 'that codec'],
  ['JSON under the codec cbor', bytes('{"region":"EU"}'), { ...CEL, codec: 'cbor' }, 'that codec'],
  ['Avro under the codec msgpack', bytes(AVRO), { ...CEL, codec: 'msgpack' }, 'codec that the producer'],
  ['large JSON under the codec cbor', bytes(LARGE_JSON), { ...CEL, codec: 'cbor' }, 'codec that the producer'],
  ['large JSON under the codec msgpack', bytes(LARGE_JSON), { ...CEL, codec: 'msgpack' }, 'codec that the producer'],
  ['large MessagePack under the codec cbor', pack(LARGE_VALUE), { ...CEL, codec: 'cbor' }, 'codec that the producer'],
  ['large JSON lines', bytes(`${LARGE_JSON}\n{}`), CEL, 'codec that the producer'],
  ['large JSON lines from Windows', bytes(`${LARGE_JSON}\r\n{}`), CEL, 'codec that the producer'],
  [
    "Jackson's CBOR under laser",
    Buffer.from('bf616101ff', 'hex'),
    { filter: { ...LASER.filter, codec: 'cbor' } },
    'in cel or iii',
  ],
  ['a payload above the limit', bytes(`{"region":"${'x'.repeat(400_000)}"}`), CEL, 'max_payload_bytes'],
  ['a deep payload', bytes(`{"region":${'['.repeat(200)}${']'.repeat(200)}}`), CEL, 'less deeply'],
])('nobody is told to skip or drop %s', async (_, payload, filter, remedy) => {
  for (const advice of await adviceOn(payload, filter)) {
    expect(advice).toContain(remedy);
    expect(advice).not.toMatch(LOSES_RECORDS);
  }
});

it.each<[string, Buffer, FilterDefinition]>([
  ['JSON', bytes('{"region":"EU'), CEL],
  ['large JSON', bytes(LARGE_JSON.slice(0, -1)), CEL],
  ['MessagePack', pack({ region: 'EU' }).subarray(0, -1), { ...CEL, codec: 'msgpack' }],
  ['CBOR', Buffer.from('a16161', 'hex'), { ...CEL, codec: 'cbor' }],
])('broken %s may be skipped, if the other records are sound', async (_, payload, filter) => {
  for (const advice of await adviceOn(payload, filter))
    expect(advice).toMatch(/only if it is broken, and most other records are not[^]*skip/);
});
