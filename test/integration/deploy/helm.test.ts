/**
 * The Helm chart, with the values of docs/operating/kubernetes.md. No cluster runs: a pod is a process with its files and
 * variables.
 */
import { cpSync, readFileSync } from 'node:fs';
import { stringify } from 'smol-toml';
import { expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { declared, FIXED, NAMED } from '../../../src/config/given.js';
import { loadConfig } from '../../../src/config/load.js';
import { SHUTDOWN_GRACE_MS } from '../../../src/core/limits/service-limits.js';
import { read } from '../../docs/pages.js';
import { startPostgres } from '../../support/catalog/postgres.js';
import { makeIdentity } from '../../support/certificates.js';
import { askSecurely, HttpTls } from '../../support/http-tls.js';
import { helmProgram } from '../../support/installed.js';
import { freePorts } from '../../support/free-ports.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';
import {
  CHART,
  CLOUD_VALUES,
  find,
  helm,
  HTTPS_VALUES,
  type Manifest,
  render,
  renderAlone,
  SQLITE_VALUES,
  TLS_VALUES,
  withNames,
} from './chart.js';
import { blockWith, Host, run, serve, statusOf, type Variables } from './host.js';
import { mountPod, podOf } from './pod.js';

const tls = new HttpTls();
const NAMES = TLS_VALUES.listener.serverNames;
const HAPROXY = { haproxy: { enabled: true } };
const NO_SECRETS = { existing: '', existingKeys: [] };
/** The chart checks these in `settings`. */
const OWN_SETTINGS =
  /^(http\.(host|port|drain_time)|kafka\.(listen|ports|server_names|advertised_(host|ports)|handover_time|behind_balancer)|catalog\.file)$/;

/** Only `helm install` prints the notes, and it may call a cluster. So a copy of the chart renders them as an object. */
async function notesOf(changes: object): Promise<string> {
  const copy = new Host();
  cpSync(CHART, copy.root, { recursive: true });
  copy.write('templates/notes.yaml', 'notes: {{ include (print .Template.BasePath "/NOTES.txt") . | quote }}');
  return parse(await helm(['template', 'winnow', '--show-only', 'templates/notes.yaml'], changes, copy.root)).notes;
}

it("passes helm lint, and has the package's version", async () => {
  await run([helmProgram(), 'lint', '--strict', CHART]);
  await helm(['lint', '--strict']);
  const { version } = JSON.parse(read('package.json'));
  expect(parse(read('config/deploy/helm/Chart.yaml'))).toMatchObject({ version, appVersion: version });
});

it('renders settings and secrets that start replicas over PostgreSQL, which answer their probes', async () => {
  const postgres = await startPostgres();
  onTestFinished(() => postgres.stop());
  const host = new Host();
  await host.makeKeys();
  const [absentBroker] = await freePorts(1);
  const objects = await render({
    secrets: {
      existingKeys: ['catalog_url', 'auth_keys'],
      values: { continuation_keys: ['n'.repeat(32), 'o'.repeat(32)], kafka_broker: `127.0.0.1:${absentBroker}` },
    },
    // Helm writes this number as 1e+09.
    settings: { kafka: { broker: null }, limits: { max_examined: 1_000_000_000 } },
  });
  const own = { catalog_url: `${postgres.createDatabase()}\n`, auth_keys: host.read('auth_keys') };
  const variables = mountPod(host, objects, own);
  const [container] = podOf(objects).spec.containers;

  const effective = await run(['winnow', 'config', 'check'], host.withWinnow(variables));
  for (const text of ['"[::]:9192"', '"winnow-kafka.logs.svc"', '"2=9195"', 'workers = 2'])
    expect(effective).toContain(text);

  const loopback = { WINNOW_HTTP_HOST: '127.0.0.1', WINNOW_KAFKA_LISTEN: '127.0.0.1:0', WINNOW_KAFKA_PORTS: '' };
  const options = host.withWinnow({ ...variables, ...TEST_SETTINGS, ...loopback });
  const replicas = await Promise.all([1, 2].map(() => serve(['winnow', ...container.args], options)));
  for (const { address } of replicas) {
    for (const probe of ['startupProbe', 'livenessProbe', 'readinessProbe'])
      await expect.poll(() => statusOf(address + container[probe].httpGet.path), { timeout: 60_000 }).toBe(200);
    expect(await statusOf(`${address}/metrics`)).toBe(401);
    expect(await statusOf(`${address}/metrics`, host.read('prometheus.key'))).toBe(200);
    expect(await statusOf(`${address}/v1/filters`, host.read('prometheus.key'))).toBe(403);
    expect(await statusOf(`${address}/v1/filters`, host.read('operator.key'))).toBe(200);
  }
  expect(await Promise.all(replicas.map(({ stop }) => stop()))).toEqual([0, 0]);
});

it('serves HTTP over mutual TLS with the files of a Secret, and lets probes, checks and the scrape through', async () => {
  const host = new Host();
  await host.makeKeys();
  const values = { ...HTTPS_VALUES, ...SQLITE_VALUES, settings: { ...SQLITE_VALUES.settings, kafka: null } };
  const objects = await render({ ...values, listener: { brokerPorts: null } });
  host.write('/var/lib/winnow/catalog.db', '');
  const own = { 'tls.crt': tls.server.cert, 'tls.key': tls.server.key, 'ca.crt': tls.ca.cert };
  const keys = { auth_keys: host.path('auth_keys'), continuation_keys: host.path('continuation_keys') };
  const texts = Object.entries({ ...own, ...keys }).map(([name, path]) => [name, readFileSync(path, 'utf8')]);
  const variables = mountPod(host, objects, Object.fromEntries(texts));
  const options = host.withWinnow({ ...variables, ...TEST_SETTINGS, WINNOW_HTTP_HOST: '127.0.0.1' });
  const { address } = await serve(['winnow', 'serve'], options);

  for (const probe of ['startupProbe', 'livenessProbe', 'readinessProbe']) {
    const { scheme, path } = podOf(objects).spec.containers[0][probe].httpGet;
    expect([scheme, (await askSecurely(address + path, tls.showing())).status]).toEqual(['HTTPS', 200]);
  }
  // The checks of HAProxy and of the image use no TLS.
  expect(await statusOf(`${address.replace('https:', 'http:')}/readyz`)).toBe(200);
  const headers = { authorization: `Bearer ${host.read('prometheus.key')}` };
  expect((await askSecurely(`${address}/metrics`, { ...tls.showing(), headers })).status).toBe(403);
  expect((await askSecurely(`${address}/metrics`, { ...tls.showing(tls.client), headers })).status).toBe(200);
  expect(find(objects, 'ServiceMonitor').spec.endpoints).toMatchObject([
    { scheme: 'https', tlsConfig: { ...HTTPS_VALUES.serviceMonitor.tlsConfig, serverName: 'winnow.logs.svc' } },
  ]);
  expect(await notesOf(HTTPS_VALUES)).toMatch(/at https:\/\/winnow\..*WINNOW_TLS_CERT/s);
});

it.each([
  [{}, { host: '::', port: 7373 }],
  [
    { host: '0.0.0.0', port: 8080 },
    { host: '0.0.0.0', port: 8080 },
  ],
])("listens where the chart says with settings.http %j, whatever the image's variables say", async (http, wanted) => {
  const objects = await renderAlone({
    image: { repository: 'registry.example/winnow' },
    secrets: { values: { continuation_keys: 'n'.repeat(32) } },
    settings: { auth: { allow_anonymous: true }, http },
  });
  const config = loadConfig(find(objects, 'ConfigMap').data['winnow.toml'], mountPod(new Host(), objects, {}));
  expect(config.http).toMatchObject(wanted);
  expect(podOf(objects).spec.containers[0].ports).toEqual([{ name: 'http', containerPort: wanted.port }]);
});

it('has a pod finish its scans after SIGTERM', async () => {
  const objects = await render({ drainSeconds: 40, listener: { handoverSeconds: 0 } });
  expect(find(objects, 'ConfigMap').data['winnow.toml']).toContain('drain_time = "40s"');
  expect(podOf(objects).spec.terminationGracePeriodSeconds).toBeGreaterThan(40 + 40 + SHUTDOWN_GRACE_MS / 1000);
});

it('moves every setting that the service declares as secret into the Secret, and no other', async () => {
  const names = [
    ...[...FIXED].flatMap(([section, keys]) => Object.keys(keys).map((key) => [section, key])),
    ...[...NAMED.keys()].map((section) => [section, 'main']),
  ].filter(([section, key]) => !OWN_SETTINGS.test(`${section}.${key}`));
  const settings: Record<string, Record<string, string>> = {};
  for (const [section, key] of names) (settings[section] ??= {})[key] = `<${section}_${key}>`;
  const objects = await render({ settings, secrets: NO_SECRETS, serviceMonitor: HTTPS_VALUES.serviceMonitor });

  const others = JSON.stringify(objects.filter(({ kind }) => kind !== 'Secret'));
  const variables = mountPod(new Host(), objects, {});
  for (const [section, key] of names) {
    const name = `${section}_${key}`;
    const isSecret = declared(section, key)!.isSecret === true;
    expect(others.includes(`<${name}>`), name).toBe(!isSecret);
    if (isSecret) expect(readFileSync(variables[`WINNOW_${name.toUpperCase()}_FILE`]!, 'utf8')).toBe(`<${name}>`);
  }
});

it('gives the service the same values from the Secret as it would get from winnow.toml', async () => {
  const host = new Host();
  const hash = (digit: string): string => `sha256:${digit.repeat(64)}`;
  host.write('other-url', 'kafka://other:9092');
  const settings = {
    auth: { keys: [`one ${hash('1')} admin`, `two ${hash('2')} admin`] },
    continuation: { keys: `${'n'.repeat(32)}, ${'o'.repeat(32)}` },
    catalog: { url: 'postgres://db/winnow?user=winnow&password=secret' },
    // As from a block in YAML. Without its line break, every hash would change.
    views: { hash_secret: `${'h'.repeat(32)}\n` },
    schemas: { registry_url: 'https://registry', registry_token: 'token' },
    kafka: { broker: 'main', allow_anonymous: true },
    registries: { main: 'https://winnow:secret@registry', 'Prod-eu': 'https://eu' },
    brokers: {
      'Prod-eu': 'kafka://eu:9092',
      main: 'kafkas://winnow:secret@one:9093,two:9093?sasl=plain',
      iggy_file: 'iggys://iggy?token=secret',
      other_file: host.path('/other-url'),
    },
  };
  const objects = await render({ settings, secrets: NO_SECRETS });
  const toml = find(objects, 'ConfigMap').data['winnow.toml'];
  expect(toml).not.toMatch(/secret|token|sha256|nnn|hhh/);
  const got = loadConfig(toml, mountPod(host, objects, {}));
  const wanted = loadConfig(stringify(settings), { WINNOW_KAFKA_LISTEN: '127.0.0.1:0' });
  for (const section of ['auth', 'continuation', 'catalog', 'views', 'brokers', 'registries'])
    expect(got[section]).toEqual(wanted[section]);
  expect(got.schemas.registry).toMatchObject(wanted.schemas.registry!);
  expect(got.kafka!.broker).toEqual(wanted.kafka!.broker);
});

it("lets `secrets` override a secret setting, and starts a broker's relative paths at winnow.toml", async () => {
  const objects = await render({
    settings: {
      catalog: { url: 'postgres://overridden' },
      views: { hash_secret: 'overridden' },
      kafka: { broker: 'kafkas://kafka?ca=../tls/ca.pem&cert=/cert.pem&key=%2Fkey.pem' },
    },
    secrets: { values: { views_hash_secret: 'given' } },
  });
  expect(find(objects, 'Secret', 'winnow-values').data).toEqual({
    kafka_broker: btoa('kafkas://kafka?ca=/etc/winnow/settings/../tls/ca.pem&cert=/cert.pem&key=%2Fkey.pem'),
    views_hash_secret: btoa('given'),
  });
  expect(find(objects, 'ConfigMap').data['winnow.toml']).not.toContain('overridden');
});

it('gives every release valid names of its own, and keeps those that were valid', async () => {
  const long = 'a'.repeat(52);
  const kept = { 'prod-eu': 'prod-eu-winnow', 'my-winnow': 'my-winnow', [`${long}a`]: `${long}a-win` };
  const releases = [
    ...Object.keys(kept),
    'prod.eu',
    'a.b-c',
    'a-b.c',
    '1',
    `1${long}`,
    `1${long.slice(1)}b`,
    `${'a'.repeat(40)}.winnow`,
  ];
  const all = await Promise.all(releases.map((release) => render({}, release)));
  for (const [index, objects] of all.entries()) {
    const [http, kafka] = objects.filter(({ kind }) => kind === 'Service').map(({ metadata }) => metadata.name);
    for (const name of [http, kafka]) expect(name).toMatch(/^[a-z]([a-z0-9-]{0,61}[a-z0-9])?$/);
    expect(http).toBe(kept[releases[index]!] ?? http);
    expect(new Set(objects.map(({ metadata }) => metadata.name))).toEqual(new Set([http, kafka, `${http}-values`]));
    expect(find(objects, 'ConfigMap', http).data['winnow.toml']).toContain(`"${kafka}.logs.svc"`);
    for (const { metadata } of objects) expect(metadata.labels['app.kubernetes.io/instance']).toBe(releases[index]);
  }
  const ids = all.flat().map(({ kind, metadata }) => `${kind}/${metadata.name}`);
  expect(new Set(ids).size).toBe(ids.length);
});

it('forwards each port of the proxy under its own number, apart from the HTTP port', async () => {
  const objects = await render({ listener: { brokerPorts: { 0: 9192 } } });
  const { metadata, spec } = podOf(objects);
  const forwarded = (name: string): number[][] => {
    const { selector, ports } = find(objects, 'Service', name).spec;
    expect(metadata.labels).toMatchObject(selector);
    return ports.map(({ port, targetPort }: Manifest) => [
      port,
      spec.containers[0].ports.find((one: Manifest) => one.name === targetPort).containerPort,
    ]);
  };
  expect(forwarded('winnow')).toEqual([[7373, 7373]]);
  expect(forwarded('winnow-kafka')).toEqual([9192, 9194, 9195].map((port) => [port, port]));
});

it.each([
  [NAMES, 9192],
  [`${NAMES}:443`, 443],
])('needs no list of brokers with %s, and has only the port %i', async (names, port) => {
  const objects = await render(withNames(names));
  expect(find(objects, 'Service', 'winnow-kafka').spec.ports).toMatchObject([{ port, targetPort: 'kafka-9192' }]);
  expect(podOf(objects).spec.containers[0].ports.slice(1)).toEqual([{ name: 'kafka-9192', containerPort: 9192 }]);
  const notes = await notesOf(withNames(names));
  expect(notes).toContain(`bootstrap.servers=kafka.winnow.example:${port}.`);
  expect(notes).toContain(`reach each broker at ${names}.`);
});

it('renders server names and private bases that the service accepts', async () => {
  const host = new Host();
  await host.makeKeys();
  const { cert, key } = makeIdentity(host.root, 'proxy', 2, ['*.winnow.example']);
  const objects = await render({
    ...TLS_VALUES,
    settings: { kafka: { broker: null, tls_cert: cert, tls_key: key, private_bases: ['orders', 'logs-*'] } },
    secrets: { values: { kafka_broker: 'kafkas://winnow:secret@127.0.0.1:9093?sasl=scram-sha-512' } },
  });
  const variables = mountPod(host, objects, {
    catalog_url: 'postgres://winnow@127.0.0.1/winnow',
    auth_keys: host.read('auth_keys'),
    continuation_keys: host.read('continuation_keys'),
  });
  const effective = await run(['winnow', 'config', 'check'], host.withWinnow(variables));
  for (const text of [`server_names = "${NAMES}"`, 'ports = []', 'private_bases = ["orders","logs-*"]'])
    expect(effective).toContain(text);
});

it("gives the proxy's Service the page's annotation for AWS's load balancer", async () => {
  const values = parse(blockWith('aws-load-balancer'));
  const { metadata } = find(await render(values), 'Service', 'winnow-kafka');
  expect(metadata.annotations).toEqual(values.listener.serviceAnnotations);
});

it("keeps the consumers' addresses behind a load balancer, unless it is told not to", async () => {
  const policy = async (listener: object): Promise<string> =>
    find(await render({ listener }), 'Service', 'winnow-kafka').spec.externalTrafficPolicy;
  const outside = { serviceType: 'LoadBalancer', advertisedHost: 'winnow.example' };
  expect(await policy(outside)).toBe('Local');
  expect(await policy({ ...outside, externalTrafficPolicy: 'Cluster' })).toBe('Cluster');
  // Kubernetes refuses the member on a Service that stays inside the cluster.
  expect(await policy({})).toBeUndefined();
});

it.each([
  ['--set-string', '1.10'],
  ['--set', '1.10'],
  ['--set', '20261227'],
  ['--set', '0123'],
  ['--set', '0'],
])('keeps the tag of %s image.tag=%s', async (option, tag) => {
  expect(await helm(['template', 'winnow', option, `image.tag=${tag}`])).toContain(`registry.example/winnow:${tag}"`);
});

it('lets a pod with SQLite stop at once, because it has no successor', async () => {
  const settings = find(await render(SQLITE_VALUES), 'ConfigMap').data['winnow.toml'];
  expect(settings).toContain('advertised_host');
  expect(settings).not.toMatch(/handover_time|behind_balancer|advertised_ports|drain_time/);
});

it('advertises the node ports that the Service has', async () => {
  const nodePorts = { 9192: 30092, 9193: 30093, 9194: 30094, 9195: 30095 };
  const objects = await render({ listener: { serviceType: 'NodePort', advertisedHost: 'nodes.example', nodePorts } });
  const { ports } = find(objects, 'Service', 'winnow-kafka').spec;
  expect(Object.fromEntries(ports.map(({ port, nodePort }: Manifest) => [port, nodePort]))).toEqual(nodePorts);
  expect(find(objects, 'ConfigMap').data['winnow.toml']).toContain('advertised_ports = ["9192=30092", "9193=30093", ');
});

it('gives a pod time to drain and stop, and lets a node be drained even with one replica', async () => {
  const objects = await render({ drainSeconds: 30, listener: { handoverSeconds: 90 } });
  const { containers, terminationGracePeriodSeconds } = podOf(objects).spec;
  expect(containers[0].lifecycle.preStop.exec.command).toEqual(['sleep', '30']);
  expect(terminationGracePeriodSeconds).toBeGreaterThan(30 + 90 + SHUTDOWN_GRACE_MS / 1000);
  expect(find(objects, 'ConfigMap').data['winnow.toml']).toMatch(/behind_balancer = true.*handover_time = "90s"/s);
  expect(podOf(objects).metadata.labels).toMatchObject(find(objects, 'PodDisruptionBudget').spec.selector.matchLabels);
  expect(find(await render({ replicas: 1 }), 'PodDisruptionBudget')).toBeUndefined();
});

it('replaces the pods when a setting or a secret changes, and only then', async () => {
  const pod = async (changes: object): Promise<Manifest> => podOf(await render(changes));
  const withToken = (token: string): object => ({ secrets: { values: { schemas_registry_token: token } } });
  expect(await pod({ replicas: 3 })).toEqual(await pod({}));
  expect(await pod({ settings: { log: { level: 'debug' } } })).not.toEqual(await pod({}));
  const withSetting = (token: string): object => ({ settings: { schemas: { registry_token: token } } });
  expect(await pod(withSetting('new'))).not.toEqual(await pod(withSetting('old')));
  expect(await pod(withToken('new'))).not.toEqual(await pod(withToken('old')));
});

it("doesn't override pool.workers, and takes the user's volumes and annotations", async () => {
  const { metadata, spec } = podOf(
    await render({
      settings: { pool: { workers: 3 } },
      podAnnotations: { team: 'logs' },
      extraVolumes: [{ name: 'tls', secret: { secretName: 'tls' } }],
      extraVolumeMounts: [{ name: 'tls', mountPath: '/etc/winnow/tls' }],
    }),
  );
  expect(JSON.stringify(spec.containers[0].env)).not.toContain('WINNOW_POOL_WORKERS');
  expect([metadata.annotations.team, spec.volumes.at(-1).name, spec.containers[0].volumeMounts.at(-1).name]).toEqual([
    'logs',
    'tls',
    'tls',
  ]);
});

it('takes a `settings` key with nothing under it', async () => {
  const objects = await render({
    settings: null,
    listener: { brokerPorts: null },
    secrets: { existingKeys: ['auth_keys', 'continuation_keys'] },
  });
  expect(find(objects, 'ConfigMap').data['winnow.toml']).toContain('[http]');
});

it('gives the replicas an account, labels and variables, and HAProxy none of them', async () => {
  const extraEnvFrom = [{ secretRef: { name: 'proxy' } }];
  const podLabels = { 'azure.workload.identity/use': 'true' };
  const [plain, objects] = await Promise.all([
    render(HAPROXY),
    render({ ...HAPROXY, ...CLOUD_VALUES, extraEnvFrom, podLabels }),
  ]);
  expect(JSON.stringify(plain)).not.toMatch(/"serviceAccount/i);
  expect(find(objects, 'ServiceAccount').metadata.annotations).toEqual(CLOUD_VALUES.serviceAccount.annotations);
  expect(find(objects, 'StatefulSet').spec.template).toMatchObject({
    metadata: { labels: podLabels },
    spec: {
      serviceAccountName: 'winnow',
      containers: [{ env: expect.arrayContaining(CLOUD_VALUES.extraEnv), envFrom: extraEnvFrom }],
    },
  });
  expect(find(objects, 'Deployment', 'winnow-haproxy')).toEqual(find(plain, 'Deployment', 'winnow-haproxy'));
  const named = await render({ serviceAccount: { name: 'mine' } });
  expect([podOf(named).spec.serviceAccountName, find(named, 'ServiceAccount', 'mine')]).toEqual(['mine', undefined]);
});

it('counts a secret from a mounted file or a variable as given, and takes another address for HTTP', async () => {
  const objects = await render({
    secrets: NO_SECRETS,
    settings: {
      http: { host: '0.0.0.0', port: 8080 },
      auth: { keys_file: '/vault/keys' },
      continuation: { keys_file: '/vault/continuation' },
      kafka: { broker: null, broker_file: '/vault/broker' },
    },
    extraEnv: [{ name: 'WINNOW_CATALOG_URL', valueFrom: { secretKeyRef: { name: 'db', key: 'uri' } } }],
  });
  expect(find(objects, 'ConfigMap').data['winnow.toml']).toContain('listen = "0.0.0.0:9192"');
  expect(podOf(objects).spec.containers[0].ports[0]).toEqual({ name: 'http', containerPort: 8080 });
});

it('takes a list or map of secrets that has lost its last entry as empty', async () => {
  expect(await render({ secrets: { values: null } })).toEqual(await render({ secrets: { values: {} } }));
  const values = { catalog_url: 'postgres://db/winnow', auth_keys: 'key', continuation_keys: 'key' };
  expect(await render({ secrets: { values, existing: '', existingKeys: null } })).toEqual(
    await render({ secrets: { values, ...NO_SECRETS } }),
  );
});

it('leaves the proxy out if there is no broker', async () => {
  const objects = await render({ settings: { kafka: null }, listener: { brokerPorts: null } });
  expect(find(objects, 'Service', 'winnow-kafka')).toBeUndefined();
  expect(find(objects, 'ConfigMap').data['winnow.toml']).not.toContain('listen');
});

it('leads the proxy through HAProxy to a Service for each replica, which serves before it counts as ready', async () => {
  const [plain, objects] = await Promise.all([render(), render({ ...HAPROXY, replicas: 3 })]);
  expect(JSON.stringify(plain)).not.toMatch(/haproxy|StatefulSet/i);
  const replicas = find(objects, 'StatefulSet').spec.template;
  const haproxy = find(objects, 'Deployment', 'winnow-haproxy').spec.template;
  podOf(plain).spec.containers[0].readinessProbe.initialDelaySeconds = 15;
  expect(find(objects, 'Service', 'winnow-0').spec.publishNotReadyAddresses).toBe(true);
  // HAProxy makes itself known, so the settings and their checksum differ by one line.
  const [settings, plainSettings] = [objects, plain].map((all) => find(all, 'ConfigMap', 'winnow').data['winnow.toml']);
  expect(settings).toBe(plainSettings.replace(/ *behind_balancer = true\n/, ''));
  podOf(plain).metadata.annotations['checksum/settings'] = expect.any(String);
  expect([replicas, find(objects, 'Deployment')]).toEqual([podOf(plain), undefined]);

  const names = ['winnow-0', 'winnow-1', 'winnow-2'];
  const pods = [
    { name: 'haproxy', labels: haproxy.metadata.labels, spec: haproxy.spec },
    ...names.map((name) => ({
      name,
      labels: { ...replicas.metadata.labels, 'statefulset.kubernetes.io/pod-name': name },
      spec: replicas.spec,
    })),
  ];
  const selectedBy = (selector: Variables): Manifest[] =>
    pods.filter(({ labels }) => Object.entries(selector).every(([key, value]) => labels[key] === value));
  const targetsOf = (service: string): string[] => {
    const { selector, ports } = find(objects, 'Service', service).spec;
    return selectedBy(selector).flatMap(({ name, spec }) =>
      ports.map(({ port, targetPort }: Manifest) => {
        expect(spec.containers[0].ports).toContainEqual({ name: targetPort, containerPort: port });
        return `${name}:${port}`;
      }),
    );
  };
  const ports = [9192, 9193, 9194, 9195];
  expect(targetsOf('winnow-kafka')).toEqual(ports.map((port) => `haproxy:${port}`));
  expect(targetsOf('winnow')).toEqual(names.map((name) => `${name}:7373`));
  for (const name of names) expect(targetsOf(name)).toEqual([7373, ...ports].map((port) => `${name}:${port}`));

  const guardedBy = (budget: string): string[] =>
    selectedBy(find(objects, 'PodDisruptionBudget', budget).spec.selector.matchLabels).map(({ name }) => name);
  expect([guardedBy('winnow'), guardedBy('winnow-haproxy')]).toEqual([names, ['haproxy']]);
  const [{ port: scraped }] = find(objects, 'ServiceMonitor').spec.endpoints;
  const monitored = objects.filter(({ spec }) => spec?.ports?.some(({ name }: Manifest) => name === scraped));
  expect(monitored).toEqual([find(objects, 'Service')]);
});

it("replaces HAProxy's pods when the number of replicas changes, but not for a setting or an image", async () => {
  const [before, scaled, upgraded] = await Promise.all(
    [{}, { replicas: 3 }, { image: { tag: 'next' }, settings: { log: { level: 'debug' } } }].map(
      async (changes) => find(await render({ ...HAPROXY, ...changes }), 'Deployment', 'winnow-haproxy').spec.template,
    ),
  );
  expect(scaled).not.toEqual(before);
  expect(upgraded).toEqual(before);
});

it('renders the values of an older release, which lack haproxy, and refuses a name too long for it', async () => {
  expect(find(await render({ haproxy: null, httpTls: null }), 'Deployment')).toBeDefined();
  await expect(render(HAPROXY, 'a'.repeat(46))).rejects.toThrow('at most 52 characters');
});

it.each<[string, object]>([
  ['haproxy.enabled is set, but no broker', { ...HAPROXY, settings: { kafka: null }, listener: { brokerPorts: null } }],
  ['Set haproxy.image', { haproxy: { enabled: true, image: null } }],
  ['replicas', { haproxy: { enabled: true, replicas: 0 } }],
  ['Set httpTls.secret', { httpTls: { mutual: true } }],
  ['Set serviceMonitor.tlsConfig if', { httpTls: { secret: 'https' } }],
  ['Set serviceMonitor.tlsConfig if', { serviceMonitor: HTTPS_VALUES.serviceMonitor }],
  ['Prometheus needs a client certificate', { ...HTTPS_VALUES, serviceMonitor: { tlsConfig: { serverName: 'a' } } }],
  ['Remove them from settings', { ...HTTPS_VALUES, settings: { http: { tls_cert: '/etc/own.pem' } } }],
  ['Set drainSeconds', { settings: { http: { drain_time: '1m' } } }],
  ['Set image.repository', { image: { repository: '' } }],
  ['Move the tag', { image: { repository: 'registry.example:5000/winnow:0.3.0' } }],
  ['image.tag must be text', { image: { tag: 20_261_227 } }],
  ['image.tag must be text', { image: { tag: 1.1 } }],
  [
    'secrets.values.schemas_registry_token must be text',
    { secrets: { values: { schemas_registry_token: 12_345_678 } } },
  ],
  ['secrets.values.brokers_main must be text', { secrets: { values: { brokers_main: ['a', 1e20] } } }],
  ['podAnnotations.scrape must be text', { podAnnotations: { scrape: true } }],
  ['nodeSelector.generation must be text', { nodeSelector: { generation: 5 } }],
  ['externalTrafficPolicy', { listener: { externalTrafficPolicy: 'local' } }],
  ['pullSecrets', { image: { pullSecrets: ['registry-login'] } }],
  ['replicaCount', { replicaCount: 3 }],
  ['brokerPorts', { listener: { brokerPorts: [9193, 9194] } }],
  ['as a name alone', { listener: { advertisedHost: 'winnow.example:9192' } }],
  ["can't share a SQLite file", { settings: { catalog: { file: '/var/lib/winnow/catalog.db' } } }],
  ["can't share a SQLite file", { ...SQLITE_VALUES, replicas: 2 }],
  ['mount a persistent volume', { ...SQLITE_VALUES, extraVolumeMounts: [] }],
  ['Rename data in extraVolumes', { extraVolumes: [{ name: 'data', emptyDir: {} }] }],
  ['Set serviceAccount.create', { serviceAccount: { annotations: { role: 'reader' } } }],
  ['from podLabels', { podLabels: { 'app.kubernetes.io/name': 'other' } }],
  ['podLabels.use must be text', { podLabels: { use: true } }],
  ['extraEnv.DEBUG must be text', { extraEnv: [{ name: 'DEBUG', value: 1 }] }],
  ['Remove WINNOW_HTTP_PORT', { extraEnv: [{ name: 'WINNOW_HTTP_PORT', value: '80' }] }],
  ['is also given in secrets', { extraEnv: [{ name: 'WINNOW_AUTH_KEYS_FILE', value: '/keys' }] }],
  ['Remove settings.http.host', { settings: { http: { host: '127.0.0.1' } } }],
  ['Give the secret continuation_keys', { secrets: { existingKeys: ['catalog_url', 'auth_keys'] } }],
  ['Give the secret auth_keys', { secrets: { existingKeys: ['catalog_url', 'continuation_keys'] } }],
  ['Give the secret catalog_url', { secrets: { existingKeys: ['auth_keys', 'continuation_keys'] } }],
  ['secrets.existing and secrets.existingKeys together', { secrets: { existing: '' } }],
  ['must be named SECTION_KEY', { secrets: { values: { brokerUrl: 'kafka:9092' } } }],
  ['is in both', { secrets: { values: { auth_keys: [] } } }],
  ['has a password', { settings: { kafka: { brokers: 'kafkas://user:password@kafka:9093' } } }],
  ['has a password or token', { settings: { stores: { main: ['iggys://iggy?ca=/ca.pem&token=abc'] } } }],
  ['which is no section', { settings: { 'views.hash_secret': 'abc' } }],
  ['which is no section', { settings: { brokers: ['kafka://kafka:9092'] } }],
  ['settings.views.hashSecret is no setting', { settings: { views: { hashSecret: 'abc' } } }],
  ['settings.auth.keys is nested too deeply', { settings: { auth: { keys: [{ name: 'abc' }] } } }],
  ['settings.schemas.registry is nested too deeply', { settings: { schemas: { registry: { token: 'abc' } } } }],
  ['settings.views.hash_secret must be text', { settings: { views: { hash_secret: 1234 } } }],
  ['Set listener.advertisedHost.', { settings: { kafka: { advertised_host: 'winnow.example' } } }],
  ['Set listener.brokerPorts', { listener: { brokerPorts: null } }],
  ['but no broker', { settings: { kafka: { broker: '' } } }],
  ['listener.serverNames is set, but no broker', { ...TLS_VALUES, settings: { kafka: { broker: '' } } }],
  ['Set listener.serverNames.', { settings: { kafka: { server_names: NAMES } } }],
  ['Remove listener.brokerPorts', { ...TLS_VALUES, listener: { serverNames: NAMES } }],
  ['listener.serverNames needs TLS', { listener: TLS_VALUES.listener }],
  ['{node} once and a dot', withNames('*.winnow.example')],
  ['{node} once and a dot', withNames('broker-{node}')],
  ['A port may follow', withNames(`${NAMES}:65536`)],
  ['serverNames', withNames([NAMES])],
  ['reaches the broker', { settings: { kafka: { allow_anonymous: false } } }],
  ['ClusterIP or LoadBalancer', { listener: { serviceType: 'ExternalName' } }],
  ['Give port 9192 a node port', { listener: { serviceType: 'NodePort' } }],
  ['Remove listener.nodePorts', { listener: { nodePorts: { 9192: 30092 } } }],
  ["the load balancer's name", { listener: { serviceType: 'LoadBalancer' } }],
  ['Set serviceMonitor.apiKeySecret', { serviceMonitor: { apiKeySecret: null } }],
])('refuses values that cannot work, with "%s"', async (message, changes) => {
  await expect(render(changes)).rejects.toThrow(message);
});
