/** Renders the Helm chart with the values of docs/operating/kubernetes.md. */
import { join } from 'node:path';
import { parse, parseAllDocuments } from 'yaml';
import { helmProgram } from '../../support/installed.js';
import { DEPLOY, Host, PAGE_BLOCKS, run } from './host.js';

/** A Kubernetes object, or a part of one. */
export type Manifest = ReturnType<typeof JSON.parse>;

export const CHART = join(DEPLOY, 'helm');
export const TLS_VALUES = parse(PAGE_BLOCKS.find(({ file }) => file === 'tls-values.yaml')!.text);

/** Runs Helm with the page's values, and `changes` over them. */
export function helm(command: readonly string[], changes: object = {}, chart = CHART): Promise<string> {
  const host = new Host();
  host.write('page.yaml', PAGE_BLOCKS.find(({ file }) => file === 'winnow-values.yaml')!.text);
  host.write('changes.yaml', JSON.stringify(changes));
  return run([helmProgram(), ...command, chart, '-f', 'page.yaml', '-f', 'changes.yaml'], { cwd: host.root });
}

export async function render(changes?: object, release = 'winnow'): Promise<Manifest[]> {
  const text = await helm(['template', release, '--namespace', 'logs'], changes);
  return parseAllDocuments(text).map((document) => document.toJS());
}

export function withNames(serverNames: unknown): object {
  return { ...TLS_VALUES, listener: { ...TLS_VALUES.listener, serverNames } };
}

export function find(objects: Manifest[], kind: string, name = 'winnow'): Manifest {
  return objects.find((object) => object.kind === kind && object.metadata.name === name);
}
