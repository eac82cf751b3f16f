/** The features of the service. An order's offset is its `seq`, so DuckDB's matches can be compared one by one. */
import { BARE_NODE } from './commands.js';
import { warmDuckdb } from './duckdb.js';
import { type Comparison, type Feature, goals, type Job, sameFirstColumn, sameLineCount } from './feature.js';
import { EVENTS, IGGY_SEGMENT, type Input, LINES, REQUESTS, TOPICS } from './inputs.js';
import { cel, firstScan, sample, scan, search } from './requests.js';
import { searchView } from './views.js';

const RECORDS = 100_000;
/** For features that decode or deliver every record. */
const FEWER_RECORDS = 30_000;
/** The most that a preview examines. */
const SAMPLE_RECORDS = 10_000;

const [RARE, RARE_SQL] = ['channel == "partner"', "channel = 'partner'"];
const ALL = cel('total > 0');
const PLAIN_SCAN = scan('a plain scan', LINES, cel(RARE));
const JSON_TOPIC = scan('JSON payloads', TOPICS.json, cel(RARE));
const PLAIN_SEARCH = search(cel(RARE, { validate: 'all' }));
const PLAIN_VIEW = searchView({});
const RECORD_PAGES = { fields: { reply: 'records' } };

function feature(name: string, job: Job, peer: Job, compare?: Comparison, records = RECORDS): Feature {
  return { name, records, job, peer, ...(compare && { compare }) };
}

function selecting(where: string, input: Input = LINES): Job {
  return warmDuckdb(`SELECT seq FROM orders WHERE ${where}`, input);
}

/** A CEL expression beside the same condition in SQL. Few records should match, so that the reply costs little. */
function expression(name: string, text: string, where: string, input: Input = LINES): Feature {
  return feature(`CEL ${name}`, scan(name, input, cel(text)), selecting(where, input), sameFirstColumn);
}

function searchingText(name: string, text: string, where: string): Feature {
  const peer = warmDuckdb(`SELECT json->>'seq' FROM read_ndjson_objects(FILE) WHERE ${where}`);
  return feature(`CEL ${name}`, scan(name, LINES, cel(text)), peer, sameFirstColumn);
}

/** The same matches as `peer` finds, in another form of record or with another form of filter. */
function scanning(name: string, input: Input, filter: object, peer = JSON_TOPIC, records = RECORDS): Feature {
  return feature(`scan ${name}`, scan(name, input, filter), peer, sameFirstColumn, records);
}

/** Delivers every record as JSON, beside the same records as stored bytes. */
function jsonPages(name: string, input: Input): Feature {
  const peer = scan('MessagePack pages', input, ALL, { ...RECORD_PAGES, isMessagePack: true });
  return feature(`scan with JSON pages of all ${name}`, scan(name, input, ALL, RECORD_PAGES), peer, sameFirstColumn);
}

function searching(name: string, fields: object, sql: string, records = RECORDS, input = TOPICS.json): Feature {
  return feature(`search ${name}`, search(fields, { input }), warmDuckdb(sql), sameFirstColumn, records);
}

const countBy = (...columns: string[]): string => `SELECT count(*) FROM orders WHERE total > 0 GROUP BY ${columns}`;
const MINUTE = "date_trunc('minute', created_at::TIMESTAMP)";
const CUSTOMERS = Array.from({ length: 1000 }, (_, index) => `'cust-${index * 199}'`).join(', ');
const COUNTED_PATHS = ['status', 'channel', 'currency', 'shipping.city', 'payment.provider'];
const LASER_EQUALITY = { pred: { field: 'channel', op: 'eq', value: { kind: 'string', value: 'partner' } } };

