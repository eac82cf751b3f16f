/** Installs the package with npm, as a user does. These tests need a registry, and the one from git builds everything. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, describe, expect, it } from 'vitest';
import { itHasTypesIn, itWorksIn, MANIFEST, PACK_MS_MAX, Project, ROOT, succeeds } from './project.js';

/** Long enough for a slow registry and a build. */
const INSTALL_MS_MAX = 600_000;

async function install(project: Project, parts: readonly string[], variables?: NodeJS.ProcessEnv): Promise<void> {
  const command = ['install', '--no-audit', '--no-fund', '--prefer-offline', ...parts];
  const { error } = await succeeds(project.run('npm', command, variables));
  expect(error).not.toContain('EBADENGINE');
  const tested = new Set(versionsIn(ROOT));
  expect(versionsIn(project.folder).filter((one) => !tested.has(one))).toEqual([`winnow@${MANIFEST.version}`]);
}

function versionsIn(folder: string): string[] {
  const { packages } = JSON.parse(readFileSync(join(folder, 'package-lock.json'), 'utf8'));
  const paths = Object.keys(packages).filter((path) => path !== '');
  return paths.map((path) => `${path.split('node_modules/').at(-1)}@${packages[path].version}`);
}

describe('installed from the tarball', () => {
  const packer = new Project();
  let tarball: string;
  beforeAll(async () => {
    ({ tarball } = await packer.pack());
  }, PACK_MS_MAX);

  describe('with the defaults', () => {
    const project = new Project();
    beforeAll(() => install(project, [tarball]), INSTALL_MS_MAX);
    itWorksIn(project);
  });

  describe('with --omit=optional', () => {
    const project = new Project();
    beforeAll(() => install(project, ['--omit=optional', tarball]), INSTALL_MS_MAX);
    itHasTypesIn(project);

    it("says how to install the native code that Kafka's records need", async () => {
      const file = join(ROOT, 'test/fixtures/kafka/magic1/00000000000000000000.log');
      const { code, out, error } = await project.winnow(['grep', '--verify', 'true', file]);
      expect({ code, out }).toEqual({ code: 2, out: '' });
      expect(error).toContain('Install Winnow again without --omit=optional');
    });
  });
});

describe('installed from a git URL on a machine without a compiler', () => {
  const project = new Project();
  beforeAll(async () => {
    // A new repository with the working tree's files, so that uncommitted changes are tested too.
    const repository = project.path('winnow.git');
    await succeeds(project.run('git', ['init', '--bare', repository]));
    const git = ['--git-dir', repository, '--work-tree', ROOT, '-c', 'user.name=test', '-c', 'user.email='];
    await succeeds(project.run('git', [...git, 'add', '--all']));
    await succeeds(project.run('git', [...git, 'commit', '--quiet', '--no-gpg-sign', '--message=Test']));
    const noCompiler = { CC: 'false', CXX: 'false' };
    await install(project, ['--allow-git=root', `git+${pathToFileURL(repository).href}`], noCompiler);
  }, INSTALL_MS_MAX + PACK_MS_MAX);
  itWorksIn(project);
  itHasTypesIn(project);
});
