/** Runs the built benchmarks at a small size, so that they keep working. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { CARGO_MS_MAX } from '../setup/rust-tools.js';
import { orderAt } from '../support/datasets/orders.js';
import { runBuilt } from '../support/built-program.js';

const ROOT = join(import.meta.dirname, '../..');
const DIST = join(ROOT, 'dist');
const FAN_OUT = join(DIST, 'bench/views/fan-out/main.js');
/** All benchmarks start a dozen services, which on a busy machine takes well over a minute. */
const BENCHMARKS_MS_MAX = 400_000;
/** On a busy machine, the service's own timer would kill healthy workers. */
const PATIENTLY = ['--set', 'slice.kill_after=1m', '--set', 'admission.loop_delay_max=0ms'];
/** An option that is given again replaces its value here. */
const BRIEFLY = [...'--views 2 --rate 1000 --warm-up 0 --seconds 1 --rounds 1'.split(' '), ...PATIENTLY];
const folder = mkdtempSync(join(tmpdir(), 'winnow-bench-test-'));

afterAll(() => rmSync(folder, { recursive: true }));

/** The rows of each Markdown table, without its head. */
function tablesIn(text: string): string[][] {
  const tables = text.split('\n\n').map((part) => part.split('\n').filter((line) => line.startsWith('| ')));
  return tables.filter((rows) => rows.length > 0).map((rows) => rows.slice(1));
}

