/**
 * The demo's story, which follows the README's diagram: a request, its pages, the workers, admission and the metrics.
 *
 * Invariant: every result that it prints comes from the service. It throws if a record or a status is wrong.
 */
import { get, type IncomingMessage } from 'node:http';
import { json, text } from 'node:stream/consumers';
import { aligned, figure, percent } from '../../src/cli/terminal-text.js';
import { ALL_PAGES, bodyLines, type OpenScan, openScan, type Page, STREAM_TYPE, streamPages } from './scans.js';
import { withService } from './service.js';
import { bytesOf, compare, satelliteOf, TOPIC, type TopicRecord, writeTopic } from './topic.js';

const QUIET_SHARD = 'broker-1';
const BUSY_SHARD = 'broker-2';
const PAGES_SHOWN = 6;
const BAR_WIDTH = 20;
const METRICS_SHOWN = [
  'winnow_records_total{outcome="matched"}',
  'winnow_records_total{outcome="rejected"}',
  'winnow_bytes_avoided_total',
  'winnow_admission_refused_total{reason="shard_full"}',
];

/** Writes `count` records below `folder`, starts a service, and scans them. */
export async function tellStory(folder: string, count: number): Promise<void> {
  const { records, expected } = writeTopic(folder, count);
  const settings = { WINNOW_STORES_KAFKA: `kafka ${folder}`, WINNOW_ADMISSION_SCANS_PER_SHARD: '2' };
  await withService(settings, async (address) => {
    console.log(`\nThe demo has started Winnow at ${address}, and plays two brokers that call it.`);
    console.log(`The topic "${TOPIC}" is a Kafka segment file with ${figure(count)} changes to satellites, as JSON.`);
    showRequest();
    await showPages(address, records, expected);
    await showWorkers(address);
    await showAdmission(address);
    await showMetrics(address);
  });
}

export function say(heading: string, lines: readonly string[]): void {
  console.log(`\n${heading}\n\n${lines.map((line) => `   ${line}`.trimEnd()).join('\n')}`);
}

function showRequest(): void {
  say(`1. A broker asks for the satellites in safe mode: all pages, with up to ${ALL_PAGES.count} records each.`, [
    'POST /v1/scan',
    `Winnow-Shard: ${QUIET_SHARD}`,
    `Accept: ${STREAM_TYPE}`,
    ...bodyLines(ALL_PAGES),
  ]);
}

async function showPages(address: string, records: TopicRecord[], expected: TopicRecord[]): Promise<void> {
  const pages: Page[] = [];
  for await (const page of streamPages(address, QUIET_SHARD)) pages.push(page);
  const received = pages.flatMap((page) => page.records);
  compare(expected, received);

  const rows = pages.map(({ records: matches, examined, next_scan_offset: next = 0, stop }, at) => {
    const bar = '#'.repeat(Math.floor((BAR_WIDTH * next) / records.length)).padEnd(BAR_WIDTH, '.');
    return [...[at + 1, examined, matches.length, next].map(figure), bar, stop];
  });
  if (rows.length > PAGES_SHOWN) rows.splice(PAGES_SHOWN - 2, rows.length - PAGES_SHOWN + 1, ['…']);
  const saved = percent(bytesOf(records) - bytesOf(received), bytesOf(records));
  say('2. The matches stream back in pages. Each says exactly how far the scan has come.', [
    ...aligned([['page', 'examined', 'matched', 'next_scan_offset', 'progress', 'stop'], ...rows], [4, 5]),
    '',
    ...(rows.some((row) => row.includes('flushed'))
      ? ['The first page is "flushed" early, so the caller has a match at once.']
      : []),
    ...received.slice(0, 1).map(firstMatchLine),
    `${figure(received.length)} of ${figure(records.length)} records arrived, so ${saved} of the payload bytes were never sent.`,
    'Checked: they are the records that plain JavaScript selects, byte for byte.',
  ]);
}

function firstMatchLine(record: TopicRecord): string {
  const { id, mode, fuel } = satelliteOf(record);
  return `The first match is at offset ${record.offset}: satellite ${id}, mode "${mode}", fuel ${fuel}.`;
}

async function showWorkers(address: string): Promise<void> {
  const valueOf = await readMetrics(address);
  const rows = [
    ['worker threads', figure(valueOf('winnow_workers{state="idle"}') + valueOf('winnow_workers{state="busy"}'))],
    ['slices of this scan', figure(valueOf('winnow_slice_seconds_count'))],
    ['milliseconds in all', figure(Math.round(1000 * valueOf('winnow_slice_seconds_sum')))],
  ];
  say('3. A Piscina pool did the filtering, in short slices so that scans can take turns.', aligned(rows, [0]));
}

async function showAdmission(address: string): Promise<void> {
  const rows: string[][] = [];
  const finish = async (shard: string, name: string, status: number, open?: OpenScan): Promise<void> => {
    rows.push([shard, name, await outcomeOf(open ?? (await openScan(address, shard)), status)]);
  };
  const slow = new Map<string, OpenScan>();
  for (const name of ['scan A', 'scan B']) {
    const scan = await openScan(address, BUSY_SHARD);
    if (!scan.isAdmitted) throw new Error('A shard with a free slot was refused.');
    slow.set(name, scan);
    rows.push([BUSY_SHARD, name, 'admitted; the demo holds back its body, so it keeps its slot']);
  }
  await finish(BUSY_SHARD, 'scan C', 429);
  await finish(QUIET_SHARD, 'scan D', 200);
  for (const [name, scan] of slow) await finish(BUSY_SHARD, `${name} goes on`, 200, scan);
  await finish(BUSY_SHARD, 'scan C again', 200);
  say(
    '4. Each broker is a shard, here with two slots. A busy one gets 429, and the other goes on.',
    aligned(rows, [0, 1, 2]),
  );
}

/** Sends the scan, and describes its reply. Throws if that has another status. */
async function outcomeOf(scan: OpenScan, status: number): Promise<string> {
  const reply = await scan.send();
  const { matched, detail = '' } = (await json(reply)) as { matched?: number; detail?: string };
  if (reply.statusCode !== status) throw new Error(`A scan got ${reply.statusCode}, not ${status}. ${detail}`.trim());
  const result = matched === undefined ? `Retry-After: ${reply.headers['retry-after']}` : `${matched} matched`;
  return `${reply.statusCode} ${reply.statusMessage}, ${result}`;
}

async function showMetrics(address: string): Promise<void> {
  const valueOf = await readMetrics(address);
  const rows = METRICS_SHOWN.map((series) => [series, figure(valueOf(series))]);
  say('5. GET /metrics has counted all these scans for Prometheus.', aligned(rows, [0]));
}

/** Scrapes the service once, and returns a look-up by series. */
async function readMetrics(address: string): Promise<(series: string) => number> {
  // `fetch` could go through a proxy of the environment, which doesn't reach this machine's loopback.
  const reply = await new Promise<IncomingMessage>((resolve, reject) =>
    get(`${address}/metrics`, { agent: false }, resolve).on('error', reject),
  );
  const lines = (await text(reply)).split('\n');
  return (series) => {
    const line = lines.find((one) => one.startsWith(`${series} `));
    if (line === undefined) throw new Error(`The service has no metric ${series}.`);
    return Number(line.slice(series.length));
  };
}
