/** The proxy's layouts against Kafka's definitions, in every version, and on damaged messages. */
import { describe, expect, it } from 'vitest';
import { APIS_BY_KEY } from '../../../src/connectors/kafka/protocol/apis.js';
import { groupsNamed, rewriteReply } from '../../../src/views/proxy/handling.js';
import type { ClusterView } from '../../../src/views/proxy/replies.js';
import { hasReply, readRequest } from '../../../src/views/proxy/request.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';
import { covers, readDefinitions } from '../../support/kafka/kafka-definitions.js';
import { sample, type Values } from './samples.js';
import { requestOf } from '../../views/proxy/relay/stage.js';

const definitions = readDefinitions();
const KINDS = [...APIS_BY_KEY].flatMap(([key, { name, oldest, newest, flexibleFrom }]) =>
  Array.from({ length: newest - oldest + 1 }, (_, index) => oldest + index).map((version) => ({
    key,
    name,
    version,
    isFlexible: version >= flexibleFrom,
    label: `${name} ${version}`,
    request: (values?: Values) => requestOf(name, version, sample(definitions.get(`${name}Request`)!, version, values)),
    reply: (values?: Values) => sample(definitions.get(`${name}Response`)!, version, values),
  })),
);
const kinds = (names: RegExp): typeof KINDS => KINDS.filter(({ name }) => names.test(name));
/** Long enough to make the lengths around it take a second byte. */
const OUR_HOST = 'w'.repeat(130);
const VIEW: ClusterView = { advertised: async (_, { port }) => ({ host: OUR_HOST, port: port + 100 }), noteTopic() {} };

describe("the proxy and Kafka's definitions", () => {
  it('agree on keys, newest versions and encodings', () => {
    for (const { key, name, version, isFlexible, label } of KINDS) {
      const { apiKey, flexibleVersions, validVersions } = definitions.get(`${name}Request`)!;
      expect([key, isFlexible], label).toEqual([apiKey, covers(flexibleVersions, version)]);
      expect(covers(validVersions, APIS_BY_KEY.get(key)!.newest), label).toBe(true);
    }
  });

  it("replace every broker's address in every reply, and nothing else", async () => {
    // Fetches and ApiVersions have their own tests. The addresses of a Streams group are those of its members.
    for (const kind of kinds(/^(?!Fetch|ShareFetch|ApiVersions|Streams)/)) {
      const parts = await rewriteReply(kind, kind.reply({ Host: 'broker', Port: 9092 }), VIEW);
      const Host = kind.name.endsWith('Acls') ? 'broker' : OUR_HOST;
      expect(Buffer.concat(parts).toString('hex'), kind.label).toBe(kind.reply({ Host, Port: 9192 }).toString('hex'));
    }
  });

  it('leave a reply without a coordinator as it is', async () => {
    for (const kind of kinds(/FindCoordinator/)) {
      const body = kind.reply({ NodeId: -1, Host: '', Port: -1 });
      expect(Buffer.concat(await rewriteReply(kind, body, VIEW))).toEqual(body);
    }
  });

  it('find topic ids in Metadata', async () => {
    for (const kind of kinds(/Metadata/)) {
      const noted: string[] = [];
      await rewriteReply(kind, kind.reply({ Name: 'cards' }), {
        ...VIEW,
        noteTopic: (...pair) => noted.push(pair.join()),
      });
      expect(noted).toEqual(Array(kind.version < 10 ? 0 : 2).fill(`${'07'.repeat(16)},cards`));
    }
  });

  it("find a consumer's group, but not a transaction or a tool's list", () => {
    const values = { GroupId: 'g', Key: 'g', CoordinatorKeys: 'g', KeyType: 0, Groups: 1 };
    const naming = /^(FindCoordinator|(Join|Sync)Group|(ConsumerGroup|StreamsGroup)?Heartbeat|Offset(Fetch|Commit))$/;
    for (const { name, version, request, label } of kinds(/^(?!SaslHandshake)/)) {
      const named = (more: Values): string[] => [...new Set(groupsNamed(readRequest(request({ ...values, ...more }))))];
      const isOther = (name === 'FindCoordinator' && version > 0) || (name === 'OffsetFetch' && version > 7);
      expect(named({}), label).toEqual(naming.test(name) ? ['g'] : []);
      expect(named({ KeyType: 1, Groups: 2 }), label).toEqual(isOther ? [] : named({}));
    }
  });

  it('expect no reply for acks=0', () => {
    for (const { request } of kinds(/^Produce$/)) {
      expect([-1, 0, 1].map((Acks) => hasReply(readRequest(request({ Acks }))))).toEqual([true, false, true]);
    }
  });

  it('offer only the versions of the table', async () => {
    const fetch = { ApiKey: 1, MinVersion: 0, MaxVersion: 99, SupportedFeatures: 0 };
    const all = kinds(/ApiVersions/);
    for (const kind of all) {
      const { reply } = kind;
      const capped = async (body: Buffer): Promise<Buffer> => Buffer.concat(await rewriteReply(kind, body, VIEW));
      expect(await capped(reply(fetch))).toEqual(reply({ ...fetch, MinVersion: 4, MaxVersion: 18 }));
      expect(await capped(reply({ ...fetch, ApiKey: 55 }))).toEqual(reply({ ...fetch, ApiKeys: 0 }));
      expect(await capped(reply({ ...fetch, MinVersion: 19 }))).toEqual(reply({ ...fetch, ApiKeys: 0 }));
      const tooNew = all[0]!.reply({ ErrorCode: 35, ApiKey: 18, MinVersion: 0, MaxVersion: 3 });
      expect(await capped(tooNew)).toEqual(tooNew);
    }
  });
});

