/** A random Kafka log gives the same pages as a request's segments and as a store. A list of its records agrees too. */
import { afterAll, expect, it } from 'vitest';
import { fileNameOf } from '../../../src/engine/source/files/segment-name.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { ask, scanBody, serviceWith, stopServices } from '../../support/http-service.js';
import { type ModelBatch, ModelLog } from '../../support/kafka/model-log.js';
import { CODECS } from '../../support/kafka/producer-codecs.js';
import { Seeded } from '../../support/random/seeded.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';

afterAll(stopServices);
afterAll(removeFolders);

/** What only a whole partition has, or what differs between any two requests. A store numbers only the files it needs. */
const NOT_COMPARED = ['request_id', 'continuation', 'log_identity', 'detail', 'segment', 'field'];

/** A snapshot without open transactions: version 1, the CRC, and no entry. */
const NO_PRODUCERS = Buffer.from('000148674bc700000000', 'hex');

function randomLog(random: Seeded): ModelLog {
  const log = new ModelLog(0, () => undefined);
  const end = ({ producer }) => log.endTransaction(producer, random.pick(['abort', 'commit']));
  const value = () => (random.chance(0.05) ? '' : JSON.stringify({ n: random.below(3) }, null, random.below(2)));
  for (let left = 5 + random.below(30); left > 0; left -= 1) {
    if (log.now.open.length > 0 && random.chance(0.4)) end(random.pick(log.now.open));
    const values = Array.from({ length: 1 + random.below(4) }, () => (random.chance(0.1) ? null : value()));
    // The padding lets zstd shrink the batch.
    log.append([value().padEnd(100), ...values], {
      producer: random.pick([undefined, 7, 8]),
      codec: random.pick([undefined, undefined, ...Object.values(CODECS)]),
      gap: log.end > 0 && random.chance(0.1) ? 3 : 0,
    });
  }
  log.now.open.forEach(end);
  if (random.chance(0.6)) log.start = random.below(log.end);
  return log;
}

/** Flips a bit in the records of a batch that retention has left. */
function damage(log: ModelLog, random: Seeded): void {
  const { bytes } = random.pick(log.now.batches.filter(({ next }) => next > log.start));
  bytes[61 + random.below(bytes.length - 61)]! ^= 1 << random.below(8);
}

function filesOf(log: ModelLog, random: Seeded): ModelBatch[][] {
  const files: ModelBatch[][] = [];
  for (const batch of log.now.batches) {
    // Compaction keeps a file's name, so no gap lies between two files.
    if (files.length === 0 || (random.chance(0.15) && files.at(-1)!.at(-1)!.next === batch.first)) files.push([]);
    files.at(-1)!.push(batch);
  }
  return files;
}

const bytesOf = (batches: ModelBatch[]) => Buffer.concat(batches.map(({ bytes }) => bytes));
const abortedIn = (log: ModelLog, batches: ModelBatch[]) => log.now.abortedIn(batches[0]!.first, batches.at(-1)!.next);

function writeStore(folder: string, topic: string, log: ModelLog, files: ModelBatch[][]): void {
  for (const batches of files) {
    const name = `${topic}-0/${fileNameOf(batches[0]!.first)}`;
    const ended = abortedIn(log, batches).filter(({ last }) => last < batches.at(-1)!.next);
    const index = Buffer.alloc(34 * ended.length);
    for (const [at, { producer, first, last }] of ended.entries())
      for (const [field, number] of [producer, first, last, 0].entries())
        index.writeBigInt64BE(BigInt(number), 34 * at + 2 + 8 * field);
    writeUnder(folder, name, bytesOf(batches));
    writeUnder(folder, name.replace('.log', '.txnindex'), index);
  }
  writeUnder(folder, `${topic}-0/${fileNameOf(log.end)}`, Buffer.alloc(0));
  writeUnder(folder, `${topic}-0/${fileNameOf(log.end)}`.replace('.log', '.snapshot'), NO_PRODUCERS);
  writeUnder(folder, 'replication-offset-checkpoint', Buffer.from(`0\n1\n${topic} 0 ${log.end}\n`));
  writeUnder(folder, 'log-start-offset-checkpoint', Buffer.from(`0\n1\n${topic} 0 ${log.start}\n`));
}

