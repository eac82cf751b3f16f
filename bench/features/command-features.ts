/** The features of the command line. */
import { BARE_NODE, pipedToWinnow, winnow, type Word } from './commands.js';
import { duckdbCommand } from './duckdb.js';
import { type Comparison, type Feature, goals, type Job, sameLineCount, sameLines, sameTotal } from './feature.js';
import * as inputs from './inputs.js';

const { LINES, TOPICS } = inputs;
const RECORDS = 300_000;
/** Counting is so quick that start-up would be a third of the time on `RECORDS`. */
const COUNTED_RECORDS = 600_000;
/** For features that take several times as long as a count. */
const FEWER_RECORDS = 100_000;
/** The most that a preview examines. */
const SAMPLE_RECORDS = 10_000;

const [RARE, RARE_SQL] = ['channel == "partner"', "channel = 'partner'"];
/** Every order matches, but the filter must read the payload to know that. */
const [ALL, ALL_SQL] = ['total > 0', 'total > 0'];
const FIELDS = 'id,seq,customer.email';
const SELECT_FIELDS = `SELECT id, seq, customer.email AS "customer.email" FROM orders WHERE ${ALL_SQL}`;
const ALL_LINES = "FROM read_ndjson_objects(FILE) WHERE (json->>'total')::DOUBLE > 0";
const PRINT_LINES = duckdbCommand(`SELECT json ${ALL_LINES}`);
const COUNT_LINES = winnow('grep', '-c', RARE, LINES);
const COUNT_TOPIC = winnow('grep', '-c', RARE, TOPICS.json);
const TIME = ['--time-field', 'created_at'];
/** The time of the 25th order. */
const EARLY = '2026-01-01T00:00:01';

function feature(name: string, records: number, job: Job, peer: Job, compare?: Comparison): Feature {
  return { name, records, job, peer, ...(compare && { compare }) };
}

/** `grep` with a filter that all records match. */
function printing(name: string, words: Word[], peer: Job, compare = sameLines, records = RECORDS): Feature {
  return feature(`grep ${name}`, records, winnow('grep', ALL, ...words), peer, compare);
}

function duckdbCount(input: inputs.Input, where = RARE_SQL): Job {
  return duckdbCommand(`SELECT count(*) FROM orders WHERE ${where}`, input);
}

/** `grep -c` of 1 % of the records. By default, DuckDB reads the same input. */
function counting(
  name: string,
  records: number,
  input: inputs.Input,
  peer = duckdbCount(input),
  ...words: Word[]
): Feature {
  return feature(`grep -c on ${name}`, records, winnow('grep', '-c', RARE, input, ...words), peer, sameTotal);
}

function countingBy(name: string, path: string, sql = path, records = RECORDS): Feature {
  const peer = duckdbCommand(
    `SELECT count(*), value FROM (SELECT ${sql} AS value FROM orders WHERE ${ALL_SQL}) GROUP BY 2 ORDER BY 1 DESC`,
  );
  return printing(`--count-by ${name}`, [LINES, '--count-by', path], peer, sameLines, records);
}

/** DuckDB does the same with a JSON merge patch. */
function rewriting(
  name: string,
  words: Word[],
  patch: string,
  compare = sameLineCount,
  records = FEWER_RECORDS,
): Feature {
  const peer = duckdbCommand(`SELECT json_merge_patch(json, ${patch}) ${ALL_LINES}`);
  return printing(name, [LINES, ...words], peer, compare, records);
}

function findingText(name: string, words: Word[], where: string): Feature {
  const peer = duckdbCommand(`SELECT count(*) FROM read_ndjson_objects(FILE) WHERE ${where}`);
  return feature(`grep -c ${name}`, RECORDS, winnow('grep', '-c', ...words, LINES), peer, sameTotal);
}

const EVERY_MINUTE = `SELECT count(*), strftime(date_trunc('minute', created_at::TIMESTAMP), '%Y-%m-%dT%H:%M:%SZ') FROM orders WHERE ${ALL_SQL} GROUP BY 2 ORDER BY 2`;
const HASH_EMAIL = "json_object('customer', json_object('email', sha256(json->>'$.customer.email')))";
const LATEST = `SELECT count(*) FROM (SELECT arg_max(channel, seq) AS channel FROM orders GROUP BY customer.id) WHERE ${RARE_SQL}`;

