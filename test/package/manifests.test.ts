/** One command sets the version in every package of the repository, and none of them can be published by accident. */
import { parse as parseToml } from 'smol-toml';
import { expect, it } from 'vitest';
import { parse as parseYaml } from 'yaml';
import { versionFiles } from '../../src/build/version-files.js';
import { VERSION } from '../../src/core/version.js';
import { read } from '../docs/pages.js';

const MANIFEST = JSON.parse(read('package.json'));

/** Reads each file as its own tools do, so this doesn't rest on the patterns that write the version. */
function versionsIn(textOf: (path: string) => string): string[] {
  const chart = parseYaml(textOf('config/deploy/helm/Chart.yaml'));
  const toml = (path: string): any => parseToml(textOf(path));
  const crates: { name: string; version: string }[] = toml('src/rust/Cargo.lock').package;
  return [
    chart.version,
    chart.appVersion,
    toml('src/python/pyproject.toml').project.version,
    toml('src/rust/Cargo.toml').package.version,
    crates.find(({ name }) => name === 'winnow-client')!.version,
  ];
}

it('the code, the lock files, the clients and the chart have the version of package.json', () => {
  const lock = JSON.parse(read('package-lock.json'));
  const versions = [VERSION, lock.version, lock.packages[''].version, ...versionsIn(read)];
  expect([...new Set(versions)]).toEqual([MANIFEST.version]);
});

it('a new version replaces the old one in every file, and changes nothing else', () => {
  const updates = versionFiles('77.10.0');
  expect([...new Set(versionsIn((path) => updates[path]!(read(path))))]).toEqual(['77.10.0']);
  for (const [path, update] of Object.entries(updates)) {
    expect(update(read(path)), path).toContain('77.10.0');
    expect(update(read(path)).replaceAll('77.10.0', MANIFEST.version), path).toBe(read(path));
  }
});

it('a file that has lost its version is refused, because it would go stale unnoticed', () => {
  expect(() => versionFiles()['src/rust/Cargo.toml']!('[package]\n')).toThrow('src/rust/Cargo.toml names no version');
});

it('npm, PyPI and crates.io would each refuse our package', () => {
  expect(MANIFEST.private).toBe(true);
  expect(parseToml(read('src/python/pyproject.toml'))).toMatchObject({
    project: { classifiers: expect.arrayContaining(['Private :: Do Not Upload']) },
  });
  expect(parseToml(read('src/rust/Cargo.toml'))).toMatchObject({ package: { publish: false } });
});

it('leaves an install no choice of version: each library is packed with Winnow, or pinned', () => {
  const { packages } = JSON.parse(read('package-lock.json'));
  const needsOf = (entry: any): object => ({
    ...entry.dependencies,
    ...entry.optionalDependencies,
    ...entry.peerDependencies,
  });
  const open = Object.values<any>(packages)
    .filter(({ dev, inBundle }) => !dev && !inBundle)
    .flatMap((entry) => Object.entries(needsOf(entry)))
    .filter(([name, range]) => !/^\d+\.\d+\.\d+$/.test(range) && !(name in needsOf(MANIFEST)));
  expect(open).toEqual([]);
});

it('packs no library for one platform', () => {
  const { packages } = JSON.parse(read('package-lock.json'));
  const packed = Object.keys(packages).filter((path) => packages[path].inBundle);
  expect(packed).toContain('node_modules/fastify');
  expect(packed.filter((path) => packages[path].os)).toEqual([]);
});