it('segments, a store and a list agree, with damage, transactions and retention', FUZZ_SUITE, async () => {
  const folder = newFolder();
  writeUnder(folder, 'replication-offset-checkpoint', Buffer.alloc(0));
  const service = await serviceWith({ WINNOW_STORES_DATA: folder, WINNOW_SLICE_RECORDS_MAX: '7' });
  const met = { damage: 0, retention: 0, aborted: 0 };
  for (let round = 0; round < fuzzScale(3000); round += 1) {
    const seed = fuzzSeed(103) + round;
    const random = new Seeded(seed);
    const log = randomLog(random);
    const from = random.below(log.end);
    const first = Math.max(from, log.start);
    const files = filesOf(log, random).filter((batches) => batches.at(-1)!.next > log.start);
    const isDamaged = random.chance(0.3);
    if (isDamaged) damage(log, random);
    const topic = `t${round}`;
    writeStore(folder, topic, log, files);

    const isCommitted = random.chance(0.8);
    const request = {
      source: { stream: 'data', topic },
      filters: [{ id: 'f', dialect: 'cel', filter_text: 'n == 1', codec: 'json', fault_policy: 'drop' }],
      isolation: isCommitted ? 'committed' : 'uncommitted',
      count: random.pick([3, 100]),
    };
    const pagesOf = async (place) => {
      const pages = [];
      for (let start: object = { offset: from }; ;) {
        const page = JSON.parse((await ask(service, { body: scanBody({ ...request, ...place, start }) })).text);
        start = { continue: page.continuation };
        for (const name of NOT_COMPARED) delete page[name];
        delete page.fault?.segment;
        pages.push(page);
        if (page.stop !== 'filled') return pages;
      }
    };
    const offsetsIn = (pages) => pages.flatMap(({ records = [] }) => records.map(({ offset }) => offset));

    const segments = files.map((batches) => ({
      bytes: bytesOf(batches).toString('base64'),
      log_start: log.start,
      last_offset: batches.at(-1)!.next - 1,
      aborted: abortedIn(log, batches).map((one) => ({ producer_id: one.producer, first_offset: one.first })),
    }));
    const pages = await pagesOf({ segments });
    expect(pages, `seed ${seed}`).toEqual(await pagesOf({ segments: undefined, store: 'data' }));

    const matches = log.now.recordsFrom(first, isCommitted).filter(({ value }) => value.includes('1'));
    const wanted = matches.map(({ offset }) => offset);
    const isWhole = pages.at(-1).stop === 'end_of_visible';
    expect(isWhole || isDamaged, `seed ${seed}`).toBe(true);
    expect(offsetsIn(pages), `seed ${seed}`).toEqual(isWhole ? wanted : wanted.slice(0, offsetsIn(pages).length));

    const records = log.now.recordsFrom(0, isCommitted).map(({ offset, value }) => ({ offset, payload_text: value }));
    const filters = [{ ...request.filters[0], validate: random.pick(['all', 'candidates']) }];
    const listed = await pagesOf({ filters, segments: [{ records, log_start: log.start }] });
    expect([offsetsIn(listed), listed[0].skipped_offsets ?? 0], `seed ${seed}`).toEqual([wanted, first - from]);

    met.damage += Number(!isWhole);
    met.retention += Number(pages[0].skipped_offsets > 0);
    met.aborted += Number(isCommitted && log.now.abortedIn(first, log.end).length > 0);
  }
  expect(Math.min(...Object.values(met))).toBeGreaterThan(fuzzScale(200));
});
