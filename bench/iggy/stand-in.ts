/**
 * The benchmark's server: the tests' stand-in with `orbit` in one partition, which it also writes as a data folder.
 *
 * Arguments: version, records, records in a batch, folder. It sends the partition's URL to its parent, and ends with it.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { POLLED_PREFIX_BYTES } from '../../src/engine/segment/iggy/polled.js';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { IggyStandIn } from '../../test/support/iggy/stand-in.js';
import type { IggyVersion } from '../../test/support/iggy/stored-partition.js';
import { orbitDataset } from '../../test/support/datasets/orbit.js';

const [version, records, batch, folder] = process.argv.slice(2) as [IggyVersion, string, string, string];
const count = Number(records);

const dataset = orbitDataset();
const server = await IggyStandIn.start({ version });
server.createTopic('bench', 'orbit');
for (let first = 0; first < count; first += Number(batch)) {
  const length = Math.min(Number(batch), count - first);
  server.partition('bench', 'orbit').append(Array.from({ length }, (_, index) => dataset.record(first + index)));
}

const partitionFolder = join(folder, 'streams/0/topics/0/partitions/0');
mkdirSync(partitionFolder, { recursive: true });
// A reply holds the stored bytes.
const stored = server.partition('bench', 'orbit').poll(0, count).subarray(POLLED_PREFIX_BYTES);
writeFileSync(join(partitionFolder, fileNameOf(0)), stored);

process.once('disconnect', () => void server.close());
process.send!(server.url('bench/orbit/0'));