it(
  'every benchmark runs and both its sides select the same records',
  { timeout: 1.5 * BENCHMARKS_MS_MAX },
  async () => {
    const json = join(folder, 'smoke.json');
    const smoke = ['--expose-gc', join(DIST, 'bench/main.js'), '--smoke', '--json', json];
    const { out } = await runBuilt(smoke, BENCHMARKS_MS_MAX);
    const [cases] = tablesIn(out);
    for (const engine of ['kernel', 'walker']) {
      expect(cases!.filter((row) => row.includes(` | ${engine} | `)).length, engine).toBeGreaterThanOrEqual(12);
    }
    for (const row of cases!) expect(row).toMatch(/\| \d+\.\d\d× \(/);
    const [, filters] = /^Cost score against time per record, (\d+) filters: ρ = -?\d\.\d{3}\./m.exec(out)!;
    expect(Number(filters)).toBeGreaterThanOrEqual(40);
  },
);

it('two builds are compared in turn', async () => {
  const args = ['--smoke', '--only', 'tiny', '--turns', '2', '--against', ROOT];
  const { out } = await runBuilt([join(DIST, 'bench/main.js'), ...args]);
  expect(
    tablesIn(out)[1]!
      .map((row) => row.split(' | ')[0])
      .sort(),
  ).toEqual(['| tiny records (kernel)', '| tiny records (walker)']);
});

it('a case that the other build cannot run is named', async () => {
  const args = ['--smoke', '--only', 'tiny', '--engine', 'kernel', '--turns', '2', '--against', folder];
  const { out } = await runBuilt([join(DIST, 'bench/main.js'), ...args]);
  expect(out).toContain(`Left out: "kernel: tiny records" of ${folder} (Error: Cannot find module`);
});

it('inline scans are compared with another build and the floor', { timeout: BENCHMARKS_MS_MAX }, async () => {
  const args = ['--smoke', '--against', ROOT, '--only', 'JSON 16', '--only', 'zstd', '--only', 'four'];
  const { out } = await runBuilt([join(DIST, 'bench/server/inline/main.js'), ...args], BENCHMARKS_MS_MAX);
  expect(tablesIn(out)[0]).toHaveLength(9);
  expect(out.match(/ \| other build( \| [\d.]+){10} \|$/gm)).toHaveLength(3);
});

it('each client gets the same records as that of another build', { timeout: CARGO_MS_MAX }, async () => {
  const args = ['--smoke', '--rounds', '1', '--against', ROOT];
  const { out } = await runBuilt([join(DIST, 'bench/client/main.js'), ...args], CARGO_MS_MAX);
  expect(tablesIn(out)[0]).toEqual(Array(3 * 4).fill(expect.stringMatching(/( \| [\d.]+){3} \| [1-9]\d* \|$/)));
});

it('the forms of a segment are compared', { timeout: BENCHMARKS_MS_MAX }, async () => {
  const only = ['MessagePack 4', 'headers, 256', 'Checksums, 256', 'JSON 16'].flatMap((text) => ['--only', text]);
  const { out } = await runBuilt(
    [join(DIST, 'bench/server/inline/main.js'), '--smoke', '--forms', ...only],
    BENCHMARKS_MS_MAX,
  );
  expect(tablesIn(out)[0]).toHaveLength(10);
  expect(out.match(/ \| (list|list of text|batches over TLS|verified)( \| [\d.]+){4} \|$/gm)).toHaveLength(6);
});

it('channels, scans, cel-go and event-ruler find the same matches', { timeout: 3 * BENCHMARKS_MS_MAX }, async () => {
  const args = ['--smoke', '--channels', '--against', ROOT];
  const { out } = await runBuilt([join(DIST, 'bench/server/inline/main.js'), ...args], 3 * BENCHMARKS_MS_MAX);
  expect(tablesIn(out).map((rows) => rows.length)).toEqual([1, 12, 3]);
});

it('a quiet shard is timed alone and beside a greedy one', { timeout: BENCHMARKS_MS_MAX }, async () => {
  const args = ['--smoke', '--shards', '--against', ROOT, '--only', 'batches', ...PATIENTLY];
  const { out } = await runBuilt([join(DIST, 'bench/server/inline/main.js'), ...args], BENCHMARKS_MS_MAX);
  expect(tablesIn(out)[0]).toHaveLength(4);
  expect(out).toMatch(/^\| this build \| 4 MB of batches( \| [\d.,]+){3} \| \d+ \| 0 \| \d+ \|$/m);
});

it('four groups select the same records through Winnow and without it', { timeout: BENCHMARKS_MS_MAX }, async () => {
  const { out } = await runBuilt([join(DIST, 'bench/server/offload/main.js'), '--records', '8000'], BENCHMARKS_MS_MAX);
  expect(tablesIn(out).map((rows) => rows.length)).toEqual([14, 5, 14, 5]);
  expect(out).toMatch(/^\| All groups \| 992 \| 96\.9% \| 96\.\d% \|$/m);
});

it('four groups select the same records through two builds', { timeout: BENCHMARKS_MS_MAX }, async () => {
  const options = ['--records', '8000', '--data', 'orders', '--against', ROOT];
  const { out } = await runBuilt([join(DIST, 'bench/server/offload/main.js'), ...options], BENCHMARKS_MS_MAX);
  expect(tablesIn(out).map((rows) => rows.length)).toEqual([17]);
  expect(out).toMatch(/^\| A quiet shard's p99, ms \| [\d.]+ \| [\d.]+ \| \d/m);
});

it.for([[], ['--one-view']])(
  'groups start together through two builds %j',
  { timeout: BENCHMARKS_MS_MAX },
  async (more) => {
    const options = ['--groups', '10', '--rounds', '1', '--against', ROOT, ...more];
    const { out } = await runBuilt([join(DIST, 'bench/views/start-together.js'), ...options], BENCHMARKS_MS_MAX);
    expect(tablesIn(out).map((rows) => rows.length)).toEqual([2]);
  },
);

it('every feature gives the same answer in two builds', { timeout: BENCHMARKS_MS_MAX }, async () => {
  const args = ['--smoke', '--size', 'small', '--against', ROOT];
  const { out } = await runBuilt([join(DIST, 'bench/features/main.js'), ...args], BENCHMARKS_MS_MAX);
  const [rows] = tablesIn(out);
  expect(rows!.length).toBeGreaterThan(90);
  for (const row of rows!) expect(row).toMatch(/ \| \d+\.\d\d \| [\da-f]{8} \|$/);
  const ratios = rows!.map((row) => Number(row.split(' | ')[5])).filter((ratio) => !Number.isNaN(ratio));
  expect(ratios.length).toBeGreaterThan(20);
  expect(ratios).toEqual(ratios.toSorted((a, b) => b - a));
});

it('a case is profiled', async () => {
  const args = ['document records', '--engine', 'walker', '--seconds', '0.1'];
  const { out } = await runBuilt([join(DIST, 'bench/profile.js'), ...args]);
  expect(tablesIn(out)[0]!.length).toBeGreaterThan(3);
  expect(out).toMatch(/^\| document records \(walker\), walker \| own time \|$/m);
});

it.each([
  ['kcat, with transactions', ['--transactions', '--compression', 'lz4', '--stalled', '1']],
  ['one Node process, with Avro in batches that take turns', ['--readers', 'node', '--codec', 'avro', '--batch', '5']],
])('readers at the end of a topic get their records: %s', { timeout: BENCHMARKS_MS_MAX }, async (_, options) => {
  const { out } = await runBuilt([FAN_OUT, 'live', ...BRIEFLY, ...options], BENCHMARKS_MS_MAX);
  expect(tablesIn(out)[0]).toEqual([expect.stringMatching(/^\| 2 \| this build \| .* \| exact \|$/)]);
});

it('a quiet topic is read directly', { timeout: BENCHMARKS_MS_MAX }, async () => {
  const quiet = ['--readers', 'node', '--rate', '100', '--percent', '50', '--direct'];
  const { out } = await runBuilt([FAN_OUT, 'live', ...BRIEFLY, ...quiet], BENCHMARKS_MS_MAX);
  expect(tablesIn(out)[0]).toEqual(Array(2).fill(expect.stringMatching(/ exact \|$/)));
  expect(out.match(/ Added delay in ms: /g)).toHaveLength(1);
});

it('four views of a backlog spare their readers 96.9 % of the payload', { timeout: BENCHMARKS_MS_MAX }, async () => {
  const small = ['backlog', '--fleet', '--direct', '--records', '10000', '--rounds', '1', ...PATIENTLY];
  const { out } = await runBuilt([FAN_OUT, ...small], BENCHMARKS_MS_MAX);
  expect(out).toMatch(/^\| Payload to the consumers, MB .*\n\| … % less than direct \| 96\.9 \| 0\.0 \|$/m);
});

it('readers of private and ordinary views get the same records', { timeout: BENCHMARKS_MS_MAX }, async () => {
  const { out } = await runBuilt([FAN_OUT, 'live', ...BRIEFLY, '--private'], BENCHMARKS_MS_MAX);
  expect(tablesIn(out)[0]).toEqual([expect.stringMatching(/ exact \|$/), expect.stringMatching(/private.* exact \|$/)]);
});

it('views and derived topics deliver the same records over TLS', { timeout: BENCHMARKS_MS_MAX }, async () => {
  const peer = ['--streams', '--linger', '5', '--tls', '--compression', 'zstd'];
  const { out } = await runBuilt([FAN_OUT, 'live', ...BRIEFLY, ...peer], BENCHMARKS_MS_MAX);
  expect(tablesIn(out)[0]).toEqual([expect.stringMatching(/ exact \|$/), expect.stringMatching(/Streams.* exact \|$/)]);
});

it('readers of views that hide fields get the shorter records', { timeout: BENCHMARKS_MS_MAX }, async () => {
  const small = ['backlog', '--views', '1', '--records', '10000', '--rounds', '1', ...PATIENTLY];
  const { out } = await runBuilt([FAN_OUT, ...small, '--hide', '--codec', 'protobuf'], BENCHMARKS_MS_MAX);
  expect(tablesIn(out)[0]).toEqual([expect.stringContaining('this build'), expect.stringContaining('hiding')]);
});

it("readers of tenants' tables get the edited events", { timeout: BENCHMARKS_MS_MAX }, async () => {
  const small = ['backlog', '--tenants', '20', '--as-table', '--records', '10000', '--rounds', '1', ...PATIENTLY];
  const { out } = await runBuilt([FAN_OUT, ...small], BENCHMARKS_MS_MAX);
  expect(tablesIn(out)[0]).toEqual([expect.stringContaining('this build'), expect.stringContaining('as a table')]);
});

it('two builds find in a kept stage what kcat and jq find', { timeout: BENCHMARKS_MS_MAX }, async () => {
  const [main, file] = [join(DIST, 'bench/search/topic/main.js'), join(folder, 'stage.json')];
  const keeper = spawn(process.execPath, [main, '--records', '2000', '--keep', file]);
  const ended = once(keeper, 'exit');
  try {
    await Promise.race([once(keeper.stdout, 'data'), ended]);
    const small = ['--stage', file, '--rounds', '1', '--delay', '1', '--against', ROOT];
    const [races, cases, roundTrips] = tablesIn((await runBuilt([main, ...small], BENCHMARKS_MS_MAX)).out);
    const linesOf = (name: RegExp): number[] =>
      cases!.filter((row) => name.test(row)).map((row) => Number(row.split(' | ')[1]));
    const orders = Array.from({ length: 2000 }, (_, index) => orderAt(index));
    expect(races!.map((row) => row.split(' | ')[1])).toEqual(['1', '1', '1']);
    expect(cases).toHaveLength(21);
    expect(linesOf(/2,000 partitions/)).toEqual([1, 1, 1]);
    expect(linesOf(/one id/i)).toEqual(Array(7).fill(1));
    expect(linesOf(/1 %/)).toEqual(Array(6).fill(orders.filter(({ channel }) => channel === 'partner').length));
    expect(roundTrips).toEqual(Array(2).fill(expect.stringMatching(/( \| [1-9]\d*){2} \|$/)));
  } finally {
    keeper.kill();
  }
  expect(await ended).toEqual([0, null]);
  expect(existsSync(file)).toBe(false);
});

it('each kind of scan has all its figures for each pool size', { timeout: BENCHMARKS_MS_MAX }, async () => {
  const small = ['--records', '2000', '--rounds', '1', '--workers', '1,3'];
  const { out } = await runBuilt([join(DIST, 'bench/server/costs/by-pool-size.js'), ...small], BENCHMARKS_MS_MAX);
  expect(tablesIn(out)[0]).toEqual(Array(4 * 2).fill(expect.stringMatching(/^\| [^|]+ \| [13]( \| [\d.,]+){8} \|$/)));
});

it('the benchmark worst prints its figures', { timeout: BENCHMARKS_MS_MAX }, async () => {
  const small = ['json', '--rounds', '2'];
  const { out } = await runBuilt([join(DIST, 'bench/engine/worst/main.js'), ...small], BENCHMARKS_MS_MAX);
  expect(tablesIn(out)[0]!.length).toBeGreaterThan(1);
  expect(out).not.toContain('NaN');
});
