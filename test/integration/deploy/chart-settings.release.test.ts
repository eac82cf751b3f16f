/** Every configuration in the manual, and every setting that the service declares, means the same through the chart. */
import { readFileSync } from 'node:fs';
import { extname, resolve } from 'node:path';
import { parse, stringify } from 'smol-toml';
import { expect, it } from 'vitest';
import { FIXED, type GivenSettings, NAMED } from '../../../src/config/given.js';
import { givenIn } from '../../../src/config/load.js';
import { isFault, type Setting } from '../../../src/config/setting.js';
import { blocksOf, GUIDES } from '../../docs/pages.js';
import { makeIdentity } from '../../support/certificates.js';
import { type Manifest, renderAlone, SQLITE_VALUES } from './chart.js';
import { Host, run, type Variables } from './host.js';
import { mountPod, POD_PATHS, relocate } from './pod.js';

/** The manual's other TOML blocks are files of filters, views or logins. */
const CONFIGURATIONS = GUIDES.flatMap((page) =>
  blocksOf(page)
    .filter(
      ({ language, file, text }) =>
        language === 'toml' && file !== 'logins.toml' && !/^\[(filters|groups|views)\./.test(text),
    )
    .map(({ text }, at) => [at + 1, page, text] as const),
);

/** Writes settings as the chart's values, and adds only the secrets that the chart would ask for. */
function valuesOf(settings: Manifest): object {
  const { auth, catalog } = settings;
  const { listen, ports = ['0=9193'], server_names, advertised_host, advertised_ports, ...rest } = settings.kafka ?? {};
  // The chart sets `behind_balancer` itself.
  const { handover_time, behind_balancer: _, ...kafka } = rest;
  const { drain_time, ...http } = settings.http ?? {};
  const hasLogin = auth?.keys?.length > 0 || auth?.oidc_issuer || auth?.jwt_algorithm || auth?.allow_anonymous;
  return {
    ...(catalog?.file && SQLITE_VALUES),
    image: { repository: 'registry.example/winnow' },
    ...(drain_time && { drainSeconds: parseInt(drain_time) }),
    settings: { ...settings, http, kafka: { ...(listen?.startsWith('127.') && { allow_anonymous: true }), ...kafka } },
    listener: listen && {
      port: Number(listen.split(':').at(-1)),
      advertisedHost: advertised_host,
      ...(server_names ? { serverNames: server_names } : { brokerPorts: portsOf(ports) }),
      ...(advertised_ports && { serviceType: 'NodePort', nodePorts: portsOf(advertised_ports) }),
      ...(handover_time && { handoverSeconds: parseInt(handover_time) }),
    },
    secrets: {
      values: {
        ...(!settings.continuation && { continuation_keys: 'c'.repeat(32) }),
        ...(!hasLogin && { auth_keys: `operator sha256:${'1'.repeat(64)} admin` }),
        ...(listen && !catalog?.file && !catalog?.url && { catalog_url: 'postgres://winnow@127.0.0.1/winnow' }),
      },
    },
  };
}

function portsOf(entries: string[]): object {
  return Object.fromEntries(entries.map((entry) => entry.split('=').map(Number)));
}

/** A URL's options mean the same whether they are percent-encoded or not. */
function valueOf(given: GivenSettings, section: string, key: string): Manifest {
  const value = given.value(section, key);
  return typeof value === 'string' ? decodeURIComponent(value) : value;
}

/** The chart listens on all addresses, unless the settings restrict it to IPv4. */
function hostOf(text: string): string {
  return (parse(text) as Manifest).http?.host ?? '::';
}

/** Expects that the pod gets the values that `text` gives as winnow.toml. Returns the pod's variables. */
async function expectSameInPod(host: Host, text: string): Promise<Variables> {
  const variables = mountPod(host, await renderAlone(valuesOf(parse(text))), {});
  const file = variables['WINNOW_CONFIG']!;
  const inPod = givenIn(readFileSync(file, 'utf8'), variables, file);
  const written = givenIn(relocate(host, text), {}, file);
  for (const [section, values] of written.sections) {
    for (const key of values.keys()) {
      const name = `${section}.${key}`;
      // The pod gets its port in a variable, and so as text.
      const wanted = name === 'http.port' ? String(valueOf(written, section, key)) : valueOf(written, section, key);
      if (name === 'auth.keys' && wanted.length === 0) continue;
      expect(valueOf(inPod, section, key), name).toEqual(
        name === 'kafka.listen' ? wanted.replace(/.*:/, `${hostOf(text).replace('::', '[::]')}:`) : wanted,
      );
    }
  }
  expect(inPod.faults).toEqual([]);
  return variables;
}

/** Writes the files that a configuration names, which a user would mount. */
function writeFiles(host: Host, text: string): void {
  const { cert, key } = makeIdentity(host.root, 'proxy', 2, ['winnow.example', '*.winnow.example']);
  const contents: Variables = {
    '.pem': readFileSync(cert, 'utf8'),
    '.key': readFileSync(key, 'utf8'),
    '.toml': '["CN=billing"]\nsasl = "scram-sha-512"\nuser = "billing"\npassword = "secret"',
  };
  for (const [path] of text.matchAll(POD_PATHS)) {
    if (extname(path) !== '' || path.includes('/secrets/')) host.write(path, contents[extname(path)] ?? 'token');
  }
  for (const [, path] of text.matchAll(/"file:([^"?]+)/g))
    host.write(resolve('/etc/winnow/settings', path!.replace(/^~/, '')), 'bootstrap.servers=127.0.0.1:9092');
}

