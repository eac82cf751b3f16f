/** Random scans give the same replies with and without columns, while their files change in between. */
import {
  appendFileSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { ColumnStage, replyOf } from '../../../support/scan/column-stage.js';
import { FUZZ_SUITE, fuzzSeed, testSize } from '../../../support/fuzz-mode.js';
import {
  type Feed,
  FEEDS,
  type Layout,
  LAYOUTS,
  microsecondsAt,
  randomRecords,
} from '../../../support/random/random-logs.js';
import { WIDE_BOUNDS } from '../../../support/scan/scan-harness.js';
import { requestOf } from '../../../support/scan/scan-requests.js';
import { Seeded } from '../../../support/random/seeded.js';

const SCANS = { quick: 210, full: 10_000, fuzz: 400_000 }[testSize];
const SCANS_PER_LOG = 30;

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-columns-')));
afterAll(() => rmSync(folder, { recursive: true }));
const stages = [1500, 6000, 100_000].map((spanBytes) => new ColumnStage(folder, spanBytes));

class RandomLog {
  readonly files: { path: string; base: number; first: Uint8Array }[] = [];
  end: number;
  private readonly random: Seeded;
  private readonly write: (offset: number) => Uint8Array;

  constructor(random: Seeded, feed: Feed, layout: Layout) {
    this.random = random;
    this.end = random.pick([0, 0, 17, 2 ** 40]);
    this.write = (offset) => {
      const records = randomRecords(random, feed, layout, offset);
      this.end = Math.max(this.end, records.at(-1)!.offset + 1);
      return layout.write(records, random);
    };
    for (let left = random.pick([0, 0, 1, 2]); left >= 0; left--) {
      const file = { path: `${left}.log`, base: this.end, first: this.write(this.end) };
      rewrite(file.path, (path) => writeFileSync(path, file.first));
      this.files.push(file);
    }
  }

  offset(): number {
    return this.files[0]!.base + this.random.below(this.end - this.files[0]!.base + 2);
  }

  /** Appends to a file, or cuts, replaces, restores, damages or touches it. */
  change(): void {
    const { random } = this;
    const { path: name, base, first } = random.pick(this.files);
    const changes: ((path: string) => void)[] = [
      (path) => appendFileSync(path, this.write(this.end)),
      (path) => truncateSync(path, random.below(first.length)),
      (path) => {
        writeFileSync(`${path}.new`, this.write(base));
        renameSync(`${path}.new`, path);
      },
      (path) => writeFileSync(path, first),
      (path) =>
        writeFileSync(
          path,
          readFileSync(path).map((byte) => (random.chance(0.0005) ? byte ^ 1 : byte)),
        ),
      () => {},
    ];
    rewrite(name, random.pick(changes));
  }
}

/** Puts the modification time back. The stage treats files as settled, so the change time must have moved. */
function rewrite(name: string, change: (path: string) => void): void {
  const path = join(folder, name);
  const changedAt = () => statSync(path, { bigint: true, throwIfNoEntry: false })?.ctimeNs;
  const before = changedAt();
  change(path);
  do utimesSync(path, 1, 1);
  while (changedAt() === before);
}

function randomStart(random: Seeded, log: RandomLog, { format }: Layout) {
  if (format !== 'ndjson' && random.chance(0.05)) return { timestamp: microsecondsAt(log.offset()) };
  return random.chance(0.05) ? 'last' : random.pick(['first', { offset: log.offset() }]);
}

function randomSegments(random: Seeded, log: RandomLog, { format }: Layout) {
  const abortedFrom = log.offset();
  return log.files.map(({ path, base }) => ({
    store: 'data',
    path,
    format,
    sealed: true,
    ...(format === 'ndjson' ? { base_offset: base } : { verify_checksums: random.chance(0.3) }),
    ...(format === 'kafka' && random.chance(0.2) && { log_start: log.offset() }),
    ...(format === 'kafka' &&
      random.chance(0.5) && {
        aborted: [{ producer_id: 7, first_offset: abortedFrom, last_offset: abortedFrom + 30 }],
      }),
  }));
}

function randomBudgets(random: Seeded) {
  return {
    count: random.pick([2, 9, 1000]),
    pages: random.pick([1, 3]),
    reply: random.pick(['records', 'headers', 'offsets', 'offsets', 'count']),
    ...(random.chance(0.3) && { max_examined: 1 + random.below(80) }),
    ...(random.chance(0.2) && { max_examined_bytes: 1 + random.below(20_000) }),
    ...(random.chance(0.1) && { max_reply_bytes: 1 + random.below(4000) }),
  };
}

/** Returns how many of the scans skipped records. */
function scanOneLog(seed: number, feed: Feed, layout: Layout): number {
  const random = new Seeded(seed);
  const stage = random.pick(stages);
  stage.forget();
  const log = new RandomLog(random, feed, layout);
  let entries: object[] = [];
  let segments: object[] = [];
  let tokens: string[][] | undefined;
  let skipping = 0;
  for (let turn = 0; turn < SCANS_PER_LOG; turn++) {
    if (turn % 15 === 0) segments = randomSegments(random, log, layout);
    if (turn % 6 === 0) entries = Array.from({ length: random.pick([1, 1, 1, 2, 3]) }, () => feed.entry(random));
    if (turn % 6 === 0 || random.chance(0.7)) tokens = undefined;
    const isChanged = random.chance(0.07);
    if (isChanged) log.change();
    const visible = random.chance(0.15)
      ? [...segments.slice(0, -1), { ...segments.at(-1), last_offset: Math.max(log.offset(), log.files.at(-1)!.base) }]
      : segments;
    const starts = entries.map(() => randomStart(random, log, layout));
    const members = { ...feed.members, ...randomBudgets(random) };
    // Each side goes on from its own continuations.
    const request = (side: number) => {
      const filters = entries.map((entry, i) => ({
        id: `f${i}`,
        ...entry,
        start: tokens ? { continue: tokens[side]![i] } : starts[i],
      }));
      return requestOf(visible, { ...members, filters });
    };
    const options = { framed: true, wantsWholePages: true };
    const bounds = { ...WIDE_BOUNDS, recordsMax: random.pick([4096, 4096, 4096, 4096, 30, 7]) };
    const { skipped } = stage.totals;
    const results = [
      stage.without(request(0), options),
      stage.with(request(1), { ...options, bounds, pickRunner: () => Number(random.chance(0.2)) }),
    ];
    const [expected, actual] = results.map(replyOf);
    if (!isDeepStrictEqual(actual, expected))
      expect(actual, `seed ${seed}, scan ${turn}: ${JSON.stringify({ ...request(1), schemas: [] })}`).toEqual(expected);
    expect(stage.totals.stale, `seed ${seed}, scan ${turn}`).toBe(0);
    tokens = results.every((result) => 'filters' in result)
      ? results.map(({ filters }) => filters.map((one) => one.continuation))
      : undefined;
    if (stage.totals.skipped > skipped) skipping += 1;
    if (random.chance(0.7)) stage.build(random.pick([0, 0, 2]), random.below(2));
  }
  return skipping;
}

describe('replies with and without columns', { timeout: 4 * FUZZ_SUITE.timeout }, () => {
  const layouts = Object.entries(LAYOUTS);
  const feeds = Object.values(FEEDS);
  const logs = Math.ceil(SCANS / SCANS_PER_LOG / layouts.length);

  it.each(layouts)('are equal for %s', (name, layout) => {
    const seed = fuzzSeed(17) + 1_000_000 * Object.keys(LAYOUTS).indexOf(name);
    let skipping = 0;
    for (let log = 0; log < logs; log++) skipping += scanOneLog(seed + log, feeds[log % feeds.length]!, layout);
    // The share varies with the seed. It only shows that columns have served enough scans.
    expect(skipping / logs / SCANS_PER_LOG).toBeGreaterThan(0.1);
  });
});