describe('damaged messages', FUZZ_SUITE, () => {
  const random = new Seeded(fuzzSeed(19));
  const lengths = ['00', '7fff', '7fffffff', '80000000', 'ffffffff', 'ffffffff0f', 'ffffffffff'];

  function damaged(message: Buffer): Buffer {
    const at = random.below(message.length);
    if (random.chance(0.2)) return message.subarray(0, at);
    const put = random.chance(0.5) ? Buffer.of(random.below(256)) : Buffer.from(random.pick(lengths), 'hex');
    const result = Buffer.concat([message.subarray(0, at), put, message.subarray(at + random.below(put.length + 1))]);
    return random.chance(0.3) ? damaged(result) : result;
  }

  async function outcomesOf<Kind>(
    samples: readonly (readonly [Kind, Buffer])[],
    read: (message: Buffer, kind: Kind) => unknown,
  ): Promise<string[]> {
    const outcomes = new Set<string>();
    for (let round = fuzzScale(10_000); round > 0; round -= 1) {
      const [kind, message] = random.pick(samples);
      try {
        await read(damaged(message), kind);
        outcomes.add('read');
      } catch (thrown) {
        outcomes.add(/^(BrokenMessage|ConnectionFault)/.test(String(thrown)) ? 'refused' : String(thrown));
      }
    }
    return [...outcomes].toSorted();
  }

  it('are read or refused, if they are requests', async () => {
    const samples = kinds(/^Produce$|Find|Heartbeat|^Offset|ApiVersions/).map(
      (kind) => [kind, kind.request({ KeyType: 0, Groups: 1 })] as const,
    );
    const outcomes = await outcomesOf(samples, (message) => [
      groupsNamed(readRequest(message)),
      hasReply(readRequest(message)),
    ]);
    expect(outcomes).toEqual(['read', 'refused']);
  });

  it('are read or refused, if they are replies', async () => {
    const samples = kinds(/^Produce$|Metadata|Find|Cluster|Acknowledge|ApiVersions/).map(
      (kind) => [kind, kind.reply()] as const,
    );
    const view = { ...VIEW, advertised: async () => ({ host: OUR_HOST, port: 9192 }) };
    const outcomes = await outcomesOf(samples, (body, kind) => rewriteReply(kind, body, view));
    expect(outcomes).toEqual(['read', 'refused']);
  });
});
