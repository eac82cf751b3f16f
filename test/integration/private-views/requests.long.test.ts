/**
 * Users with different rights send every request that the proxy knows, about a private view. The long suite sends the
 * oldest and newest version of each, and the release suite all of them.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Api, APIS } from '../../../src/connectors/kafka/protocol/apis.js';
import { testSize } from '../../support/fuzz-mode.js';
import { covers } from '../../support/kafka/kafka-definitions.js';
import { DEFINITIONS, type Message } from '../proxy/definitions.js';
import { CLOSED, type Reply, valuesIn } from './connection.js';
import { requestsFor, type Row } from './requests.js';
import { BASE, fetchOf, type NamedTopic, ordersIn, type Right, Stage, TOPIC_AUTHORIZATION_FAILED } from './stage.js';

interface User {
  readonly user: string;
  readonly rights: readonly Right[];
  /** What those rights come to on the view. */
  readonly has: readonly Row['needs'][];
}

const VIEW = 'team-eu';
const READ: Right = ['Read', 'topic', VIEW];
const READ_PREFIX: Right = ['Read', 'topic', 'team-*'];

const USERS: readonly User[] = [
  // The reader goes first, so that the others meet a full cache.
  { user: 'reader', rights: [READ], has: ['Describe', 'Read'] },
  { user: 'stranger', rights: [], has: [] },
  { user: 'describer', rights: [['Describe', 'topic', VIEW]], has: ['Describe'] },
  { user: 'base-reader', rights: [['Read', 'topic', BASE]], has: [] },
  // A grant of Read includes Describe, but a denial of Read doesn't.
  { user: 'denied-read', rights: [READ_PREFIX, ['Read', 'topic', VIEW, 'denied']], has: ['Describe'] },
  { user: 'denied-all', rights: [READ_PREFIX, ['All', 'topic', VIEW, 'denied']], has: [] },
  {
    user: 'writer',
    rights: [
      ['Write', 'topic', VIEW],
      ['DescribeConfigs', 'topic', VIEW],
    ],
    has: ['Describe'],
  },
];

let stage: Stage;
let base: NamedTopic;
let view: NamedTopic;

beforeAll(async () => {
  stage = await Stage.start({ users: USERS.map(({ user }) => user) });
  await stage.listen();
  await stage.write('us', 'eu', 'us', 'us', 'eu', 'us');
  [base, view] = [await stage.topic(BASE), await stage.view(VIEW, 'eu')];
  // With these, a request gets as far as its topics.
  await stage.grant('*', ['All', 'group', '*'], ['All', 'transaction', '*']);
  for (const { user, rights } of USERS) await stage.grant(user, ...rights);
  // The first transaction starts the coordinator, whose errors would otherwise change between two requests.
  await stage.scene.write(await stage.scene.topic(), '.', { transaction: 'first' });
  await stage.scene.official.endTransaction('first', 'commit');
}, 240_000);

afterAll(() => stage.scene.stop());

function versionsOf({ name, oldest, newest }: Api): number[] {
  // The proxy hangs up on version 0, which has a test of its own below.
  if (name === 'SaslHandshake') return [newest];
  const { validVersions } = DEFINITIONS.get(`${name}Request`)!;
  const known = Array.from({ length: newest - oldest + 1 }, (_, at) => oldest + at);
  const all = known.filter((version) => covers(validVersions, version));
  return all.filter((_, at) => testSize !== 'quick' || at === 0 || at === all.length - 1);
}

async function ask(user: string, api: Api, message: Message, version = api.newest, address?: string): Promise<Reply> {
  const connection = await stage.connectAs(user, address);
  return connection.ask(api.name, message, version).finally(() => connection.close());
}

/** Returns what a reply gives away. Kafka's error messages write an id in base64, and ours in hex. */
function secretsIn({ bytes }: Reply): string[] {
  const id = Buffer.from(base.id, 'hex');
  const secrets = {
    'a match': ['order-eu'],
    'a rejected record': ['order-us'],
    "the base's name": [BASE],
    "the base's id": [id, base.id, id.toString('base64url')],
  };
  return Object.entries(secrets).flatMap(([what, forms]) => (forms.some((form) => bytes.includes(form)) ? [what] : []));
}

function offsetsIn({ message }: Reply): number[] {
  return valuesIn<number>(message, /Offset$|Watermark$|^Timestamp$/).filter((offset) => offset !== -1);
}

it('the table has a row for each request that the proxy knows', () => {
  expect(Object.keys(requestsFor(view, 0)).sort()).toEqual(Object.keys(APIS).sort());
});

