/** Asking AWS Glue for schemas (docs/guides/schema-registry.md, "AWS Glue"). */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { readGlueUrl } from '../../../src/config/glue-url.js';
import { loadConfig } from '../../../src/config/load.js';
import { readSchemaVariables } from '../../../src/config/schema-variables.js';
import { SchemaRegistry } from '../../../src/connectors/registry/schema-registry.js';
import { GLUE_RECORDED, glueError, MockGlue } from '../../support/mock-glue.js';
import { MockRegistry } from '../../support/mock-registry.js';

const [AVRO, JSON_SCHEMA, PROTOBUF] = Object.keys(GLUE_RECORDED.schemas).map((id) => `glue:${id}`) as [
  string,
  string,
  string,
];
const unknownName = (count: number): string => `glue:00000000-0000-4000-8000-${String(count).padStart(12, '0')}`;

describe('the URL', () => {
  afterEach(() => vi.unstubAllEnvs());

  const [OWN, GENERAL] = [{ AWS_ENDPOINT_URL_GLUE: 'https://own.test' }, { AWS_ENDPOINT_URL: 'http://[::1]:5000/aws' }];

  it.each([
    ['eu-west-1', {}, 'https://glue.eu-west-1.amazonaws.com/'],
    ['us-gov-east-1', {}, 'https://glue.us-gov-east-1.amazonaws.com/'],
    ['cn-north-1', {}, 'https://glue.cn-north-1.amazonaws.com.cn/'],
    ['eu-west-1', { ...GENERAL, AWS_ENDPOINT_URL_GLUE: '' }, 'http://[::1]:5000/aws'],
    ['eu-west-1', { ...GENERAL, ...OWN }, 'https://own.test/'],
    ['eu-west-1', { ...OWN, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'True' }, 'https://glue.eu-west-1.amazonaws.com/'],
  ])('%s with %j has the address %s', (region, env, endpoint) => {
    expect(readGlueUrl(`glue://${region}`, env)).toEqual({ region, registry: 'default-registry', endpoint });
  });

  it.each(['', 'a.test', 'eu-west-1:443', 'user@eu-west-1', 'eu-west-1?x', 'eu-west-1#', 'eu-west-1/a/b'])(
    'glue://%s is refused',
    (rest) => expect(readGlueUrl(`glue://${rest}`, {})).toEqual({ fault: expect.stringContaining('glue://REGION') }),
  );

  it.each(['shop', 'default-registry', 'shop-2', 'shop/eu-west-1', 'eu-west-1a'])(
    'glue://%s is refused for its lack of a region',
    (rest) => expect(readGlueUrl(`glue://${rest}`, {})).toEqual({ fault: expect.stringContaining('a region first') }),
  );

  it.each(['http://glue.test', 'http://127.0.0.1.glue.test', 'glue.test', 'https://user:secret@glue.test'])(
    'the address %s is refused, and not repeated',
    (AWS_ENDPOINT_URL) =>
      expect(readGlueUrl('glue://eu-west-1', { AWS_ENDPOINT_URL })).toEqual({
        fault: expect.stringMatching(/^AWS_ENDPOINT_URL must (?!.*glue\.test)/),
      }),
  );

  it('is the same for the service and for commands, and takes no token', () => {
    vi.stubEnv('AWS_ENDPOINT_URL_GLUE', 'http://localhost:1');
    const env = { WINNOW_SCHEMAS_REGISTRY_URL: 'glue://eu-west-1/shop/' };
    const glue = { region: 'eu-west-1', registry: 'shop', endpoint: 'http://localhost:1/' };
    expect(loadConfig('', env).schemas.registry).toEqual({ url: 'glue://eu-west-1/shop', glue });
    expect(readSchemaVariables(env).registry).toEqual({ url: 'glue://eu-west-1/shop', glue });
    expect(() => readSchemaVariables({ ...env, WINNOW_SCHEMAS_REGISTRY_TOKEN: 't' })).toThrow(/leave out the token/);
  });
});

