/** A channel, compared with the reference evaluator, through random filters, joins, leaves, faults and lost connections. */
import { once } from 'node:events';
import { decode } from 'msgpackr';
import { afterEach, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { encodeMsgpack } from '../../../src/api/msgpack.js';
import { PAYLOAD_BYTES_MAX } from '../../../src/core/limits/limits.js';
import { NO_REASON, REASON_NAMES, reasonOf, SELECTED, verdictOf } from '../../../src/core/record/verdict.js';
import { Evaluator } from '../../../src/engine/filter/reference/evaluate.js';
import { add, batch, matchesOf, openChannel } from '../../support/channel.js';
import { loweredIn } from '../../support/filter/languages.js';
import { givenRecord } from '../../support/filter/oracle.js';
import { cachedRegexEngine } from '../../support/filter/regex-engine.js';
import { decodersOf, NO_SOURCES } from '../../support/filter/schemas.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { Seeded } from '../../support/random/seeded.js';

const SEED = fuzzSeed(131);
const LIMITS = { maxPayloadBytes: PAYLOAD_BYTES_MAX };
const VALUES = 30;

const CONDITIONS: readonly ((n: number) => string)[] = [
  (n) => `tenant == "t${n}"`,
  (n) => `tenant != "t${n}"`,
  (n) => `payload.?tenant.orValue("t0") == "t${n}"`,
  (n) => `level >= ${n} && level < ${n + 2}`,
  (n) => `level > ${n}`,
  (n) => `path.startsWith("/${n}/")`,
  (n) => `path.endsWith("/${n}")`,
  (n) => `path.matches("^/${n}/[a-z]+/")`,
  (n) => `"x${n}" in tags`,
  (n) => `items.exists(i, i.sku == "S-${n}")`,
  (n) => `cidr("10.0.${n}.0/24").containsIP(ip)`,
  (n) => `name.lowerAscii() == "u${n}"`,
];

interface Message {
  readonly add?: { readonly id: string; readonly [member: string]: unknown };
  readonly remove?: string;
  readonly records?: readonly object[];
}

/** A message, and what its reply must be. */
interface Step {
  readonly message: Message;
  readonly expected: object;
}

afterEach(stopServices);

function createFilter(random: Seeded): string {
  const condition = (): string => `(${random.pick(CONDITIONS)(random.below(VALUES))})`;
  return random.chance(0.5) ? condition() : `${condition()} ${random.pick(['&&', '||'])} ${condition()}`;
}

function createPayload(random: Seeded): string {
  const n = (): number => random.below(VALUES);
  const fields = {
    tenant: `t${n()}`,
    level: n() + random.pick([0, 0.5]),
    path: `/${n()}/a/${n()}`,
    tags: [`x${n()}`, `x${n()}`],
    items: [{ sku: `S-${n()}` }, { sku: `S-${n()}` }],
    ip: `10.0.${n()}.7`,
    name: `${random.pick(['u', 'U'])}${n()}`,
  };
  const odd = (value: unknown): unknown =>
    random.chance(0.04) ? random.pick([undefined, null, 7, 'x', [], {}]) : value;
  const text = JSON.stringify(Object.fromEntries(Object.entries(fields).map(([key, value]) => [key, odd(value)])));
  return random.chance(0.03) ? text.slice(0, random.below(text.length)) : text;
}

function judge(filters: ReadonlyMap<string, Evaluator>, payloads: readonly string[]): object {
  const [matches, leftOut] = [new Map<string, number[]>(), new Map<string, number>()];
  for (const [offset, payload] of payloads.entries()) {
    const record = givenRecord([], Buffer.from(payload));
    for (const [id, filter] of filters) {
      const outcome = filter.counted(filter.evaluate(record, LIMITS), record, LIMITS);
      const key = `${offset} ${REASON_NAMES[reasonOf(outcome)]}`;
      if (verdictOf(outcome) === SELECTED) matches.getOrInsert(id, []).push(offset);
      else if (reasonOf(outcome) !== NO_REASON) leftOut.set(key, (leftOut.get(key) ?? 0) + 1);
    }
  }
  return { matches, leftOut };
}

/** Ids come back often, so that joins also replace filters. Now and then, a crowd joins or leaves at once. */
function* createSteps(random: Seeded, count: number): Generator<Step> {
  const filters = new Map<string, Evaluator>();
  for (let step = 0; step < count; step++) {
    const kind = random.pick(['add', 'add', 'remove', 'refuse', 'batch', 'batch', 'batch']);
    const crowd = random.chance(0.08) ? random.below(120) : 1;
    for (let left = kind === 'batch' ? 0 : crowd; left > 0; left--) {
      const id = `s${random.below(400)}`;
      const entry = { id, dialect: 'cel', filter_text: createFilter(random), validate: 'all' };
      if (kind === 'remove') {
        filters.delete(id);
        yield { message: { remove: id }, expected: { removed: id } };
      } else if (kind === 'refuse') {
        yield { message: { add: { ...entry, filter_text: 'level >' } }, expected: { refused: 'invalid_request' } };
      } else {
        const lowered = loweredIn('cel', entry.filter_text, { fault_policy: 'drop' });
        filters.set(id, new Evaluator(lowered, decodersOf(lowered, NO_SOURCES), cachedRegexEngine));
        yield { message: { add: entry }, expected: { added: id } };
      }
    }
    if (kind !== 'batch') continue;
    const payloads = Array.from({ length: random.below(random.pick([4, 30])) }, () => createPayload(random));
    const records = payloads.map((text) => ({ payload_text: text }));
    yield { message: { records }, expected: judge(filters, payloads) };
  }
}

function readReply(bytes: Buffer, isBinary: boolean): object {
  const { problem, added, removed, matches, left_out } = isBinary ? decode(bytes) : JSON.parse(bytes.toString());
  if (matches === undefined) return problem ? { refused: problem.code } : added ? { added } : { removed };
  const found = new Map(matches.map(({ id, offsets }) => [id, offsets]));
  const leftOut = new Map(left_out.map(({ offset, reason, filter_count }) => [`${offset} ${reason}`, filter_count]));
  expect([found.size, leftOut.size]).toEqual([matches.length, left_out.length]);
  return { matches: found, leftOut };
}

it.each([
  ['default slices', {}],
  ['slices of three records', { WINNOW_SLICE_RECORDS_MAX: '3' }],
])(`with %s, every reply is the reference evaluator's (seed ${SEED})`, FUZZ_SUITE, async (_, settings) => {
  const { port } = await serviceWith({ WINNOW_POOL_WORKERS: '2', ...settings });
  const random = new Seeded(SEED);
  const unanswered = [...createSteps(random, fuzzScale(500, 10_000))];
  const accepted = new Map<string, Step>();
  while (unanswered.length > 0) {
    const socket = new WebSocket(`ws://127.0.0.1:${port}/v1/channel?stream=s&topic=t`);
    await once(socket, 'open');
    // The connection is lost while later messages are still being answered.
    const answered = [...accepted.values(), ...unanswered.splice(0, 1 + random.below(500))];
    const replies: [Buffer, boolean][] = [];
    const { promise, resolve } = Promise.withResolvers<void>();
    socket.on('message', (bytes: Buffer, isBinary) => replies.push([bytes, isBinary]) === answered.length && resolve());
    socket.on('close', resolve);
    for (const { message } of [...answered, ...unanswered.slice(0, 20)])
      socket.send(random.chance(0.5) ? JSON.stringify(message) : encodeMsgpack(message));
    await promise;
    socket.terminate();
    for (const [at, step] of answered.entries()) {
      expect(readReply(...replies[at]!), JSON.stringify(step.message)).toEqual(step.expected);
      if ('added' in step.expected) accepted.set(step.message.add!.id, step);
      if ('removed' in step.expected) accepted.delete(step.message.remove!);
    }
  }
});

it('a batch whose matches span many slices gives each match once, in order', FUZZ_SUITE, async () => {
  const channel = await openChannel(await serviceWith({ WINNOW_POOL_WORKERS: '2' }));
  const ids = Array.from({ length: 150 }, (_, n) => `s${n}`);
  const policyOf = (n: number) => ({ fault_policy: n % 2 === 0 ? 'drop' : 'pass', validate: 'all' });
  await Promise.all(ids.map((id, n) => channel.send(add(id, `total > ${n}`, policyOf(n)))));
  const totals = Array.from({ length: 1500 }, (_, at) => (at % 100 === 7 ? undefined : (37 * at) % 200));
  const reply = await channel.send(batch(...totals.map((total) => (total === undefined ? '{"total"' : { total }))));
  const expectedOf = (n: number) => totals.flatMap((total, at) => ((total ?? (n % 2) * 200) > n ? at : []));
  expect(matchesOf(reply)).toEqual(Object.fromEntries(ids.map((id, n) => [id, expectedOf(n)])));
});

it('long and non-ASCII ids and wide offsets come back unchanged in both encodings', async () => {
  const channel = await openChannel(await serviceWith({ WINNOW_POOL_WORKERS: '2', WINNOW_SLICE_RECORDS_MAX: '3' }));
  const ids = ['a'.repeat(31), 'a'.repeat(32), 'b'.repeat(64), 'aé', '😀'.repeat(9), '"\\', '__proto__'];
  for (const [n, id] of ids.entries())
    expect(await channel.send(add(id, `total >= ${n}`, { fault_policy: 'pass' }))).toMatchObject({ added: id });
  const offsets = [7, 8, 16, 31, 32].flatMap((bits) => [2 ** bits - 1, 2 ** bits]).concat(2 ** 53 - 2);
  const records = offsets.map((offset, at) => ({ offset, payload_text: at === 8 ? '{"total"' : `{"total":${at}}` }));
  for (const encoding of ['json', 'msgpack'] as const) {
    const reply = await channel.send({ records }, encoding);
    expect(matchesOf(reply)).toEqual(Object.fromEntries(ids.map((id, n) => [id, offsets.slice(n)])));
  }
});
