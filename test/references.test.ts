/** Comments cite only pages and headings that exist, and the docs name only files that exist. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, it } from 'vitest';

const ROOT = resolve(import.meta.dirname, '..');
const textOf = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

function filesOf(folders: readonly string[], ending: RegExp): string[] {
  return folders
    .flatMap((folder) => readdirSync(join(ROOT, folder), { recursive: true }).map((name) => `${folder}/${name}`))
    .filter((path) => ending.test(path) && path !== 'test/references.test.ts');
}

/** A page, then any number of sections, each with or without headings in quotes: `docs/a.md §1 "Stops", §4`. */
const REFERENCE = /(?<![\w/])(docs\/[\w/-]+\.md)((?:,? (?:and )?(?:§\d+(?:–\d+)?|"[A-Z][^"]*"))*)/g;

function isThere(page: string, places: string): boolean {
  if (!existsSync(join(ROOT, page))) return false;
  const sections = textOf(page).split(/^(?=## )/m);
  let text: string | undefined = sections.join('');
  for (const [, heading, number] of places.matchAll(/"([^"]+)"|(\d+)/g)) {
    if (number !== undefined) text = sections.find((section) => section.startsWith(`## ${number}. `));
    if (text === undefined || (heading !== undefined && !text.includes(`# ${heading}`))) return false;
  }
  return true;
}

it('every reference in the code points to a heading that exists', () => {
  const faults = filesOf(['src', 'workers', 'test', 'bench', 'examples'], /\.(tsx?|py|rs)$/).flatMap((path) => {
    const text = textOf(path).replaceAll(/\n\s*(\*|\/\/) /g, ' ');
    const wrong = [...text.matchAll(REFERENCE)].filter(([, page, places]) => !isThere(page!, places!));
    const withoutPage = text.replaceAll(REFERENCE, '').matchAll(/§(?<!RFC \d+,? §)\d.{0,30}/g);
    return [...wrong, ...withoutPage].map(([reference]) => `${path}: ${reference}`);
  });
  expect(faults).toEqual([]);
});

it('every file of the repository that the docs name exists', () => {
  const faults = filesOf(['docs'], /\.md$/).flatMap((page) =>
    [...textOf(page).matchAll(/`((?:src|workers|test|bench|config)\/[a-z0-9/.-]*)`/g)]
      .filter(([, path]) => !existsSync(join(ROOT, path!)))
      .map(([, path]) => `${page}: ${path}`),
  );
  expect(faults).toEqual([]);
});
