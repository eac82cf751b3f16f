/**
 * The files that repeat the version of `package.json`. `npm version` writes it into them through `npm run generate`
 * (docs/internals/release.md).
 */
import { createRequire } from 'node:module';

/** Resolving by the package's own name finds the same `package.json` from `src` and from `dist`. */
const MANIFEST: { version: string } = createRequire(import.meta.url)('winnow/package.json');

/** Each pattern matches only the version itself, and not that of a dependency or of an earlier release. */
const VERSION_PATTERNS: Readonly<Record<string, RegExp>> = {
  'config/deploy/Dockerfile': /(?<= -t winnow:)\S+/g,
  'config/deploy/helm/Chart.yaml': /(?<=^(?:version|appVersion): ).+/gm,
  'docs/operating/deploy.md': /(?<=registry\.example\/winnow:)\d[\w.+-]*\w/g,
  'docs/operating/install.md': /(?<=winnow-)\d\S*(?=\.tgz)/g,
  'src/core/version.ts': /(?<=VERSION = ')[^']+/g,
  'src/python/pyproject.toml': /(?<=^name = "winnow-client"\nversion = ")[^"]+/gm,
  'src/rust/Cargo.lock': /(?<=^name = "winnow-client"\nversion = ")[^"]+/gm,
  'src/rust/Cargo.toml': /(?<=^name = "winnow-client"\nversion = ")[^"]+/gm,
};

/** Returns the entries of these files for `GENERATED_FILES`. Each throws if its file no longer names a version. */
export function versionFiles(version: string = MANIFEST.version): Record<string, (present: string) => string> {
  const entries = Object.entries(VERSION_PATTERNS).map(([path, place]) => {
    const update = (present: string): string => {
      if (present.search(place) < 0)
        throw new Error(`${path} names no version. Change its pattern in src/build/version-files.ts.`);
      return present.replace(place, version);
    };
    return [path, update] as const;
  });
  return Object.fromEntries(entries);
}
