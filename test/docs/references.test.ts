/** Checks what the documentation points to or quotes: links, file paths, npm scripts, code and configurations. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { entriesIn } from '../../src/cli/apply/catalog-file.js';
import { loadConfig } from '../../src/config/load.js';
import { readLoginsFile } from '../../src/config/logins-file.js';
import { blocksOf, FORGE_PAGES, GUIDES, PAGES, proseOf, read, ROOT, sectionOf } from './pages.js';

const { scripts } = JSON.parse(read('package.json')) as { scripts: Record<string, string> };

const FIGURE = /(\d+(?:[.,]\d+)*)/g;

interface Link {
  readonly path: string;
  readonly anchor: string | undefined;
}

/** Every file that it names holds a password. */
function loginsIn(text: string): number {
  const settings = { logins_file: '/logins.toml', broker: { addresses: [] } };
  return readLoginsFile(settings, (_, path) => Buffer.from(path === settings.logins_file ? text : 'secret')).size;
}

function captures(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, captured]) => captured!);
}

/** Returns the target of each link, with its path relative to the repository. */
function linksOf(page: string): Link[] {
  return captures(proseOf(page).replace(/`[^`\n]*`/g, ''), /\]\((?!https?:)(.*?)\)/g).map((target) => {
    const [path, anchor] = target.split('#');
    return { path: path === '' ? page : join(dirname(page), path!), anchor };
  });
}

/** For example, the heading "Read Iggy's data folder" has the anchor `read-iggys-data-folder`. */
function anchorsOf(page: string): string[] {
  return captures(proseOf(page), /^(#+ .*)$/gm).map(anchorOf);
}

function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/^#+ |[^\w -]/g, '')
    .replaceAll(' ', '-');
}

function isBroken({ path, anchor }: Link): boolean {
  return !existsSync(join(ROOT, path)) || (anchor !== undefined && !anchorsOf(path).includes(anchor));
}

it.each(PAGES)('%s links to files and headings that exist', (page) => {
  expect(linksOf(page).filter(isBroken)).toEqual([]);
});

it.each(PAGES)("%s never fetches the stranger's package that is named winnow on the npm registry", (page) => {
  const fetches = /\b(?:npx|npm (?:exec|x|install|i|add))\s+(?:-\S*\s+)*winnow(?![\w.-])/g;
  expect(read(page).match(fetches)).toBeNull();
});

it('the index links to every page', () => {
  const index = 'docs/README.md';
  const linked = linksOf(index).map(({ path }) => path);
  expect(PAGES.filter((page) => page.startsWith('docs/') && page !== index && !linked.includes(page))).toEqual([]);
});

it("settings, deployment files and the forge's files point to pages and headings that exist", () => {
  const files = ['config', '.github']
    .flatMap((folder) => readdirSync(join(ROOT, folder), { recursive: true, withFileTypes: true }))
    .filter((one) => one.isFile());
  const text = files.map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8')).join('\n');
  const targets = captures(text, /(docs\/[\w/-]+\.md(?:#[\w-]+)?)/g).map((target) => target.split('#'));
  expect(targets.length).toBeGreaterThan(10);
  expect(targets.map(([path, anchor]) => ({ path: path!, anchor })).filter(isBroken)).toEqual([]);
});

it.each([
  ['authentication', 'operating/access-control.md'],
  ['authorization', 'operating/access-control.md'],
  ['RBAC', 'operating/access-control.md'],
  ['mTLS', 'guides/kafka-listener.md'],
  ['PII', 'guides/hide-fields.md'],
  ['masking', 'guides/hide-fields.md'],
  ['proxy', 'guides/kafka-listener.md'],
  ['latency', 'operating/performance.md'],
  ['throughput', 'operating/performance.md'],
  ['high availability', 'operating/replicas.md'],
  ['multi-tenancy', 'guides/multi-tenancy.md'],
  ['troubleshooting', 'guides/on-call.md'],
])('a search of the index for "%s" leads to %s', (term, page) => {
  expect(read('docs/README.md')).toMatch(new RegExp(`${term}.*\\(${page}\\)`, 'i'));
});

it("each of the README's figures stands in the section of the page on performance that it links to", () => {
  const page = 'docs/operating/performance.md';
  const sections = read(page).split(/^(?=#+ )/m);
  const claims = read('README.md')
    .split('\n')
    .filter((line) => line.includes(`${page}#`));
  expect(claims.length).toBeGreaterThan(5);
  for (const claim of claims) {
    const [anchor] = captures(claim, /performance\.md#([\w-]+)/g);
    const section = sections.find((text) => anchorOf(text.split('\n')[0]!) === anchor)!;
    const figures = captures(claim.replaceAll(/\]\(.*?\)/g, ''), FIGURE);
    expect(figures, claim).not.toEqual([]);
    expect(captures(section, FIGURE), claim).toEqual(expect.arrayContaining(figures));
  }
  const rows = sectionOf('README.md', 'Speed').match(/^\|.*\d.*$/gm)!;
  expect(claims).toEqual(expect.arrayContaining(rows));
});

describe.each([...GUIDES, ...FORGE_PAGES])('%s', (page) => {
  it('names files and npm scripts that exist', () => {
    const paths = captures(proseOf(page), /`((?:src|test|bench|workers|examples|\.ci|\.github)\/[a-z0-9./-]*)`/g);
    expect(paths.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
    expect(captures(read(page), /npm run ([\w:]+)/g).filter((name) => !(name in scripts))).toEqual([]);
  });

  it('has only code blocks that are run, loaded or quoted from tested files', () => {
    // The install.release.test.ts of test/integration/python and test/integration/rust run those guides' examples.
    const languages = ['sh', 'text', '', ...captures(page, /^docs\/guides\/(python|rust)\.md$/g)];
    for (const { language, file, source, text } of blocksOf(page)) {
      if (source !== undefined) expect(read(source), `the quote from ${source}`).toContain(text);
      else if (/^\[(filters|groups|views)\./.test(text)) expect(entriesIn(text).size, text).toBeGreaterThan(0);
      else if (file === 'logins.toml') expect(loginsIn(text), text).toBeGreaterThan(0);
      else if (language === 'toml') expect(() => loadConfig(text, {}), text).not.toThrow();
      else if (file === undefined) expect(languages, `add file= or source= to:\n${text}`).toContain(language);
    }
  });
});
