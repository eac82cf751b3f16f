/** `[registries]`: which cluster gets which registry, and what is refused or warned of. */
import { expect, it } from 'vitest';
import { loadConfig, registryOf } from '../../src/config/load.js';
import { sharedRegistryWarning } from '../../src/config/registries.js';

const CLUSTERS = '[brokers]\nprod = "kafka://prod:9092"\ndev = "kafka://dev:9092"\n';
const DEFAULT = { WINNOW_SCHEMAS_REGISTRY_URL: 'https://default', WINNOW_SCHEMAS_REGISTRY_TOKEN: 'token' };
const PROXY = { WINNOW_KAFKA_LISTEN: '127.0.0.1:0', WINNOW_KAFKA_BROKER: 'prod' };

it("gives a cluster its own registry, without the default's token", () => {
  const config = loadConfig(`${CLUSTERS}[registries]\ndev = "https://dev"`, DEFAULT);
  expect(registryOf(config, 'dev')).toEqual({ url: 'https://dev' });
  expect(registryOf(config, 'prod')).toMatchObject({ url: 'https://default', authorization: 'Bearer token' });
});

it.each(['PROD', 'KAFKA'])("gives the registry %s to both names of the proxy's cluster", (name) => {
  const { registries } = loadConfig(CLUSTERS, { ...PROXY, [`WINNOW_REGISTRIES_${name}`]: 'https://own' });
  expect(registries).toEqual({ prod: { url: 'https://own' }, kafka: { url: 'https://own' } });
});

it.each([
  ['registries.prd: no broker or store has this name, so use one of prod, dev', { WINNOW_REGISTRIES_PRD: 'http://a' }],
  ['registries.dev: expected', { WINNOW_REGISTRIES_DEV: '' }],
  ['the same cluster', { ...PROXY, WINNOW_REGISTRIES_PROD: 'http://a', WINNOW_REGISTRIES_KAFKA: 'http://b' }],
])('refuses with "%s"', (message, env) => {
  expect(() => loadConfig(CLUSTERS, env)).toThrow(message);
});

it('warns only if several clusters fall back to the default', () => {
  const warningOf = (env: Record<string, string>) => sharedRegistryWarning(loadConfig(CLUSTERS, env));
  expect(warningOf(DEFAULT)).toContain('the clusters prod, dev all use');
  expect(warningOf({ ...DEFAULT, ...PROXY, WINNOW_REGISTRIES_DEV: 'https://dev' })).toBeUndefined();
  expect(warningOf({})).toBeUndefined();
});
