/** Gives a process the files and variables of the chart's pod. */
import { mkdirSync, symlinkSync } from 'node:fs';
import { expect } from 'vitest';
import { read } from '../../docs/pages.js';
import { find, type Manifest } from './chart.js';
import type { Host, Variables } from './host.js';

/** The absolute paths in settings, also those in a URL's options. */
export const POD_PATHS = /(?<![\w.])\/(?:etc|var|run)\/[\w./-]+/g;

/** A container gets the `ENV` of its image, unless the pod has a variable of the same name. */
const IMAGE_VARIABLES = [
  ...read('config/deploy/Dockerfile')
    .split(/^FROM /m)
    .at(-1)!
    .replaceAll('\\\n', '')
    .matchAll(/^ENV (.*)$/gm),
]
  .flatMap(([, pairs]) => pairs!.split(/ +/))
  .map((pair) => pair.split('='));

/** Moves those paths below the host's root. */
export function relocate(host: Host, text: string): string {
  return text.replaceAll(POD_PATHS, (path) => (path.startsWith(host.root) ? path : host.path(path)));
}

export function podOf(objects: Manifest[]): Manifest {
  return find(objects, 'Deployment').spec.template;
}

/** Returns the files of a volume. `own` holds the keys of the user's own Secret. */
function filesOf({ configMap, projected }: Manifest, objects: Manifest[], own: Variables): [string, string][] {
  if (configMap !== undefined) return Object.entries(find(objects, 'ConfigMap', configMap.name).data);
  return (projected?.sources ?? []).flatMap(({ secret: { name, items } }: Manifest) =>
    items === undefined
      ? Object.entries<string>(find(objects, 'Secret', name).data).map(([key, value]) => [key, atob(value)])
      : items.map(({ key, path }: Manifest) => [path, own[key]]),
  );
}

/** For a plain process, whose paths all lie below the host's root. Returns the variables of the pod and of its image. */
export function mountPod(host: Host, objects: Manifest[], own: Variables): Variables {
  writeVolumes(host, objects, own, (text) => relocate(host, text), 0o440);
  return { ...Object.fromEntries(IMAGE_VARIABLES), ...variablesOf(objects, (value) => host.local(value)) };
}

/** For a container, which keeps the chart's paths. `volumes` gives the host's folder for each of the container's. */
export function mountPodForContainer(
  host: Host,
  objects: Manifest[],
  own: Variables,
): { variables: Variables; volumes: Variables } {
  // The kubelet would give the files to the pod's group. Only root could do that here, so all may read them.
  writeVolumes(host, objects, own, (text) => text, 0o444);
  const paths: string[] = podOf(objects).spec.containers[0].volumeMounts.map(({ mountPath }: Manifest) => mountPath);
  for (const path of paths) mkdirSync(host.path(path), { recursive: true });
  return {
    variables: variablesOf(objects, (value) => value),
    volumes: Object.fromEntries(paths.map((path) => [path, host.path(path)])),
  };
}

/** Writes the pod's volumes as the kubelet does, with each file a link through `..data`. */
function writeVolumes(
  host: Host,
  objects: Manifest[],
  own: Variables,
  movePaths: (text: string) => string,
  mode: number,
): void {
  const { containers, volumes } = podOf(objects).spec;
  for (const { name, mountPath } of containers[0].volumeMounts) {
    const volume = volumes.find((one: Manifest) => one.name === name);
    const files = filesOf(volume, objects, own);
    for (const [file, text] of files) {
      host.write(`${mountPath}/..2026_01_01/${file}`, movePaths(text), mode);
      symlinkSync(`..data/${file}`, host.path(`${mountPath}/${file}`));
    }
    if (files.length > 0) symlinkSync('..2026_01_01', host.path(`${mountPath}/..data`));
  }
}

function variablesOf(objects: Manifest[], movePaths: (text: string) => string): Variables {
  const [{ env, resources }] = podOf(objects).spec.containers;
  const valueOf = ({ value, valueFrom }: Manifest): string => {
    if (value !== undefined) return movePaths(value);
    const { name, key } = valueFrom.secretKeyRef ?? {};
    if (name !== undefined) return atob(find(objects, 'Secret', name).data[key]);
    expect(valueFrom.resourceFieldRef).toEqual({ resource: 'requests.cpu', divisor: '1' });
    return String(resources.requests.cpu);
  };
  return Object.fromEntries([
    ...objects.filter(({ kind }) => kind === 'Service').flatMap(injectedFor),
    ...env.map((variable: Manifest) => [variable.name, valueOf(variable)]),
  ]);
}

/** Returns the variables that Kubernetes gives every pod in the namespace of this Service. */
function injectedFor({ metadata, spec: { ports } }: Manifest): string[][] {
  const ip = '127.0.0.1';
  return [
    ['SERVICE_HOST', ip],
    ['SERVICE_PORT', ports[0].port],
    ['PORT', `tcp://${ip}:${ports[0].port}`],
    ...ports.flatMap(({ name, port }: Manifest) => [
      [`SERVICE_PORT_${name}`, port],
      [`PORT_${port}_TCP`, `tcp://${ip}:${port}`],
      [`PORT_${port}_TCP_PROTO`, 'tcp'],
      [`PORT_${port}_TCP_PORT`, port],
      [`PORT_${port}_TCP_ADDR`, ip],
    ]),
  ].map(([name, value]) => [`${metadata.name}_${name}`.toUpperCase().replaceAll('-', '_'), String(value)]);
}
