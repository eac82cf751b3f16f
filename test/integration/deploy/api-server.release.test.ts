/** What a real Kubernetes API server makes of the chart, and of an upgrade from the chart of 0.9.0. */
import { expect, it } from 'vitest';
import { ROOT } from '../../docs/pages.js';
import { type ApiServer, startApiServer } from './api-server.js';
import { CLOUD_VALUES, helm, HTTPS_VALUES, type Manifest, render, SQLITE_VALUES, TLS_VALUES } from './chart.js';
import { Host, run } from './host.js';

const RELEASE = '00b8dad6';
/** A ServiceMonitor is the Prometheus Operator's kind, which this server doesn't know. */
const PLAIN = { serviceMonitor: { enabled: false } };
const HAPROXY = { ...PLAIN, haproxy: { enabled: true } };
const KINDS = [
  ...['Service', 'ServiceAccount', 'ConfigMap'].map((kind) => ({ apiVersion: 'v1', kind })),
  ...['Deployment', 'StatefulSet'].map((kind) => ({ apiVersion: 'apps/v1', kind })),
  { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget' },
];

function pathOf({ apiVersion, kind }: Manifest, namespace: string): string {
  return `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}/namespaces/${namespace}/${kind.toLowerCase()}s`;
}

/** Returns what others know the objects and their pods by. */
async function identitiesIn({ ask }: ApiServer, namespace: string): Promise<Manifest[]> {
  const lists = await Promise.all(KINDS.map((kind) => ask(pathOf(kind, namespace))));
  return lists
    .flatMap(({ items }) => items)
    .map(({ metadata: { name, uid }, spec: { selector, clusterIP, ports, template } = {} }: Manifest) => ({
      name,
      uid,
      selector,
      clusterIP,
      ports,
      account: template?.spec.serviceAccountName,
      user: template?.spec.securityContext,
    }));
}

it.each(['127.0.0.1', '::1'] as const)(
  'renders objects that a cluster at %s accepts as restricted, without a warning',
  async (address) => {
    const { ask } = await startApiServer(address);
    const labels = { 'pod-security.kubernetes.io/warn': 'restricted' };
    await ask('/api/v1/namespaces', { metadata: { name: 'logs', labels } });
    const check = (object: Manifest): Promise<Manifest> =>
      ask(`${pathOf(object, 'logs')}?dryRun=All&fieldValidation=Strict`, object);
    for (const values of [
      {},
      SQLITE_VALUES,
      { ...HAPROXY, ...TLS_VALUES },
      { httpTls: HTTPS_VALUES.httpTls },
      { ...HAPROXY, ...CLOUD_VALUES, podLabels: { team: 'logs' }, extraEnvFrom: [{ secretRef: { name: 'proxy' } }] },
      { listener: { serviceType: 'LoadBalancer', advertisedHost: 'winnow.example' } },
    ]) {
      for (const object of await render({ ...PLAIN, ...values })) await check(object);
    }
    const misspelt = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'winnow' }, date: {} };
    await expect(check(misspelt)).rejects.toThrow('unknown field');
  },
);

it("keeps the pods' identity in an upgrade from 0.9.0, and changes their account only while the values name one", async () => {
  const server = await startApiServer('127.0.0.1');
  const old = new Host();
  await run(['git', 'archive', '--output', old.path('chart.tar'), RELEASE, 'config/deploy/helm'], { cwd: ROOT });
  await run(['tar', '-xf', 'chart.tar'], { cwd: old.root });

  for (const [namespace, values] of Object.entries({ plain: PLAIN, haproxy: HAPROXY })) {
    const upgrade = ['upgrade', '--install', '--create-namespace', '-n', namespace, ...server.helmOptions, 'winnow'];
    const identitiesAfter = async (...call: Parameters<typeof helm>): Promise<Manifest[]> => {
      await helm(...call);
      return identitiesIn(server, namespace);
    };
    const before = await identitiesAfter(upgrade, values, old.path('config/deploy/helm'));
    // This leaves out the new chart's defaults.
    expect(await identitiesAfter([...upgrade, '--reuse-values'], values)).toEqual(before);
    expect(await identitiesAfter(upgrade, values)).toEqual(before);
    const withRole = await identitiesAfter(upgrade, { ...values, ...CLOUD_VALUES });
    expect(withRole.filter(({ account }) => account)).toMatchObject([{ name: 'winnow', account: 'winnow' }]);
    expect(await identitiesAfter(upgrade, values)).toEqual(before);
  }
});
