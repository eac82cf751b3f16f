/**
 * `npm run bench:scans`: the CPU time that a warm service needs for each record of a stored file, beside another build
 * and beside peers. bench/README.md describes the cases and options.
 */
import { basename, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { MockRegistry } from '../../../test/support/mock-registry.js';
import { writeUnlessKept } from '../../support/data-folder.js';
import { ORDER_SCHEMAS } from '../../../test/support/datasets/orders.js';
import { inTurns } from '../../support/harness.js';
import { medianOf, printHead, printRow, rangeOf, ratiosOf } from '../../views/table.js';
import { processNanoseconds } from '../../../test/support/process-usage.js';
import { checksumOf, framesToEnd, scanBody, ScanClient } from '../../engine/macro/scan-client.js';
import { integer, named, variableOf } from '../../support/option-values.js';
import { PATIENT_SETTINGS, startService } from '../../../test/support/service-process.js';
import { temporaryFolder } from '../../support/temporary-folder.js';
import { type DataFile, SCAN_CASES, type ScanCase } from './cases.js';
import { databasePeers, type Run, type Scanner, simdjsonPeer, startPeer } from './peers.js';

/** A new service needs several scans until V8 has optimised its code. Peers need only one. */
const WARM_UP_SCANS = 6;

const { values } = parseArgs({
  options: {
    mb: { type: 'string', default: '100' },
    rounds: { type: 'string', default: '7' },
    only: { type: 'string', multiple: true, default: [''] },
    set: { type: 'string', multiple: true, default: [] },
    against: { type: 'string' },
    python: { type: 'string' },
    simdjson: { type: 'string' },
    data: { type: 'string' },
  },
});
const [mb, rounds] = [integer('--mb', values.mb, 1), integer('--rounds', values.rounds, 1)];
const cases = named(values.only, SCAN_CASES);
const scratch = temporaryFolder('winnow-scans-');
const folder = resolve(values.data ?? scratch);

interface Build {
  readonly name: string;
  readonly root: string;
  readonly settings?: Record<string, string>;
}

const builds: readonly Build[] = [
  {
    name: 'This build',
    root: join(import.meta.dirname, '../../../..'),
    settings: Object.fromEntries(values.set.map(variableOf)),
  },
  ...(values.against === undefined ? [] : [{ name: 'The other build', root: values.against }]),
];
const peers = [
  ...(values.python === undefined ? [] : databasePeers(values.python)),
  ...(values.simdjson === undefined ? [] : [simdjsonPeer(values.simdjson, scratch)]),
];

/** Returns the path of the file. */
function prepareFile(file: DataFile, records: number): string {
  const name = `${file.name.replaceAll(' ', '-')}-${records}.${file.format === 'kafka' ? 'log' : 'ndjson'}`;
  return writeUnlessKept(join(folder, name), (path) => file.write(path, records));
}

async function startBuild(build: Build, { file, expression }: ScanCase, path: string): Promise<Scanner> {
  const settings = {
    ...PATIENT_SETTINGS,
    WINNOW_STORES_DATA: folder,
    WINNOW_COLUMNS_ENABLED: 'false',
    WINNOW_SCHEMAS_REGISTRY_URL: registry.url,
    ...build.settings,
  };
  const service = await startService(settings, [], resolve(build.root, 'dist/src/cli/main.js'));
  const client = new ScanClient(service.address);
  const body = scanBody({
    segments: [{ store: 'data', path: basename(path), format: file.format, sealed: true }],
    filters: [{ id: 'bench', dialect: 'cel', filter_text: expression, ...file.options }],
    // One response covers the whole file, however large --mb is.
    max_examined: 1e9,
    max_examined_bytes: 2 ** 40,
  });
  return {
    name: build.name,
    async scan() {
      const before = processNanoseconds(service.pid);
      const reply = await client.postForFrames(body);
      const cpuNs = processNanoseconds(service.pid) - before;
      const matches = framesToEnd(reply).reduce((sum, { records }) => sum + (records?.offsets.length ?? 0), 0);
      return { matches, cpuNs, checksum: checksumOf(reply) };
    },
    stop() {
      client.close();
      return service.stop();
    },
  };
}

/** Returns the runs of each side. Every case has new processes, so its result doesn't depend on the cases before it. */
async function runCase(one: ScanCase, path: string): Promise<Run[][]> {
  const sides: Scanner[] = [];
  try {
    for (const build of builds) sides.push(await startBuild(build, one, path));
    const expected = await sides[0]!.scan();
    if (expected.matches === 0) throw new Error(`${one.name}: no record matches. Use a larger --mb.`);
    await inTurns(sides, WARM_UP_SCANS, (side) => side.scan());
    for (const peer of one.condition === undefined ? [] : peers) {
      sides.push(startPeer(peer, path, one.condition!));
      await sides.at(-1)!.scan();
    }
    return await inTurns(sides, rounds, async (side) => {
      const run = await side.scan();
      if (run.matches === expected.matches && (run.checksum ?? expected.checksum) === expected.checksum) return run;
      throw new Error(`${one.name}: ${side.name} selected other records (${run.matches} for ${expected.matches}).`);
    });
  } finally {
    await Promise.all(sides.map((side) => side.stop()));
  }
}

const registry = await new MockRegistry().start();
try {
  for (const { id, text, type } of Object.values(ORDER_SCHEMAS)) registry.add(id, text, [], type);
  console.log(`Node ${process.version}, ${mb} MB, ${rounds} rounds: CPU ns for each record, median (min–max)\n`);
  const others = [...builds.slice(1), ...peers].flatMap(({ name }) => [name, '÷ this build']);
  printHead(['Case', 'Matches', 'Checksum', 'This build', ...others]);
  for (const one of cases) {
    const records = mb * one.file.recordsPerMb;
    const runs = await runCase(one, prepareFile(one.file, records));
    const [own = [], ...rest] = runs.map((ofSide) => ofSide.map(({ cpuNs }) => cpuNs / records));
    const { matches, checksum } = runs[0]![0]!;
    const cells = rest.flatMap((times) => [medianOf(times), ratiosOf(times, own)]);
    const share = `${((100 * matches) / records).toFixed(1)}%`;
    printRow([one.name, share, checksum!.toString(16), rangeOf(own), ...others.map((_, at) => cells[at] ?? '')]);
  }
} finally {
  await registry.stop();
}
