/** Compares the CPU time that each client costs its caller with that of another build's client. See bench/README.md. */
import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { pythonEnvironment } from '../../test/setup/python-tools.js';
import { cargo, cargoEnvironment } from '../../test/setup/rust-tools.js';
import { orderAt } from '../../test/support/datasets/orders.js';
import { PATIENT_SETTINGS, startService } from '../../test/support/service-process.js';
import { inTurns } from '../support/harness.js';
import { builtLastRelease } from '../support/last-release.js';
import { integer, named } from '../support/option-values.js';
import { temporaryFolder } from '../support/temporary-folder.js';
import { medianOf, printHead, printRow, ratiosOf } from '../views/table.js';

const { values } = parseArgs({
  options: {
    against: { type: 'string' },
    only: { type: 'string', multiple: true, default: [''] },
    rounds: { type: 'string', default: '3' },
    smoke: { type: 'boolean', default: false },
  },
});

const RECORDS = 1000;
const RECORD_BYTES = 545;

/** `per` is the number of records that the time of a call is divided by. */
const LOADS = [
  { name: 'sends a record', form: 'list', filter: 'seq == 7', records: RECORDS, calls: 50, per: RECORDS },
  { name: 'receives a stored record', form: 'store', filter: 'seq >= 0', records: 0, calls: 50, per: RECORDS },
  {
    name: 'sends a record and receives it',
    form: 'list',
    filter: 'seq >= 0',
    records: RECORDS,
    calls: 30,
    per: RECORDS,
  },
  { name: 'makes a call with ten records', form: 'list', filter: 'seq == 7', records: 10, calls: 300, per: 1 },
];

type Caller = { readonly command: readonly string[]; readonly env?: NodeJS.ProcessEnv };

/** Each returns how to run the caller with the client of a checkout. */
const CLIENTS: Record<string, (checkout: string) => Promise<Caller>> = {
  TypeScript: async (checkout) => ({
    command: [process.execPath, join(import.meta.dirname, 'caller.js'), join(checkout, 'dist/bundle/client.js')],
  }),
  Python: async (checkout) => {
    const env = pythonEnvironment();
    env['PYTHONPATH'] = join(checkout, 'src/python') + delimiter + env['PYTHONPATH'];
    return { command: ['python3', 'bench/client/caller.py'], env };
  },
  Rust: buildRustCaller,
};

async function buildRustCaller(checkout: string): Promise<Caller> {
  const crate = join(folder, crypto.randomUUID());
  mkdirSync(crate);
  const manifest = [
    'package = { name = "caller", edition = "2024" }',
    `bin = [{ name = "caller", path = ${JSON.stringify(resolve('bench/client/caller.rs'))} }]`,
    `dependencies.winnow-client.path = ${JSON.stringify(join(checkout, 'src/rust'))}`,
    'dependencies.tokio = { version = "1", features = ["macros", "rt"] }',
  ];
  writeFileSync(join(crate, 'Cargo.toml'), manifest.join('\n'));
  // Both builds get the same libraries, which are then compiled only once.
  copyFileSync('src/rust/Cargo.lock', join(crate, 'Cargo.lock'));
  await cargo(['build', '--manifest-path', join(crate, 'Cargo.toml'), ...(values.smoke ? [] : ['--release'])]);
  const built = join(cargoEnvironment()['CARGO_TARGET_DIR']!, values.smoke ? 'debug' : 'release', 'caller');
  copyFileSync(built, join(crate, 'caller'));
  return { command: [join(crate, 'caller')] };
}

function recordAt(index: number): string {
  const order = { ...orderAt(index), items: [], note: '' };
  return JSON.stringify({ ...order, note: 'n'.repeat(RECORD_BYTES - Buffer.byteLength(JSON.stringify(order))) });
}

const rounds = integer('--rounds', values.rounds, 1);
const cases = named(
  values.only,
  Object.keys(CLIENTS).flatMap((client) => LOADS.map((load) => ({ ...load, client, name: `${client} ${load.name}` }))),
);
const checkouts = [resolve('.'), resolve(values.against ?? (await builtLastRelease()))];
const folder = temporaryFolder('winnow-bench-');
const file = join(folder, 'records.ndjson');
writeFileSync(file, Array.from({ length: RECORDS }, (_, index) => `${recordAt(index)}\n`).join(''));

const service = await startService({ ...PATIENT_SETTINGS, WINNOW_STORES_DATA: folder });
try {
  printHead(['Case', 'CPU µs', 'Other build', 'Other build ÷ this one', 'Checksum']);
  for (const [client, loads] of Map.groupBy(cases, (one) => one.client)) {
    const callers: Caller[] = [];
    for (const checkout of checkouts) callers.push(await CLIENTS[client]!(checkout));
    for (const { name, form, filter, records, per, ...load } of loads) {
      const calls = values.smoke ? 1 : load.calls;
      const checksums = new Set<string>();
      const [own, other] = await inTurns(callers, rounds, async ({ command: [program, ...first], env }) => {
        const parameters = [...first, service.address, file, form, filter, String(records), String(calls)];
        const [nanoseconds, checksum] = (await promisify(execFile)(program!, parameters, { env })).stdout.split(' ');
        checksums.add(checksum!.trim());
        return Number(nanoseconds) / 1000 / calls / per;
      });
      if (checksums.size > 1) throw new Error(`${name}: the two builds got different records.`);
      printRow([name, medianOf(own!, 2), medianOf(other!, 2), ratiosOf(other!, own!), ...checksums]);
    }
  }
} finally {
  await service.stop();
}
