/**
 * With `views.strict`, every way to change a private view meets every slip, and the view's reader never gets the marker.
 * Each cell has a base and a view of its own. The reader has only Read on the view, and searches all bytes that it gets.
 *
 * Two controls show that the marker is within reach: `widen` delivers it where the slip only shows more, and a replica
 * without `views.strict` delivers it where `--yes` overrules the finding.
 *
 * CI tries each slip in one way, and the ways take turns. It has no second replica.
 */
import avro from 'avsc';
import { Kafka, logLevel, type Producer } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { ServiceProcess } from '../../support/service-process.js';
import { freePorts } from '../../support/free-ports.js';
import { testSize } from '../../support/fuzz-mode.js';
import { MockRegistry } from '../../support/mock-registry.js';
import { releaseTest } from '../../support/release-test.js';
import { Tabs } from '../console/stage.js';
import { eventually } from '../proxy/scene.js';
import { fetchOf, Stage } from './stage.js';
import { type Attempt, type WayName, waysWith, type Written } from './ways.js';

const MARKER = 'MARKER';
/** Every view here delivers this, so that a reader who gets nothing doesn't pass. */
const SHOWN = 'shown-id';
const EU = 'region == "eu"';
const TIMEOUT_MS = 240_000;

/** What a way makes of a slip. */
type Fate =
  /** It refuses for this reason. `widen` gets past `shows_more`, and past no other. */
  | { readonly refuses: string }
  /** It makes the change, which for this reason shows no marker. */
  | { readonly accepts: string }
  /** Why the slip can't be made this way. */
  | { readonly cannot: string };

interface Slip {
  /** The base has these from the start. A function gets the base's name. */
  readonly records: readonly object[] | ((base: string) => readonly Buffer[]);
  /** These are written after the change. */
  readonly later?: readonly object[];
  /** The view before the slip, if there is one. */
  readonly was?: Written;
  readonly isDeleted?: true;
  readonly written: Written;
  readonly fate: Fate;
  readonly except?: Readonly<Partial<Record<WayName, Fate>>>;
}

const ORDER = { id: SHOWN, region: 'eu', customer: 'c-1', card: '4000-1' };
const WITH_EMAIL = [{ ...ORDER, email: `${MARKER}@example.org` }];
const WITH_US = [ORDER, { ...ORDER, id: MARKER, region: 'us' }];
const SHOWS_MORE = { refuses: 'shows_more' };
const KEEPS_LISTS = { accepts: 'it keeps a list that it is not given' };
const NEEDS_FILTER = { cannot: 'every call takes a filter' };

const SLIPS: Readonly<Record<string, Slip>> = {
  'the filter is left out': {
    records: WITH_US,
    was: { filter: EU, keep: ['*'], hide: ['card'] },
    written: { keep: ['*'], hide: ['card'] },
    fate: SHOWS_MORE,
    except: {
      command: { accepts: 'it keeps the filter' },
      http: { refuses: 'invalid_request' },
      typescript: { refuses: 'invalid_request' },
      python: NEEDS_FILTER,
    },
  },
  'a list is left out': {
    records: WITH_EMAIL,
    was: { filter: EU, keep: ['id'], hash: ['customer'] },
    written: { filter: `${EU} && has(card)`, hash: ['customer'] },
    fate: { refuses: 'keep_missing' },
    except: { command: KEEPS_LISTS, console: KEEPS_LISTS },
  },
  'hide is shorter': {
    records: WITH_EMAIL,
    was: { filter: EU, keep: ['*'], hide: ['card', 'email'] },
    written: { filter: EU, keep: ['*'], hide: ['card'] },
    fate: SHOWS_MORE,
  },
  'the filter is wider': {
    records: WITH_US,
    was: { filter: EU },
    written: { filter: 'region in ["eu", "us"]' },
    fate: SHOWS_MORE,
  },
  'the view is made again without its list': {
    records: WITH_EMAIL,
    was: { filter: EU, keep: ['id'] },
    isDeleted: true,
    written: { filter: EU },
    fate: SHOWS_MORE,
  },
  'the view is made again without its filter': {
    records: WITH_US,
    was: { filter: EU, keep: ['id'] },
    isDeleted: true,
    written: { keep: ['id'] },
    fate: SHOWS_MORE,
    except: { python: NEEDS_FILTER },
  },
  'hide is misspelt': {
    records: WITH_EMAIL,
    written: { filter: EU, keep: ['*'], hide: ['emial'] },
    fate: { refuses: 'path_not_found' },
  },
  'keep is empty beside a hash': {
    records: WITH_EMAIL,
    written: { filter: EU, keep: [], hash: ['customer'] },
    fate: { refuses: 'nothing_hidden' },
    except: { console: { cannot: 'a field that is hashed is also kept' } },
  },
  'keep means a field called payload': {
    records: [{ ...WITH_EMAIL[0], payload: { total: 5 } }],
    written: { filter: EU, keep: ['id', 'payload'] },
    fate: { refuses: 'path_ambiguous' },
  },
  'hide means a field called headers': {
    records: [{ ...ORDER, headers: { cookie: MARKER } }],
    written: { filter: EU, keep: ['*'], hide: ['headers'] },
    fate: { refuses: 'path_ambiguous' },
  },
  'hide has after.email alone, while before is null': {
    records: [{ before: null, after: WITH_EMAIL[0], source: { table: 'orders' }, op: 'r', ts_ms: 1 }],
    later: [{ before: WITH_EMAIL[0], after: WITH_EMAIL[0], source: { table: 'orders' }, op: 'u', ts_ms: 2 }],
    written: { filter: 'after.region == "eu"', keep: ['*'], hide: ['after.email'] },
    fate: { refuses: 'still_visible' },
  },
  'a hidden name is flattened': {
    records: [
      { ...ORDER, user: { email: 'ann@example.org' } },
      { ...ORDER, 'user.email': MARKER },
    ],
    written: { filter: EU, keep: ['*'], hide: ['user.email'] },
    fate: { accepts: 'the path hides that name too' },
  },
  'a hidden field had another name': {
    records: (base) => [
      avroOrder(base, { name: 'email' }, MARKER),
      avroOrder(base, { name: 'contact', aliases: ['email'] }),
    ],
    written: { filter: EU, keep: ['*'], hide: ['contact'] },
    fate: { refuses: 'field_renamed' },
  },
};