it('the search finds each secret in the replies about the base', async () => {
  const metadata = await ask('base-reader', APIS.Metadata, { Topics: null });
  expect(secretsIn(metadata)).toEqual(["the base's name", "the base's id"]);
  const fetched = await ask('base-reader', APIS.Fetch, fetchOf([base]));
  expect(secretsIn(fetched)).toEqual(['a match', 'a rejected record', "the base's id"]);
});

describe.each(Object.values(APIS))('$name', (api) => {
  const rowFor = (topic: NamedTopic, version: number): Row => requestsFor(topic, version)[api.name];
  const askBroker = (user: string, topic: NamedTopic, version: number, at: number): Promise<Reply> =>
    ask(user, api, rowFor(topic, version).messages[at]!, version, stage.brokerAddress);

  it.each(USERS)('about the view gives $user what its rights allow, and no secret', async ({ user, has }) => {
    for (const version of versionsOf(api)) {
      const { needs, refusal, messages, listing } = rowFor(view, version);
      for (const [at, message] of messages.entries()) {
        const story = `version ${version} of ${JSON.stringify(message)}`;
        const getsMatches = needs === 'Read' && has.includes(needs);
        const reply = await ask(user, api, getsMatches ? { ...message, MaxWaitMs: 30_000 } : message, version);
        expect(secretsIn(reply), story).toEqual(getsMatches ? ['a match'] : []);
        if (refusal !== undefined) {
          expect(reply.errors, story).toEqual([refusal]);
        } else if (needs === undefined) {
          expect(reply.errors, story).not.toContain('closed');
          expect(reply.errors, story).toEqual((await askBroker(user, view, version, at)).errors);
        } else if (has.includes(needs)) {
          expect([reply.errors, ordersIn(reply)], story).toEqual([[], getsMatches ? stage.values('eu') : []]);
        } else {
          expect([reply.errors, offsetsIn(reply)], story).toEqual([[TOPIC_AUTHORIZATION_FAILED], []]);
        }
      }
      if (listing === undefined) continue;
      const listed = await ask(user, api, listing, version);
      expect(listed.errors).toEqual([]);
      if (user !== 'base-reader') expect(secretsIn(listed)).toEqual([]);
      if (!has.includes('Describe')) expect(listed.bytes.includes(VIEW)).toBe(false);
    }
  });

  it("about the base gives the view's reader no more than the broker does", async () => {
    for (const version of versionsOf(api)) {
      for (const [at, message] of rowFor(base, version).messages.entries()) {
        const replies = [await ask('reader', api, message, version), await askBroker('reader', base, version, at)];
        const [ours, theirs] = replies.map((reply) => [reply.errors, secretsIn(reply), offsetsIn(reply)]);
        expect(ours, `version ${version} of ${JSON.stringify(message)}`).toEqual(theirs);
      }
    }
  });
});

it('SaslHandshake 0, after which the proxy could not follow a login, ends the connection', async () => {
  for (const { user } of USERS) expect(await ask(user, APIS.SaslHandshake, { Mechanism: 'PLAIN' }, 0)).toBe(CLOSED);
});

it.each([12, APIS.Fetch.newest])('a reader that poses as a broker in Fetch %i gets no secret', async (version) => {
  for (const ReplicaId of [1, -2]) {
    const request = { ...fetchOf([view], 0, 100), ReplicaId, ReplicaState: { ReplicaId } };
    expect(secretsIn(await ask('reader', APIS.Fetch, request, version))).toBeOneOf([[], ['a match']]);
    expect(secretsIn(await ask('describer', APIS.Fetch, request, version))).toEqual([]);
  }
});

it("Describe on the view shows the base's end, and the time of a rejected record", async () => {
  await stage.write('us');
  const { offset, timestamp } = (await stage.scene.official.read({ topic: BASE })).records.at(-1)!;
  const lookUp = async (Timestamp: number): Promise<number[]> => {
    const request = { ReplicaId: -1, Topics: [{ Name: VIEW, Partitions: [{ Timestamp }] }] };
    return offsetsIn(await ask('describer', APIS.ListOffsets, request));
  };
  const [LATEST, HIGHEST_TIME] = [-1, -3];
  expect(await lookUp(LATEST)).toEqual([stage.end]);
  expect(await lookUp(HIGHEST_TIME)).toEqual([timestamp, offset]);
  const epoch = await ask('describer', APIS.OffsetForLeaderEpoch, { Topics: [{ Topic: VIEW, Partitions: [{}] }] });
  expect(offsetsIn(epoch)).toEqual([stage.end]);
});