export const SERVICE_FEATURES: readonly Feature[] = [
  ...goals(
    scanning(
      'of MessagePack payloads',
      TOPICS.msgpack,
      cel(RARE, { codec: 'msgpack' }),
      scan('CBOR payloads', TOPICS.cbor, cel(RARE, { codec: 'cbor' })),
    ),
    jsonPages('Kafka records', TOPICS.json),
    jsonPages('JSON lines', LINES),
    jsonPages('Iggy records', IGGY_SEGMENT),
    feature(
      'scan of mixed kinds of event',
      scan('events', EVENTS, cel(RARE)),
      selecting(RARE_SQL, EVENTS),
      sameLineCount,
      300_000,
    ),
    expression(
      'split',
      'customer.email.split("@")[0] == "user77" || note.split(" ")[3] == "gate"',
      "split(customer.email, '@')[1] = 'user77' OR split(note, ' ')[4] = 'gate'",
    ),
    expression('replace', 'id.replace("-", "").endsWith("77")', "ends_with(replace(id, '-', ''), '77')"),
    expression('substring', 'id.substring(9, 11) == "77"', "substring(id, 10, 2) = '77'"),
    expression(
      'time with a zone',
      'timestamp(created_at).getHours("Europe/Berlin") == 1 && total < 20',
      "hour(timezone('Europe/Berlin', created_at::TIMESTAMPTZ)) = 1 AND total < 20",
    ),
  ),
  expression('equality', RARE, RARE_SQL),
  expression('in a list of 1,000', `customer.id in [${CUSTOMERS}]`, `customer.id IN (${CUSTOMERS})`),
  expression('arithmetic', 'total * 1.25 + 3.0 < 20.0', 'total * 1.25 + 3.0 < 20.0'),
  expression('conversions', 'int(shipping.zip) < 11000', 'shipping.zip::BIGINT < 11000'),
  expression('contains', 'note.contains("side gate")', "contains(note, 'side gate')"),
  expression('matches', 'customer.email.matches("^user[0-9]*77@")', "regexp_matches(customer.email, '^user[0-9]*77@')"),
  expression('lowerAscii', 'status.lowerAscii() == "paid" && total < 50', "lower(status) = 'paid' AND total < 50"),
  expression('upperAscii and trim', 'channel.trim().upperAscii() == "PARTNER"', "upper(trim(channel)) = 'PARTNER'"),
  expression('indexOf', 'note.indexOf("gate") == 4', "strpos(note, 'gate') = 5"),
  expression('charAt and reverse', 'id.reverse().charAt(0) == "7"', "reverse(id)[1] = '7'"),
  expression(
    'format',
    '"%s-%d".format([channel, payment.attempts]) == "partner-1"',
    "printf('%s-%d', channel, payment.attempts) = 'partner-1'",
  ),
  expression(
    'join',
    'tags.join(",").startsWith("side,gate")',
    "starts_with(array_to_string(tags, ','), 'side,gate')",
    REQUESTS,
  ),
  expression('size', 'size(note) > 75', 'length(note) > 75'),
  expression(
    'exists',
    'items.exists(i, i.qty > 4 && i.price > 190)',
    'len(list_filter(items, lambda i: i.qty > 4 AND i.price > 190)) > 0',
  ),
  expression(
    'filter and map',
    'size(items.map(i, i.qty * 2).filter(n, n > 8)) > 1',
    'len(list_filter(list_transform(items, lambda i: i.qty * 2), lambda n: n > 8)) > 1',
  ),
  expression('optional fields', 'payment.?coupon.orValue(channel) == "partner"', `coalesce(ip, channel) = 'partner'`),
  expression(
    'times and durations',
    'timestamp(created_at) - timestamp("2026-01-01T00:00:00Z") < duration("1m")',
    "created_at::TIMESTAMP - TIMESTAMP '2026-01-01' < INTERVAL 1 MINUTE",
  ),
  expression('json()', 'json(body).zip.startsWith("77")', "starts_with(body->>'zip', '77')", REQUESTS),
  expression('base64', 'string(base64.decode(data)) == "partner"', "decode(from_base64(data)) = 'partner'", REQUESTS),
  expression('cidr', 'cidr("10.16.0.0/16").containsIP(ip)', "starts_with(ip, '10.16.')", REQUESTS),
  searchingText('search()', 'search("partner")', "contains(json, 'partner')"),
  searchingText('search() ignoring case', 'search("PARTNER", "i")', "contains(lower(json), 'partner')"),
  scanning(
    'in the language laser',
    LINES,
    { filter: { v: 1, evaluator_version: 1, codec: 'json', expr: LASER_EQUALITY } },
    PLAIN_SCAN,
  ),
  scanning('in the language net', LINES, { dialect: 'net', filter: { path: 'channel', value: 'partner' } }, PLAIN_SCAN),
  scanning(
    'in the language iii',
    LINES,
    { dialect: 'iii', document: 'input', filter: { 'input.channel': { $eq: 'partner' } } },
    PLAIN_SCAN,
  ),
  scanning('of a Kafka segment', TOPICS.json, cel(RARE), PLAIN_SCAN),
  scanning('of headers', TOPICS.json, cel(`headers.${RARE}`)),
  scanning('of CBOR payloads', TOPICS.cbor, cel(RARE, { codec: 'cbor' })),
  scanning('of Avro payloads', TOPICS.avro, cel(RARE)),
  scanning('of Protobuf payloads', TOPICS.protobuf, cel(RARE)),
  scanning('of text payloads', TOPICS.json, cel('payload.contains("partner")', { codec: 'text' })),
  scanning('of gzip payloads', TOPICS.gzipPayloads, cel(RARE), JSON_TOPIC, FEWER_RECORDS),
  scanning('of gzip batches', TOPICS.gzipBatches, cel(RARE)),
  scanning('of zstd batches', TOPICS.zstdBatches, cel(RARE)),
  feature(
    'scan with columns',
    scan('columns', TOPICS.json, cel(RARE), { settings: { WINNOW_COLUMNS_ENABLED: 'true' } }),
    JSON_TOPIC,
    sameFirstColumn,
  ),
  searching('of 1 %', cel(RARE), `SELECT seq, * FROM orders WHERE ${RARE_SQL}`),
  feature(
    'search delivering every record',
    search(ALL),
    scan('MessagePack pages', TOPICS.json, ALL, { ...RECORD_PAGES, isMessagePack: true }),
    sameFirstColumn,
    FEWER_RECORDS,
  ),
  feature(
    'search delivering Protobuf',
    search(ALL, { input: TOPICS.protobuf }),
    { ...search(ALL), name: 'a search of JSON' },
    sameFirstColumn,
    FEWER_RECORDS,
  ),
  searching(
    'with select',
    { ...ALL, select: ['id', 'customer.email'] },
    'SELECT seq, id, customer.email FROM orders WHERE total > 0',
    FEWER_RECORDS,
  ),
  searching(
    'newest first',
    cel(RARE, { order: 'newest' }),
    `SELECT seq, * FROM orders WHERE ${RARE_SQL} ORDER BY seq DESC`,
  ),
  searching(
    'of the latest records',
    cel(RARE, { latest: true }),
    `SELECT seq FROM (SELECT max(seq) AS seq, arg_max(channel, seq) AS channel FROM orders GROUP BY customer.id) WHERE ${RARE_SQL}`,
  ),
  searching('of one key', cel('true', { key: 'cust-77' }), "SELECT seq FROM orders WHERE customer.id = 'cust-77'"),
  searching('with count_by', { ...ALL, count_by: ['shipping.city'] }, countBy('shipping.city')),
  searching('with count_by of a header', { ...ALL, count_by: ['headers.channel'] }, countBy('channel')),
  searching("for the console's histogram", { ...ALL, every_ms: 60_000 }, countBy(MINUTE)),
  searching(
    "for the console's split histogram",
    { ...ALL, every_ms: 60_000, count_by: ['status'] },
    countBy(MINUTE, 'status'),
  ),
  feature(
    "search for the console's counts of five fields",
    search({ ...ALL, every_ms: 60_000, count_each: COUNTED_PATHS }),
    warmDuckdb(countBy(`GROUPING SETS (${[MINUTE, ...COUNTED_PATHS]})`)),
    undefined,
    FEWER_RECORDS,
  ),
  feature(
    'search with histogram',
    search(cel(RARE, { validate: 'all', histogram: true })),
    PLAIN_SEARCH,
    sameFirstColumn,
  ),
  feature(
    'view that hides a field',
    searchView({ hide: ['before.email', 'after.email'] }),
    PLAIN_VIEW,
    sameFirstColumn,
    FEWER_RECORDS,
  ),
  feature(
    'view that hashes a field',
    searchView({ hash: ['before.email', 'after.email'] }),
    PLAIN_VIEW,
    sameFirstColumn,
    FEWER_RECORDS,
  ),
  feature('view as a Debezium table', searchView({ as_table: 'debezium' }), PLAIN_VIEW, undefined, FEWER_RECORDS),
  feature('view as an upsert table', searchView({ as_table: 'upsert' }), PLAIN_VIEW, undefined, FEWER_RECORDS),
  feature(
    'preview of a topic',
    sample('filters/preview', cel(RARE), ['examined', 'matched']),
    PLAIN_SEARCH,
    undefined,
    SAMPLE_RECORDS,
  ),
  feature(
    'diff on a topic',
    sample('filters/diff', { a: cel(RARE), b: cel('total < 10') }, ['examined']),
    PLAIN_SEARCH,
    undefined,
    SAMPLE_RECORDS,
  ),
  feature(
    'fields of a topic',
    sample('fields', {}, ['fields']),
    warmDuckdb('SUMMARIZE SELECT * FROM orders'),
    undefined,
    SAMPLE_RECORDS,
  ),
  { name: 'start-up of the service, to its first answer', job: firstScan(cel(RARE)), peer: BARE_NODE },
];
