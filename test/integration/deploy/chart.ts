/** Renders the Helm chart with the values of docs/operating/kubernetes.md. */
import { join } from 'node:path';
import { parse, parseAllDocuments } from 'yaml';
import { helmProgram } from '../../support/installed.js';
import { DEPLOY, Host, PAGE_BLOCKS, run } from './host.js';

/** A Kubernetes object, or a part of one. */
export type Manifest = ReturnType<typeof JSON.parse>;

export const CHART = join(DEPLOY, 'helm');
const PAGE_VALUES = PAGE_BLOCKS.find(({ file }) => file === 'winnow-values.yaml')!.text;
export const TLS_VALUES = parse(PAGE_BLOCKS.find(({ file }) => file === 'tls-values.yaml')!.text);
export const HTTPS_VALUES = parse(PAGE_BLOCKS.find(({ file }) => file === 'https-values.yaml')!.text);
export const CLOUD_VALUES = parse(PAGE_BLOCKS.find(({ file }) => file === 'cloud-values.yaml')!.text);
export const SQLITE_VALUES = {
  replicas: 1,
  secrets: { existingKeys: ['continuation_keys', 'auth_keys'] },
  settings: { catalog: { file: '/var/lib/winnow/catalog.db' } },
  extraVolumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'winnow' } }],
  extraVolumeMounts: [{ name: 'data', mountPath: '/var/lib/winnow' }],
};

/** Runs Helm with the page's values, and `changes` over them. */
export function helm(
  command: readonly string[],
  changes: object = {},
  chart = CHART,
  page = PAGE_VALUES,
): Promise<string> {
  const host = new Host();
  host.write('page.yaml', page);
  // Helm 4.2 ignores a last line of 4,096 bytes that has no line end.
  host.write('changes.yaml', `${JSON.stringify(changes)}\n`);
  // Helm must not find the user's own cluster.
  const env = { HOME: host.root, PATH: process.env['PATH'] };
  return run([helmProgram(), ...command, chart, '-f', 'page.yaml', '-f', 'changes.yaml'], { cwd: host.root, env });
}

export async function render(changes?: object, release = 'winnow'): Promise<Manifest[]> {
  return objectsIn(await helm(['template', release, '--namespace', 'logs'], changes));
}

/** Renders `values` without those of the page. */
export async function renderAlone(values: object): Promise<Manifest[]> {
  return objectsIn(await helm(['template', 'winnow'], values, CHART, ''));
}

function objectsIn(text: string): Manifest[] {
  return parseAllDocuments(text).map((document) => document.toJS());
}

export function withNames(serverNames: unknown): object {
  return { ...TLS_VALUES, listener: { ...TLS_VALUES.listener, serverNames } };
}

export function find(objects: Manifest[], kind: string, name = 'winnow'): Manifest {
  return objects.find((object) => object.kind === kind && object.metadata.name === name);
}
