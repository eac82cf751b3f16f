/** `npm run bench:offload`: four groups read a topic through Winnow, and without it. bench/README.md has the method. */
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ORBIT_BLOCK } from '../datasets/orbit.js';
import { inTurns } from '../harness.js';
import { usageOf } from '../macro/process-usage.js';
import { integer } from '../option-values.js';
import { PATIENT_SETTINGS, startService } from '../service-process.js';
import { temporaryFolder } from '../temporary-folder.js';
import { writePartitions } from './partitions.js';
import { checkSelections, printReport } from './report.js';
import { type Side, startSide } from './side.js';

const PARTITIONS = 4;

const { values } = parseArgs({ options: { records: { type: 'string', default: '10000000' } } });
// In a whole block, each group has records to select.
const recordsEach = Math.ceil(integer('--records', values.records, PARTITIONS * ORBIT_BLOCK, 1e8) / PARTITIONS);
if (usageOf(process.pid) === null) throw new Error('Reading the CPU time of other processes needs Linux.');

const folder = temporaryFolder('winnow-bench-offload-');
console.error(`Writing the topic to ${folder}.`);
const partitions = writePartitions(folder, PARTITIONS, recordsEach);
/** The log is at its default level, because its line is part of a page's cost. Columns would spare the later groups. */
const settings = { WINNOW_STORES_DATA: folder, WINNOW_LOG_LEVEL: 'info', WINNOW_COLUMNS_ENABLED: 'false' };
const fileServer = join(import.meta.dirname, 'file-server.js');
const sides: Side[] = [];
try {
  sides.push(await startSide(await startService({ ...PATIENT_SETTINGS, ...settings }), true));
  sides.push(await startSide(await startService({ TOPIC_FOLDER: folder }, [], fileServer), false));
  const [offloaded, full] = await inTurns(sides, PARTITIONS, (side, partition) => {
    console.error(`Reading partition ${partition} ${side === sides[0] ? 'through' : 'without'} Winnow.`);
    return side.read(partitions[partition]!);
  });
  checkSelections(offloaded!, full!);
  const size = `${(PARTITIONS * recordsEach).toLocaleString('en')} records in ${PARTITIONS} partitions`;
  console.log(`Node ${process.version}, ${availableParallelism()} cores, ${size}, four groups at once.`);
  console.log('To read everything, consumers get stored bytes from a bare file server, and use JSON.parse.\n');
  printReport(offloaded!, full!);
} finally {
  await Promise.all(sides.map((side) => side.stop()));
}
