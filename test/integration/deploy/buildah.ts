/**
 * Builds and runs config/deploy/Dockerfile with Buildah, which needs no daemon. No image is pulled. The base image is
 * made of this machine's Node and npm, and of the few commands that the Dockerfile and the chart use.
 */
import { cpSync, existsSync, mkdirSync, realpathSync, symlinkSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { onTestFinished } from 'vitest';
import { ROOT } from '../../docs/pages.js';
import { findOnPath } from '../../support/installed.js';
import { type Command, Host, run, type Variables } from './host.js';

const BASE_COMMANDS = ['sh', 'env', 'find', 'chmod', 'ln', 'install', 'sleep'];
const CONTAINER = 'winnow';

/** One container of the image. It has a storage of its own, which is removed when the test ends. */
export class Container {
  private readonly host = new Host();
  private readonly buildah = [
    'buildah',
    '--storage-driver=vfs',
    `--root=${this.host.path('storage')}`,
    `--runroot=${this.host.path('state')}`,
  ];

  static async build(): Promise<Container> {
    const container = new Container();
    const { buildah } = container;
    // Without root, the image's files belong to ids that only Buildah may act as, so Buildah must remove them.
    onTestFinished(async () => {
      await run([...buildah, 'rm', '--all']);
      await run([...buildah, 'rmi', '--all']);
    });
    await container.buildBase();
    const cache = (await run(['npm', 'config', 'get', 'cache'])).trim();
    const files = ['--file=config/deploy/Dockerfile', '--ignorefile=config/deploy/Dockerfile.dockerignore'];
    const base = ['--build-arg=NODE_IMAGE=localhost/base', '--pull-never', `--volume=${cache}:/tmp/npm-cache`];
    // Only Docker's format keeps a HEALTHCHECK.
    await run([...buildah, 'build', '--isolation=chroot', '--format=docker', ...files, ...base, '--tag=winnow', ROOT], {
      cwd: ROOT,
    });
    await run([...buildah, 'from', '--pull-never', `--name=${CONTAINER}`, 'localhost/winnow']);
    return container;
  }

  /** Returns the image's `Entrypoint`, `Cmd`, `User` and so on. */
  async config(): Promise<ReturnType<typeof JSON.parse>> {
    return JSON.parse(await run([...this.buildah, 'inspect', CONTAINER])).Docker.config;
  }

  /** Returns the command that runs `inner` in the container. `volumes` maps the container's folders to this machine's. */
  command(inner: Command, variables: Variables = {}, volumes: Variables = {}): string[] {
    const env = Object.entries(variables).map(([name, value]) => `--env=${name}=${value}`);
    const mounts = Object.entries(volumes).map(([inside, outside]) => `--volume=${outside}:${inside}`);
    return [
      ...this.buildah,
      'run',
      '--isolation=chroot',
      '--cap-drop=ALL',
      ...env,
      ...mounts,
      CONTAINER,
      '--',
      ...inner,
    ];
  }

  private async buildBase(): Promise<void> {
    const { host, buildah } = this;
    const copy = (from: string, to: string): void =>
      cpSync(realpathSync(from), host.path(`base/${to}`), { recursive: true });
    const programs = BASE_COMMANDS.map((name) => [findOnPath(name)!, `/usr/bin/${name}`] as const);
    for (const [from, to] of [...programs, [process.execPath, '/usr/local/bin/node'] as const]) {
      copy(from, to);
      for (const [library] of (await run(['ldd', from])).matchAll(/\/\S+/g)) {
        // Without an ld.so.cache, the loader searches only the default folders. So a library from /opt goes to /usr/lib.
        copy(library, /^(\/usr)?\/lib/.test(library) ? library : `/usr/lib/${basename(library)}`);
        // The bundler's native module also needs this part of the C library.
        const realTime = library.replace(/libc\.so\.6$/, 'librt.so.1');
        if (realTime !== library) copy(realTime, realTime);
      }
    }
    copy(dirname(dirname(realpathSync(findOnPath('npm')!))), '/usr/local/lib/npm');
    symlinkSync('../lib/npm/bin/npm-cli.js', host.path('base/usr/local/bin/npm'));
    symlinkSync('usr/bin', host.path('base/bin'));
    mkdirSync(host.path('base/tmp'));

    // npm finds the packages in this machine's cache. For any others, it uses this machine's registry.
    const registry = (await run(['npm', 'config', 'get', 'registry'])).trim();
    const npmrc = ['cache=/tmp/npm-cache', 'prefer-offline=true', 'update-notifier=false', `registry=${registry}`];
    const authorities = process.env['NODE_EXTRA_CA_CERTS'];
    if (authorities !== undefined && existsSync(authorities)) {
      copy(authorities, '/usr/local/etc/ca.pem');
      npmrc.push('cafile=/usr/local/etc/ca.pem');
    }
    host.write('base/usr/local/etc/npmrc', npmrc.join('\n'));
    host.write('Basefile', 'FROM scratch\nCOPY . /\nENV PATH=/usr/local/bin:/usr/bin\n');
    await run(['chmod', '-R', 'a+rX', host.path('base')]);
    await run([
      ...buildah,
      'build',
      '--isolation=chroot',
      `--file=${host.path('Basefile')}`,
      '--tag=base',
      host.path('base'),
    ]);
  }
}
