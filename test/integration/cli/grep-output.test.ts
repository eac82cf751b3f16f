/** `winnow grep` with text, fields, counts and times, on files and on a broker's folder. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { fileNameOf } from '../../../src/engine/source/files/segment-name.js';
import { MAIN, winnow } from '../../support/command.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { RECORDED_RECORDS, startRecordedRegistry, writeTopic } from '../../support/kafka/recorded-topics.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';

const folder = newFolder();
afterAll(removeFolders);
const grep = (...words: string[]) => winnow(['grep', ...words], '', folder);

const EARLY = '{"ts":"2026-01-01T00:00:00Z","id":123456789012345678901234567890,"msg":"say \\"Hi\\" to C:\\\\é"}';
const LATE = '{"ts":"2026-03-01T00:00:00Z","id":-0.10000000000000000001}';
writeUnder(folder, 'app', `${EARLY}\n${LATE}\n`);
writeUnder(folder, 'traces', `{"a":1}\n\tat Orders.run\n`.repeat(2000));
writeUnder(folder, 'data/replication-offset-checkpoint', '0\n2\nt 0 3\nt 1 3\n');
for (const partition of [0, 1]) {
  const records = [1, 3, 5].map((second) => ({
    timestamp: (second + partition) * 1000,
    key: `k${second + partition}`,
    headers: [['trace', 'a']] as const,
    value: `{"n":${second + partition}}`,
  }));
  writeUnder(folder, `data/t-${partition}/${fileNameOf(0)}`, kafkaBatch({ records }));
}

it('finds any text with -F, also in lines that are not JSON', async () => {
  expect(await grep('-iF', '"hi" to c:\\é', 'app')).toEqual({ code: 0, out: `${EARLY}\n`, error: '' });
  expect(await grep('-cF', 'Orders.run', 'traces')).toEqual({ code: 0, out: '2000\n', error: '' });
});

it('advises --codec text if that finds what -F does not', async () => {
  expect(await grep('-iF', 'MSG', 'app')).toMatchObject({ code: 1, error: expect.stringContaining('--codec text') });
  expect((await grep('-iF', 'MSG', 'app', '--codec', 'text')).out).toBe(`${EARLY}\n`);
  expect(await grep('-F', '"nowhere"', 'app')).toEqual({ code: 1, out: '', error: '' });
});

it("says so if -F can't see the numbers in keys for want of their schema", async () => {
  const key = Buffer.of(0, 0, 0, 0, 8, 0x80, 0x01);
  writeUnder(folder, 'keyed.log', kafkaBatch({ records: [{ key, value: '{}' }] }));
  expect((await grep('-F', '64', 'keyed.log')).error).toMatch(/in the key.*--schema-registry/s);
});

it('offers -F for text that is no expression', async () => {
  expect(await grep('cust-42', 'app')).toMatchObject({ code: 2, error: expect.stringMatching(/^.*give -F cust-42\n/) });
  expect((await grep('record.value.id == 1', 'app')).error).toMatch(/Did you mean `id == 1`\?\n(?![^]*-F)/);
});

it('lets a match outweigh trouble with -q, and keeps trouble quiet with -s', async () => {
  expect(await grep('-qs', 'has(id)', 'nope', 'app', 'traces')).toEqual({ code: 0, out: '', error: '' });
  expect(await grep('-s', 'id < 0', 'nope', 'app')).toEqual({ code: 2, out: `${LATE}\n`, error: '' });
});

it('selects exact numbers, and names a path that no match has', async () => {
  expect(await grep('true', 'app', '--select', 'id,mgs')).toEqual({
    code: 0,
    out: '{"id":123456789012345678901234567890,"mgs":null}\n{"id":-0.10000000000000000001,"mgs":null}\n',
    error: 'winnow grep: no selected record has `mgs`; did you mean `msg`?\n',
  });
  const { error } = await winnow(['grep', 'true', '--count-by', 'headers.host'], '{"headers":{"host":"a"}}');
  expect(error).toContain('did you mean `payload.headers.host`?');
});

it('selects from Avro and its key, and does not take a missing schema for missing fields', async () => {
  const registry = await startRecordedRegistry();
  onTestFinished(() => registry.stop());
  writeTopic(folder, 'avro', RECORDED_RECORDS.slice(0, 1));
  const select = ['true', 'avro-0', '--select', 'status,amount,points,record.key.id', '--csv'];
  expect((await grep(...select, '--schema-registry', registry.url)).out).toBe(
    'status,amount,points,record.key.id\r\nPAID,12.50,9007199254740993,1\r\n',
  );
  const advice = expect.stringContaining('give --schema-registry URL');
  expect(await grep('true', 'avro-0', '--count-by', 'status')).toEqual({ code: 2, out: '', error: advice });
  expect(await grep('true', 'avro-0')).toMatchObject({ code: 0, error: advice });
});

it('says once that records need a registry', async () => {
  const records = Array.from({ length: 5 }, () => ({ value: Buffer.of(0, 0, 0, 0, 7, 2) }));
  writeUnder(folder, 'binary.log', kafkaBatch({ records }));
  const { code, error } = await grep('-F', 'x', 'binary.log');
  expect([code, error.match(/offset \d|and \d more|--schema-registry/g)]).toEqual([
    2,
    ['offset 0', 'and 4 more', '--schema-registry'],
  ]);
});

it("advises kafka:// for a broker's address", async () => {
  expect((await grep('true', 'localhost:9092/t')).error).toContain('write kafka://localhost:9092/t\n');
});

it('says how a preview gets past a bad line, and how to give diff its second filter', async () => {
  const preview = ['preview', 'traces', '--where', 'a == 1'];
  expect((await winnow(preview, '', folder)).error).toContain('with --fault-policy drop');
  expect((await winnow([...preview, '--fault-policy', 'drop'], '', folder)).out).toContain('2,000 matched');
  expect((await winnow(['diff', 'app', '--where', 'a', '--where', 'b'], '', folder)).error).toContain(
    '--with-where EXPRESSION',
  );
});

it('lists 20 bad records, and counts the rest', async () => {
  const { code, out, error } = await grep('-c', 'a == 1', 'traces');
  expect([code, out]).toEqual([2, '2000\n']);
  expect(error.split('\n').slice(20)).toEqual([
    "winnow grep: traces: and 1,980 more that can't be read",
    'winnow grep: traces: left out 2,000 records: 2000 malformed',
    '',
  ]);
});

it('finishes when standard error is closed', async () => {
  const child = spawn(process.execPath, [MAIN, 'grep', 'a == 1', 'traces'], { cwd: folder });
  child.stderr.destroy();
  const [out, [code]] = await Promise.all([text(child.stdout), once(child, 'close')]);
  expect([code, out]).toEqual([2, '{"a":1}\n'.repeat(2000)]);
});

it('refuses --since and --newest for lines without times, with advice that works', async () => {
  const words = ['true', 'app', '--since', '2026-02-01T00:00:00Z'];
  const { code, out, error } = await grep(...words);
  expect([code, out]).toEqual([2, '']);
  const advised = error.split('has the time: ')[1]!.trim().split(' ');
  expect((await grep(...words, ...advised)).out).toBe(`${LATE}\n`);
  expect(await grep('true', 'app', '--newest')).toEqual({ code: 2, out: '', error: expect.stringContaining('tail') });
});

it("reads a folder's partitions one by one, and as one topic with --newest", async () => {
  const since = ['--since', '1970-01-01T00:00:04Z'];
  expect((await grep('-c', 'n > 0', 'data', ...since)).out).toBe('data/t-0:1\ndata/t-1:2\n');
  const paths = 'record.time,record.key,headers.trace';
  expect((await grep('-nm2', 'n != 5', 'data', '--newest', '--select', paths)).out).toBe(
    '1:2:{"record.time":"1970-01-01T00:00:06.000Z","record.key":"k6","headers.trace":"a"}\n' +
      '1:1:{"record.time":"1970-01-01T00:00:04.000Z","record.key":"k4","headers.trace":"a"}\n',
  );
});

it('names the partitions that it could not read, and gives the matches of the others', async () => {
  const batch = kafkaBatch({ records: [{ value: '{"n":1}' }] });
  const damaged = batch.with(batch.length - 2, 0);
  writeUnder(folder, 'torn/replication-offset-checkpoint', '0\n3\nt 0 2\nt 1 1\nt 2 2\n');
  for (const partition of [0, 1, 2]) {
    writeUnder(folder, `torn/t-${partition}/${fileNameOf(0)}`, partition === 1 ? batch : damaged);
    if (partition !== 1)
      writeUnder(
        folder,
        `torn/t-${partition}/${fileNameOf(1)}`,
        kafkaBatch({ baseOffset: 1, records: [{ value: '{}' }] }),
      );
  }
  expect(await grep('n == 1', 'torn', '--newest')).toEqual({
    code: 2,
    out: '{"n":1}\n',
    error: expect.stringMatching(/^winnow grep: torn\/t-\*: partitions 0, 2 couldn't be read to the end: .*\n$/),
  });
});