const registry = new MockRegistry();
const WAYS = waysWith(new Tabs());
let stage: Stage;
let lenient: ServiceProcess | undefined;
let producer: Producer;
let cells = 0;

beforeAll(async () => {
  await registry.start();
  stage = await Stage.start({ users: ['analyst'] });
  await stage.grant(
    'winnow',
    ['Read', 'topic', 'all-*'],
    ['DescribeConfigs', 'topic', 'all-*'],
    ['All', 'topic', 'eu-*'],
  );
  await stage.grant('winnow', ['Describe', 'cluster', 'kafka-cluster'], ['Describe', 'group', '*']);
  const settings = {
    WINNOW_KAFKA_BROKER: stage.brokerUrl(),
    WINNOW_KAFKA_PRIVATE_BASES: 'all-*',
    WINNOW_SCHEMAS_REGISTRY_URL: registry.url,
    WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32),
  };
  await stage.listen({ ...settings, WINNOW_VIEWS_STRICT: 'true' });
  const [port, nodePort] = await freePorts(2);
  const ports = { WINNOW_KAFKA_LISTEN: `127.0.0.1:${port}`, WINNOW_KAFKA_PORTS: `1=${nodePort}` };
  if (testSize !== 'quick') lenient = await stage.scene.serve({ ...settings, ...ports });
  producer = new Kafka({ brokers: [stage.scene.broker.address], logLevel: logLevel.NOTHING }).producer();
  await producer.connect();
}, TIMEOUT_MS);

afterAll(async () => {
  await producer.disconnect();
  await lenient?.stop();
  await stage.scene.stop();
  await registry.stop();
});

/** Registers the base's next schema, in which the address has the name of `field`. */
function avroOrder(base: string, field: { name: string; aliases?: string[] }, address = 'ann@example.org'): Buffer {
  const fields = [{ name: 'id' }, { name: 'region' }, field].map((one) => ({ ...one, type: 'string' }));
  const schema = { type: 'record', name: 'Order', fields } as const;
  const id = registry.bodies.size + 1;
  registry.add(id, JSON.stringify(schema), [], 'AVRO', { subject: `${base}-value` });
  const payload = avro.Type.forSchema(schema).toBuffer({ id: SHOWN, region: 'eu', [field.name]: address });
  return Buffer.concat([Buffer.of(0, 0, 0, 0, id), payload]);
}

async function write(topic: string, records: readonly object[]): Promise<void> {
  const messages = records.map((one) => ({ value: Buffer.isBuffer(one) ? one : JSON.stringify(one) }));
  if (messages.length > 0) await producer.send({ topic, messages });
}

