/**
 * Writes `dist/bundle/NOTICES.txt`, with the licence of every library that was copied into the bundle.
 *
 * The list comes from the files that the bundler read, so a new library can't be forgotten.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BUNDLE, ROOT } from './paths.js';

const LIBRARY_FOLDER = /^.*[\\/]node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/;

/** `sources` are the paths of the bundled files. Throws if a library has no licence text. */
export function writeNotices(sources: readonly string[]): void {
  const folders = new Set(sources.flatMap((source) => LIBRARY_FOLDER.exec(source)?.[0] ?? []));
  const notices = [...folders].sort().map(noticeOf);
  const opening = 'The files in this folder contain code from the following libraries.';
  writeFileSync(join(BUNDLE, 'NOTICES.txt'), `${[opening, ...notices].join(`\n\n${'='.repeat(80)}\n`)}\n`);
}

function noticeOf(folder: string): string {
  const { name, version, license }: Record<string, string> = JSON.parse(read(join(folder, 'package.json')));
  const files = readdirSync(folder).filter((file) => /^(licen[cs]e|notice|copying)/i.test(file));
  const texts = files.map((file) => read(join(folder, file)));
  // Some packages of AWS's SDK only name this licence. Its text is the same for everyone.
  if (texts.length === 0 && license === 'Apache-2.0') texts.push(read(join(ROOT, 'LICENSE')));
  if (texts.length === 0) throw new Error(`${name} has no licence text to bundle. Move it to "dependencies".`);
  return [`${name} ${version}: ${license}`, ...texts].join('\n\n');
}

function read(path: string): string {
  return readFileSync(path, 'utf8').trim();
}