export const COMMAND_FEATURES: readonly Feature[] = [
  ...goals(
    printing('--select', [LINES, '--select', FIELDS], duckdbCommand(SELECT_FIELDS, LINES, 'json')),
    printing('--select --csv', [LINES, '--select', FIELDS, '--csv'], duckdbCommand(SELECT_FIELDS, LINES, 'csv')),
    printing(
      '-c --since',
      [LINES, '-c', '--since', EARLY, ...TIME],
      duckdbCount(LINES, `${ALL_SQL} AND created_at::TIMESTAMP >= '${EARLY}'`),
    ),
    printing('--every', [LINES, '--every', '1m', ...TIME], duckdbCommand(EVERY_MINUTE)),
    printing('printing every record', [LINES], PRINT_LINES),
    printing(
      '--json',
      [LINES, '--json'],
      duckdbCommand(`SELECT FILE AS file, row_number() OVER () AS line, json AS payload ${ALL_LINES}`, LINES, 'json'),
      sameLineCount,
    ),
    rewriting('--hide', ['--hide', 'customer.email'], `'{"customer":{"email":null}}'`, sameLineCount, RECORDS),
    printing('printing from Avro', [inputs.AVRO_FILE], PRINT_LINES, sameLineCount),
    counting('a JSON array', RECORDS, inputs.ARRAY),
    counting('zstd', COUNTED_RECORDS, inputs.ZSTD),
    counting('gzip', RECORDS, inputs.GZIP),
    feature(
      'grep -c on a pipe',
      COUNTED_RECORDS,
      pipedToWinnow(LINES, 'grep', '-c', RARE),
      duckdbCount(LINES),
      sameTotal,
    ),
    counting('Avro', RECORDS, inputs.AVRO_FILE, duckdbCount(LINES)),
    counting('small files', 60_000, inputs.SMALL_FILES),
    countingBy('with few values', 'shipping.city'),
    // With more values, the last release gives approximate counts.
    countingBy('with many values', 'customer.id', 'customer.id', FEWER_RECORDS),
  ),
  counting('JSON lines', COUNTED_RECORDS, LINES),
  counting('indented JSON', FEWER_RECORDS, inputs.INDENTED),
  counting(
    'a list in a document, with --each',
    FEWER_RECORDS,
    inputs.WRAPPED,
    duckdbCount(inputs.ARRAY),
    '--each',
    'Records',
  ),
  counting('lines with --skip-prefix', FEWER_RECORDS, inputs.PREFIXED, duckdbCount(LINES), '--skip-prefix'),
  counting('Avro with deflate', FEWER_RECORDS, inputs.DEFLATED_AVRO_FILE, duckdbCount(inputs.GZIP)),
  counting('a Kafka partition', RECORDS, TOPICS.json, duckdbCount(LINES)),
  feature(
    "grep -c on Docker's log",
    FEWER_RECORDS,
    winnow('grep', '-c', `json(log).${RARE}`, inputs.DOCKER),
    duckdbCommand(
      "SELECT count(*) FROM read_ndjson(FILE, columns = {log: 'VARCHAR'}) WHERE (log->>'channel') = 'partner'",
      inputs.DOCKER,
    ),
    sameTotal,
  ),
  findingText('-F', ['-F', 'partner'], "contains(json, 'partner')"),
  findingText('-iF', ['-iF', 'PARTNER'], "contains(lower(json), 'partner')"),
  feature('grep -c -f with a list of ids', FEWER_RECORDS, winnow('grep', '-c', '-f', inputs.IDS, LINES), COUNT_LINES),
  feature(
    'grep -c -v',
    RECORDS,
    winnow('grep', '-c', '-v', RARE, LINES),
    duckdbCount(LINES, `NOT ${RARE_SQL}`),
    sameTotal,
  ),
  feature(
    'grep -c --latest',
    RECORDS,
    winnow('grep', '-c', '--latest', RARE, TOPICS.json),
    duckdbCommand(LATEST),
    sameTotal,
  ),
  feature('grep --newest', RECORDS, winnow('grep', '--newest', RARE, TOPICS.json), COUNT_TOPIC),
  countingBy("a list's elements", 'items[].qty', 'unnest(items).qty', FEWER_RECORDS),
  printing('printing from a Kafka partition', [TOPICS.json], PRINT_LINES, sameLines, FEWER_RECORDS),
  printing(
    'printing from MessagePack',
    [TOPICS.msgpack, '--codec', 'msgpack', '--json'],
    PRINT_LINES,
    sameLineCount,
    30_000,
  ),
  printing(
    '--keep',
    [LINES, '--keep', 'id,seq'],
    duckdbCommand(`SELECT id, seq FROM orders WHERE ${ALL_SQL}`, LINES, 'json'),
    sameLines,
    FEWER_RECORDS,
  ),
  rewriting('--hide at any depth', ['--hide', '**.email'], `'{"customer":{"email":null}}'`),
  rewriting('--hash', ['--hash', 'customer.email'], HASH_EMAIL),
  feature('winnow scan', FEWER_RECORDS, winnow('scan', LINES, '--where', ALL), PRINT_LINES),
  feature('winnow preview', SAMPLE_RECORDS, winnow('preview', LINES, '--where', RARE), COUNT_LINES),
  feature(
    'winnow diff',
    SAMPLE_RECORDS,
    winnow('diff', LINES, '--where', RARE, '--with-where', 'total < 10'),
    COUNT_LINES,
  ),
  feature('winnow fields', SAMPLE_RECORDS, winnow('fields', LINES), COUNT_LINES),
  { name: 'start-up of winnow validate', job: winnow('validate', '--where', RARE), peer: BARE_NODE },
  { name: 'start-up of winnow grep', job: COUNT_LINES, peer: BARE_NODE },
];