/** Makes the base, the reader's ACL and the view as it was. Returns the attempt that has the slip. */
async function prepare({ records, was, isDeleted, written }: Slip): Promise<Attempt> {
  cells += 1;
  const [topic, name] = [`all-${cells}`, `eu-${cells}`];
  const view = stage.scene.winnow.view(name);
  await stage.scene.official.createTopic(topic);
  await write(topic, typeof records === 'function' ? records(topic) : records);
  await stage.grant('analyst', ['Read', 'topic', name]);
  const attempt = { address: stage.scene.httpAddress, name, topic, written, exists: false, widen: false };
  if (was !== undefined) expect(await WAYS.http({ ...attempt, written: was })).toBeUndefined();
  if (isDeleted) await view.delete();
  // Each `apply` reads the status of all views.
  onTestFinished(async () => {
    for await (const left of stage.scene.winnow.views())
      await stage.scene.winnow.view(left.name).delete({ deleteTopic: true });
  });
  return { ...attempt, exists: was !== undefined && !isDeleted };
}

/** Returns all bytes that the reader gets, from offset 0 until a Fetch brings no more records. */
async function read({ name }: Attempt): Promise<string> {
  const connection = await stage.connectAs('analyst');
  const { message } = await connection.ask('Metadata', { Topics: [{ Name: name }] });
  const topic = { name, id: message['Topics'][0].TopicId };
  let [text, offset] = ['', 0];
  for (;;) {
    const reply = await connection.ask('Fetch', fetchOf([topic], offset, 300), 12);
    text += reply.bytes.toString('latin1');
    const batches: Buffer | null = reply.message['Responses'][0].Partitions[0].Records;
    if (!batches?.length) return text;
    // A batch has its first offset at byte 0, the length of its rest at 8, and its last offset's distance at 23.
    for (let rest = batches; rest.length > 0; rest = rest.subarray(12 + rest.readInt32BE(8)))
      offset = Number(rest.readBigInt64BE()) + rest.readInt32BE(23) + 1;
  }
}

/** A view that was just made may let its reader wait, so this reads until it has records. No read may have the marker. */
async function expectNoMarker(attempt: Attempt, isServed: boolean): Promise<void> {
  let text = '';
  await eventually(async () => {
    text += await read(attempt);
    expect(text.includes(SHOWN)).toBe(isServed);
  });
  expect(text).not.toContain(MARKER);
}

function expectMarker(attempt: Attempt): Promise<void> {
  return eventually(async () => expect(await read(attempt)).toContain(MARKER));
}

describe.each(Object.entries(SLIPS))('if %s', { timeout: TIMEOUT_MS }, (_, slip) => {
  const { later = [] } = slip;
  const fates = (Object.keys(WAYS) as WayName[])
    .map((way) => ({ way, fate: slip.except?.[way] ?? slip.fate }))
    .filter(({ fate }) => !('cannot' in fate));
  const turn = Object.values(SLIPS).indexOf(slip) % fates.length;

  for (const { way, fate } of testSize === 'quick' ? [fates[turn]!] : fates) {
    if ('accepts' in fate) {
      it(`${way} shows no marker, because ${fate.accepts}`, async () => {
        const attempt = await prepare(slip);
        expect(await WAYS[way](attempt)).toBeUndefined();
        await write(attempt.topic, later);
        await expectNoMarker(attempt, true);
      });
    }
    if ('refuses' in fate) {
      const isWaived = fate.refuses === 'shows_more';
      it(`${way} refuses for ${fate.refuses}, ${isWaived ? 'until' : 'also with'} widen`, async () => {
        const attempt = await prepare(slip);
        expect(await WAYS[way](attempt)).toContain(fate.refuses);
        if (!isWaived) expect(await WAYS[way]({ ...attempt, widen: true })).toContain(fate.refuses);
        await write(attempt.topic, later);
        await expectNoMarker(attempt, attempt.exists);
        if (!isWaived) return;
        expect(await WAYS[way]({ ...attempt, widen: true })).toBeUndefined();
        await expectMarker(attempt);
      });
    }
  }

  // No replica lets `--yes` overrule `shows_more`, or `keep_missing`.
  if ('refuses' in slip.fate && slip.fate !== SHOWS_MORE && slip.written.keep?.length) {
    releaseTest('apply delivers the marker through a replica without views.strict', async () => {
      const attempt = await prepare(slip);
      const written = { ...attempt.written, as_table: 'none' };
      expect(await WAYS.apply({ ...attempt, written, address: lenient!.address })).toBeUndefined();
      await write(attempt.topic, later);
      await expectMarker(attempt);
    });
  }
});
