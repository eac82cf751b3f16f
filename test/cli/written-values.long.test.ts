/** What `winnow grep` finds and prints of UUIDs in 16 bytes and of typed times. */
import { afterAll, expect, it } from 'vitest';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { winnow } from '../support/command.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { join, long, recordType, timeType } from '../support/random/random-typed.js';
import { UUID, UUID_BYTES } from '../support/random/random-written.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const folder = newFolder();
const LOG = `t-0/${fileNameOf(0)}`;
const at = (ms: number): Buffer => join(0, 0, 0, 0, 1, long(ms));

writeUnder(folder, 'schemas/1.avsc', JSON.stringify(recordType('R', { at: timeType('timestamp-millis') })));
writeUnder(
  folder,
  LOG,
  kafkaBatch({
    records: [
      { value: at(0), key: UUID_BYTES },
      { value: at(680), key: at(680) },
      { value: at(681), headers: [['id', UUID_BYTES]] },
    ],
  }),
);
afterAll(removeFolders);

async function linesOf(...words: string[]): Promise<string[]> {
  const { out } = await winnow(['grep', ...words, LOG, '--schemas', 'schemas'], '', folder);
  return out.trim().split(/\r?\n/);
}

it('gives times the width of their type in CSV, and only there', async () => {
  expect(await linesOf('true', '--select', 'at,record.key.at', '--csv')).toEqual([
    'at,record.key.at',
    '1970-01-01T00:00:00.000Z,',
    '1970-01-01T00:00:00.680Z,1970-01-01T00:00:00.680Z',
    '1970-01-01T00:00:00.681Z,',
  ]);
  expect(await linesOf('at == 680', '--select', 'at')).toEqual(['{"at":"1970-01-01T00:00:00.68Z"}']);
});

it('finds a UUID in a key or header of 16 bytes', async () => {
  expect(await linesOf('-F', UUID, '--select', 'record.offset', '--csv')).toEqual(['record.offset', '0', '2']);
});
