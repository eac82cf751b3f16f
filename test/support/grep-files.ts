/** A folder of small inputs for `winnow grep`. */
import { gzipSync } from 'node:zlib';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { newFolder, writeUnder } from './scan/column-store.js';
import { kafkaBatch } from './kafka/kafka-writer.js';
import { segmentOf } from './scan/scan-requests.js';

export const SAFE = '{"mode": "safe", "id":18446744073709551615}';
export const IDLE = '{"mode":"idle"}';
const BAD = '{"mode":"safe" "a":1}';

export function grepFolder(): string {
  const folder = newFolder();
  const records = [SAFE, IDLE, BAD, '{}', null].map((value, at) => ({ value, timestamp: 1000 * (at + 1) }));
  const files = {
    mixed: `\uFEFF${SAFE}\r\n\n${BAD}\n${IDLE}\n{}\n${SAFE}`,
    'logs/a': `${SAFE}\n${IDLE}\n`,
    'logs/empty': '',
    'logs/old/b.gz': gzipSync(`${SAFE}\n${SAFE}\n`),
    'cut.gz': gzipSync(`${IDLE}\n`).subarray(0, -3),
    'table.csv': 'mode,n\nsafe,1\nidle,2\n',
    'iggy.gz': gzipSync(segmentOf([IDLE, SAFE])),
    [`kafka/t-0/${fileNameOf(0)}`]: kafkaBatch({ baseOffset: 0, records }),
    array: `[${SAFE},${IDLE}]`,
    [`packed/t-0/${fileNameOf(0)}.gz`]: gzipSync(kafkaBatch({ baseOffset: 0, records: [{ value: SAFE }] })),
    [`packed/t-0/${fileNameOf(1)}`]: kafkaBatch({ baseOffset: 1, records: [{ value: IDLE }] }),
    'packed/replication-offset-checkpoint': '0\n1\nt 0 2\n',
    'kafka/replication-offset-checkpoint': '0\n1\nt 0 5\n',
  };
  for (const [name, content] of Object.entries(files)) writeUnder(folder, name, content);
  return folder;
}