/** Returns a value of the most deeply nested shape that a setting reads. */
function sampleOf({ read, fallback }: Setting<unknown>, key: string): unknown {
  if (!isFault(read({}, key))) return { 'CN=a.b, "c"': key, list: [key] };
  if (!isFault(read([], key))) return [key, 'other'];
  if (typeof fallback === 'boolean') return !fallback;
  return typeof fallback === 'number' ? fallback + 1 : key;
}

it.each(CONFIGURATIONS)('takes configuration %i of %s, and config check accepts the result', async (_, __, text) => {
  const host = new Host();
  const variables = await expectSameInPod(host, text);
  writeFiles(host, text);
  const options = host.withWinnow({ ...variables, HOME: host.root, AWS_EC2_METADATA_DISABLED: 'true' });
  expect(await run(['winnow', 'config', 'check'], options)).toContain(`host = "${hostOf(text)}"`);
});

it.each([
  { ports: ['7=9200'], advertised_ports: ['9100=30100', '9200=30200'], server_names: undefined },
  { ports: undefined, advertised_ports: undefined, server_names: 'broker-{node}.winnow.example' },
])('takes every declared setting, with %j', async (brokers) => {
  const settings: Manifest = {};
  for (const [section, keys] of FIXED)
    settings[section] = Object.fromEntries(Object.entries(keys).map(([key, one]) => [key, sampleOf(one, key)]));
  for (const [section, { example }] of NAMED) settings[section] = parse(example);
  const url = 'kafkas://kafka?ca=ca.pem&cert=../cert.pem&key=./key.pem&token_file=token&assertion_file=assertion';
  Object.assign(settings.kafka, { ...brokers, listen: '0.0.0.0:9100', handover_time: '45s', broker: url });
  // The chart decides these itself, and refuses them.
  delete settings.kafka.behind_balancer;
  delete settings.http.drain_time;
  Object.assign(settings.brokers, { url, client: 'file:../kafka/client.properties?ca=ca.pem' });
  Object.assign(settings.catalog, SQLITE_VALUES.settings.catalog);
  settings.registries.url = settings.schemas.registry_url = 'https://registry?ca=ca.pem';
  settings.http.host = '::';
  await expectSameInPod(new Host(), stringify(settings));
});
