/** Reads the documentation for its tests: pages, their sections and their code blocks. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const ROOT = join(import.meta.dirname, '../..');

export interface Block {
  readonly language: string;
  /** From `file=NAME` after the language: the reader saves the block under this name. */
  readonly file: string | undefined;
  /** From `source=PATH` after the language: the block quotes this file of the repository. */
  readonly source: string | undefined;
  readonly text: string;
}

const BLOCK = /^```(\w*)(?: file=(\S+))?(?: source=(\S+))?\n([\s\S]*?)^```$/gm;

/** The pages whose examples run. */
export const GUIDES: readonly string[] = ['README.md', 'bench/README.md', ...pagesIn('docs')];
export const CONTRACTS: readonly string[] = pagesIn('docs/contract');
/** The pages that a forge shows to contributors. */
export const FORGE_PAGES: readonly string[] = pagesIn('.github');
export const PAGES: readonly string[] = [...GUIDES, ...FORGE_PAGES, 'CHANGELOG.md'];

function pagesIn(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => `${folder}/${name}`);
}

export function read(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8');
}

/** Returns a page without its code blocks. */
export function proseOf(page: string): string {
  return read(page).replace(BLOCK, '');
}

/** Returns the prose between a heading and the next heading of any level. */
export function sectionOf(page: string, heading: string): string {
  const [, rest] = proseOf(page).split(`# ${heading}\n`);
  if (rest === undefined) throw new Error(`${page} has no heading "${heading}"`);
  return rest.split('\n#')[0]!;
}

export function blocksOf(page: string): Block[] {
  return blocksIn(read(page));
}

/** Returns the blocks between a heading of the second level and the next such heading. */
export function blocksUnder(page: string, heading: string): Block[] {
  const [, rest] = read(page).split(`\n## ${heading}\n`);
  if (rest === undefined) throw new Error(`${page} has no heading "${heading}"`);
  return blocksIn(rest.split('\n## ')[0]!);
}

function blocksIn(markdown: string): Block[] {
  return [...markdown.matchAll(BLOCK)].map(([, language, file, source, text]) => ({
    language: language!,
    file,
    source,
    text: text!,
  }));
}

/** True for a block of npm commands only. Running those here would install, build and start these tests again. */
export function isNpmBlock({ language, text }: Block): boolean {
  return language === 'sh' && /^(npm .*\n)+$/.test(text);
}
