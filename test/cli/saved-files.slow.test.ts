/** Files as editors and shells save them give the same result, or a message that names the cause. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { restoreCatalog } from '../../src/server/catalog/backup.js';
import { readText } from '../../src/cli/command-output.js';
import { readLoginFile } from '../../src/config/tls-files.js';
import { savedText } from '../../src/core/saved-text.js';
import { tokenFor } from '../../src/connectors/kafka/client/tokens.js';
import { sourceOf } from '../../src/connectors/registry/schema-folder.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';
import { runHere } from './run-here.js';

afterAll(removeFolders);

const fileWith = (content: string | Buffer): string => writeUnder(newFolder(), 'saved', content);
const marked = (text: string): Buffer => Buffer.from(`\uFEFF${text}`);
const inUtf16 = (text: string): Buffer => Buffer.from(`\uFEFF${text}`, 'utf16le');

describe.each([
  ['UTF-8 with a byte order mark', marked],
  ['UTF-16LE', inUtf16],
  ['UTF-16BE', (text: string) => inUtf16(text).swap16()],
])('%s', (_, saved) => {
  it('is the same filter', () => {
    expect(readText(fileWith(saved('name == "José 🦊"\r\n')))).toBe('name == "José 🦊"\r\n');
  });

  it('is the same Avro schema, PEM file and token', async () => {
    expect(sourceOf(saved('"int"'), { kind: 'avro' }, 'a')).toEqual({ kind: 'avro', schema: '"int"' });
    expect(String(readLoginFile('ca', fileWith(saved('-----BEGIN'))))).toBe('-----BEGIN');
    const login = { mechanism: 'oauthbearer', source: { file: fileWith(saved('a.b.c\r\n')) } } as const;
    expect((await tokenFor(login)).text).toBe('a.b.c');
  });
});

it('converts a filter, and tests a sample, that begin with a byte order mark', async () => {
  const converted = await runHere(['convert', '--from', 'cel', '--to', 'laser', fileWith(marked('a == 1'))]);
  expect(converted).toMatchObject({ code: 0, out: expect.stringContaining('"a"') });
  const tested = await runHere(['test', '--where', 'a == 1', '--payload', fileWith(inUtf16('{"a":1}'))]);
  expect(tested).toMatchObject({ code: 0, error: expect.stringContaining('without its byte order mark') });
});

it('keeps the mark of a .proto file, which its recorded hash covers', () => {
  expect(sourceOf(marked('message A {}'), { kind: 'proto_text' }, 'a')).toMatchObject({ text: '\uFEFFmessage A {}' });
});

it('restores a backup with a byte order mark, and names UTF-16', async () => {
  const backup = readFileSync(join(import.meta.dirname, '../fixtures/release-0.2.0/catalog-backup.jsonl'), 'utf8');
  const restore = (bytes: Buffer) => restoreCatalog({ file: join(newFolder(), 'c.db'), url: '' }, fileWith(bytes));
  expect(await restore(marked(backup.replaceAll('\n', '\r\n')))).toBe(7);
  await expect(restore(inUtf16(backup))).rejects.toThrow('UTF-16');
});

it.each([
  [Buffer.from('a\r\nb\r\nKöln', 'latin1'), 'is not UTF-8. Save it as UTF-8'],
  [Buffer.from('a = 1', 'utf16le'), 'UTF-16 without a byte order mark'],
  [inUtf16('a').subarray(0, -1), 'damaged UTF-16'],
  [inUtf16('\uD83Ea'), 'damaged UTF-16'],
  [Buffer.from('fffe000061000000', 'hex'), 'UTF-32'],
])('guesses no encoding: case %#', (bytes, fault) => {
  expect(savedText(bytes)).toEqual({ fault: expect.stringContaining(fault) });
});