describe('the client', () => {
  let glue: MockGlue;
  let registry: SchemaRegistry;
  let waits: number[];
  let nowMs = 0;
  const clock = { nowMs: () => nowMs };

  beforeEach(async () => {
    glue = await new MockGlue().start();
    waits = [];
    registry = new SchemaRegistry({ ...glue.settings, wait: async (ms) => void waits.push(ms) }, clock);
  });
  afterEach(async () => {
    vi.restoreAllMocks();
    registry.close();
    await glue.stop();
  });

  it('gets each format with one request, however many ask', async () => {
    const names = [AVRO, JSON_SCHEMA, PROTOBUF];
    const [{ answers }] = await Promise.all([registry.answer(names, 'a'), registry.answer(names, 'b')]);
    await registry.answer(names, 'c');
    const [avro, jsonSchema, text] = Object.values(GLUE_RECORDED.schemas).map((one) => one.SchemaDefinition);
    expect(answers.map(({ schema }) => schema)).toMatchObject([
      { source: { kind: 'avro', schema: avro } },
      { source: null, jsonSchema },
      { source: { kind: 'proto_text', text } },
    ]);
    expect(glue.requests).toHaveLength(3);
  });

  it.each(['EntityNotFoundException', 'com.amazonaws.glue#EntityNotFoundException'])(
    '%s means an unknown id, and the answer points at the region and account',
    async (type) => {
      glue.mishaps.push(glueError(type));
      expect((await registry.answer([AVRO], 'a')).answers).toEqual([
        {
          name: AVRO,
          schema: null,
          cause: 'not_in_glue',
          problem: expect.stringMatching(/eu-west-1.*region and account/),
        },
      ]);
    },
  );

  it.each([
    ['ThrottlingException', 400],
    ['', 429],
    ['InternalServiceException', 400],
    ['', 503],
  ])('tries again after %s %i, and waits longer each time', async (type, status) => {
    vi.spyOn(Math, 'random').mockReturnValue(0.5);
    glue.mishaps.push(...Array(3).fill(glueError(type, '', status)));
    expect(await registry.lookUp(AVRO)).toBeDefined();
    expect(waits).toEqual([500, 1000, 2000]);
  });

  it.each([
    ['ThrottlingException', '', 400, /AWS limits/],
    ['AccessDeniedException', 'User: arn:secret is not authorized', 400, /glue:GetSchemaVersion/],
    ['ExpiredTokenException', '', 400, /Renew/],
    ['UnrecognizedClientException', '', 400, /Check Winnow's AWS keys/],
    ['InvalidSignatureException', 'The request signature we calculated does not match', 400, /AWS keys/],
    ['InvalidSignatureException', 'Signature expired: 20260101T000000Z is now earlier than', 400, /clock/],
    ['InvalidSignatureException', 'Signature not yet current', 400, /clock/],
    ['InvalidInputException', 'arn:secret', 400, /InvalidInputException/],
    ['arn:secret is no name', '', 404, /address/],
    ['', '', 503, /status 503/],
    ['', '', 200, /other than a schema/],
  ])('%s "%s" %i is no unknown schema', async (type, message, status, advice) => {
    glue.mishaps.push(...Array(4).fill(glueError(type, message, status)));
    const { code, message: told } = await registry.answer([AVRO], 'a').catch((thrown) => thrown);
    expect([code, told]).toEqual(['unavailable', expect.stringMatching(advice)]);
    expect(told).not.toContain('secret');
    glue.mishaps.length = 0;
    nowMs += 1000;
    expect(await registry.lookUp(AVRO)).toBeDefined();
  });

  it('takes new keys as soon as Glue refuses the old ones', async () => {
    await registry.lookUp(AVRO);
    glue.mishaps.push(glueError('ExpiredTokenException'));
    vi.stubEnv('AWS_ACCESS_KEY_ID', 'AKIDRENEWED');
    await registry.lookUp(PROTOBUF).finally(() => vi.unstubAllEnvs());
    expect(glue.lastHeaders.authorization).toContain('AKIDRENEWED');
    // The keys are shared in the process, so the usual ones must come back.
    glue.mishaps.push(glueError('ExpiredTokenException'));
    await registry.lookUp(JSON_SCHEMA);
    expect(glue.lastHeaders.authorization).toContain('AKIDMADEUP');
  });

  it('follows no redirect', async () => {
    glue.mishaps.push((reply) => reply.writeHead(307, { location: glue.endpoint }).end());
    await expect(registry.lookUp(AVRO)).rejects.toThrow(/status 307/);
    expect(glue.requests).toHaveLength(1);
  });

  it.each(['PENDING', 'FAILURE', 'DELETING'] as const)('reads records of a version that is %s', async (Status) => {
    const id = glue.add('orders', 'AVRO', '"int"', { Status });
    expect(await registry.lookUp(`glue:${id}`)).toMatchObject({ source: { schema: '"int"' } });
  });

  it('says why a version that is too large or of another format is of no use', async () => {
    const ids = [glue.add('a', 'AVRO', ' '.repeat(2 ** 20 + 1)), glue.add('b', 'XML' as 'AVRO', '<a/>')];
    const { answers } = await registry.answer(
      ids.map((id) => `glue:${id}`),
      'a',
    );
    expect(answers.map(({ problem }) => problem)).toEqual([
      expect.stringContaining('more than 1048576 bytes'),
      expect.stringContaining('neither Avro'),
    ]);
  });

  it('stops asking for a topic of garbage', async () => {
    const { isFlooded } = await registry.answer(
      Array.from({ length: 100 }, (_, at) => unknownName(at)),
      'a',
    );
    expect([isFlooded, glue.requests.length]).toEqual([true, 64]);
  });

  it("sends no name to the other kind of registry, and says that it is of the other's kind", async () => {
    const confluent = await new MockRegistry().start();
    const other = new SchemaRegistry({ url: confluent.url }, clock);
    const problemsOf = async (one: SchemaRegistry, names: (number | string)[]) => {
      const [all, limited] = [await one.answer(names, 'a'), await one.answer(names, 'b', () => false)];
      expect(limited).toEqual(all);
      return all.answers.map(({ problem }) => problem);
    };
    expect(await problemsOf(other, [AVRO])).toEqual([expect.stringContaining('glue://REGION')]);
    expect(await problemsOf(registry, [7, AVRO.slice(5), 'globalId:7'])).toEqual(
      Array(3).fill(expect.stringContaining('the schema registry is AWS Glue')),
    );
    expect([confluent.requests, glue.requests]).toEqual([[], []]);
    await confluent.stop();
  });

  describe("a topic's schemas", () => {
    const fixed = (size: number): string => JSON.stringify({ type: 'fixed', name: 'F', size });

    it('the latest is the newest available version with the name of the topic, in the given registry', async () => {
      glue.add('orders', 'AVRO', fixed(1));
      glue.add('orders', 'AVRO', fixed(2), { Status: 'FAILURE' });
      glue.add('orders', 'AVRO', fixed(3), { Status: 'PENDING' });
      glue.add('other/refunds', 'AVRO', fixed(4));
      glue.mishaps.push(glueError('ThrottlingException'));
      expect(await registry.latest('orders-value')).toMatchObject({ source: { schema: fixed(1) } });
      for (const subject of ['orders-key', 'refunds-value', 'no name-value'])
        expect(await registry.latest(subject)).toBeUndefined();
    });

    it('the earlier ones leave out failed and removed versions', async () => {
      glue.add('orders', 'AVRO', fixed(1), { Status: 'DELETING' });
      glue.add('orders', 'AVRO', fixed(2), { Status: 'FAILURE' });
      glue.add('orders', 'AVRO', fixed(4), { VersionNumber: 4 });
      const schemas = [4, 1].map((size) => ({ source: { schema: fixed(size) } }));
      expect(await registry.earlier.of('orders-value')).toMatchObject({ schemas, isTruncated: false });
    });

    it('a long history costs a bounded number of requests, and is said to be cut', async () => {
      glue.add('orders', 'AVRO', fixed(1), { VersionNumber: 100_000 });
      expect(await registry.earlier.of('orders-value')).toMatchObject({ isTruncated: true });
      expect(glue.requests).toHaveLength(101);
      glue.add('orders', 'AVRO', fixed(2), { VersionNumber: 200_000, Status: 'FAILURE' });
      await expect(registry.latest('orders-value')).rejects.toThrow(/no recent version/);
    });
  });
});
