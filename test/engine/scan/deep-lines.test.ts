/** A continuation resumes deep in a stored file of JSON lines without reading it from the start. */
import { appendFileSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { openFile } from '../../../src/engine/source/files/stored-file.js';
import { newRunner, scanned } from '../../support/scan/scan-harness.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-lines-'));
const path = join(folder, 'lines');
const runner = newRunner({ openSegment: () => openFile(path) });
const filter = { v: 1, evaluator_version: 1, codec: 'json', expr: { present: 'n' } };
const lines = (count: number, end = '\n') => Array.from({ length: count }, (_, n) => `{"n":${n}}${end}`).join('');

function page(start: object, segment = {}) {
  const segments = [{ format: 'ndjson', store: 'data', path: 'lines', ...segment }];
  const request = {
    v: 1,
    source: { stream: 's', topic: 't' },
    partition_id: 0,
    segments,
    filters: [{ id: 'f', filter_text: JSON.stringify(filter) }],
  };
  const { pages, counters } = scanned([runner], { ...request, start, count: 3 }, { encoding: 'json' });
  const { continuation, records, stop, fault } = pages[0]!;
  const read = counters.reduce((sum, { recordsScanned }) => sum + recordsScanned, 0);
  return { next: { continue: continuation }, found: { records, stop, fault }, read };
}

beforeEach(() => writeFileSync(path, lines(3000)));
afterAll(() => rmSync(folder, { recursive: true }));

describe('a continuation deep in JSON lines', () => {
  it.each(['\n', '\r\n', '\n \n'])('reads only its own page, with lines that end in %j', (end) => {
    writeFileSync(path, `\ufeff${lines(3000, end)}`);
    const third = page(page(page({ offset: 2000 }).next).next);
    expect(third).toMatchObject({ found: page({ offset: 2006 }).found, read: 4 });
  });

  it('keeps its place while it waits at the end of a growing file', () => {
    const idle = page(page(page({ offset: 2999 }).next).next);
    appendFileSync(path, lines(2));
    expect(page(idle.next)).toMatchObject({ found: page({ offset: 3000 }).found, read: 3 });
  });

  it('stops at the same bad line again', () => {
    appendFileSync(path, '{\n');
    expect(page(page({ offset: 2999 }).next)).toMatchObject({ found: { fault: { offset: 3000 } }, read: 1 });
  });

  it('counts from the start if the file was rewritten, cut or replaced, or is numbered differently', () => {
    const { next } = page({ offset: 2000 });
    const expectCounted = (segment = {}) =>
      expect(page(next, segment).found).toEqual(page({ offset: 2003 }, segment).found);
    expectCounted({ base_offset: 1 });
    writeFileSync(path, lines(3000).replace('{"n":1500}\n', ''));
    expectCounted();
    writeFileSync(path, lines(100));
    expectCounted();
    writeFileSync(`${path}.new`, lines(3000).replace('{"n":100}', '{}\n{"n":}'));
    renameSync(`${path}.new`, path);
    expectCounted();
  });
});
