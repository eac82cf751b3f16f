/** The fast bodies of string functions and of times with a zone: their results, their charges and their faults. */
import { describe, expect, it, vi } from 'vitest';
import { ValueTape } from '../../../../src/core/record/value-tape.js';
import { FAST_BODIES } from '../../../../src/engine/filter/compiled/expression/fast-bodies.js';
import { referenceBody } from '../../../../src/engine/filter/compiled/expression/obvious-body.js';
import { FAULT_TOO_LARGE, LIST, Operand } from '../../../../src/engine/filter/compiled/expression/operand.js';
import { STRING_BODIES } from '../../../../src/engine/filter/compiled/expression/string-bodies.js';
import { type BodyMaker, TermRun } from '../../../../src/engine/filter/compiled/expression/term-run.js';
import { TIME_PART_BODIES } from '../../../../src/engine/filter/compiled/expression/time-part-bodies.js';
import { createCall } from '../../../../src/engine/filter/functions/call.js';
import { calleeNamed } from '../../../../src/engine/filter/functions/table.js';
import { cachedOffsetSeconds, findZone } from '../../../../src/engine/filter/functions/time-zones.js';
import type { Atom } from '../../../../src/engine/filter/term-values.js';
import { WorkBudget } from '../../../../src/engine/filter/work-budget.js';
import { agreedVerdict } from '../../../support/filter/function-examples.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { Seeded } from '../../../support/random/seeded.js';

const SEED = fuzzSeed(44);
const DAY = 86_400;
const [FIRST_SECOND, LAST_SECOND] = [-62_135_596_800, 253_402_300_799];

/** A text lies between other bytes, as it does in a record. */
function operandOf(value: Atom): Operand {
  const operand = new Operand().setConstant(value);
  if (typeof value !== 'string') return operand;
  return operand.setBytes(operand.kind, Buffer.from(`é-${value}-é`), 3, 3 + operand.end);
}

/** Returns a function that calls one body with a limit and a budget, and gives its result and what is left of both. */
function callerOf(makeBody: BodyMaker, name: string, count: number) {
  const run = new TermRun(new ValueTape());
  const body = makeBody(run, new Operand(), createCall(calleeNamed(name)!, count));
  return (values: readonly (Atom | unknown[])[], limit = 1e6, budget = 1e6) => {
    run.arena.clear();
    run.embedded.clear();
    run.embedded.tape.clear();
    const operands = values.map((value) =>
      Array.isArray(value)
        ? (run.parser.writeTape(operandOf(JSON.stringify(value)), false) ?? run.embedded.value(0, new Operand()))
        : operandOf(value),
    );
    run.workLeft = limit;
    run.budget = Object.assign(new WorkBudget(), { workLeft: budget });
    const result = body(...operands);
    const left = run.budget.workLeft;
    if (run.workLeft < 0) return { kind: FAULT_TOO_LARGE, left };
    const entryAt = (_: unknown, at: number) =>
      run.embedded.value(run.embedded.entry(result, at), new Operand()).toConstant();
    const value = result.kind === LIST ? Array.from({ length: result.entries }, entryAt) : result.toConstant();
    return { kind: result.kind, value, workLeft: run.workLeft, left };
  };
}

describe('the fast body of a string function', () => {
  const LETTERS = [...'aaab-- \tzé😀\u00a0\u0085\u1680\u2003\u3000\u3042\ufeff'];
  const INTEGERS = [-(2n ** 63n), -2n, -1n, 0n, 0n, 1n, 1n, 2n, 2n, 3n, 5n, 70n, 2n ** 32n + 1n, 2n ** 64n - 1n];

  it.each(Object.keys(STRING_BODIES))(
    `%s has the results, charges and faults of the reference, seed ${SEED}`,
    (name) => {
      const random = new Seeded(SEED);
      const kinds = new Set<number>();
      for (const { takes } of calleeNamed(name)!.overloads) {
        const [fast, reference] = [FAST_BODIES.get(name)!, referenceBody].map((maker) =>
          callerOf(maker, name, takes.length),
        );
        for (let round = 0; round < fuzzScale(4000); round++) {
          const letters = LETTERS.slice(0, random.pick([4, 9, 11, LETTERS.length]));
          const textOf = (length: number): string => Array.from({ length }, () => random.pick(letters)).join('');
          const text = textOf(random.chance(0.01) ? 4200 : random.pick([0, 1, 2, 3, 5, 9, 80]));
          const part = (): string =>
            random.chance(0.1) ? Array.from(text).slice(2, 70).join('') : textOf(random.below(3));
          const list = () => Array.from({ length: random.below(4) }, () => (random.chance(0.05) ? 1 : part()));
          const values = takes.map((one, at) =>
            one.name === 'list' ? list() : at === 0 ? text : one.name === 'text' ? part() : random.pick(INTEGERS),
          );
          const limits = [0, 1].map(() => (random.chance(0.2) ? random.below(random.pick([3, 30, 300, 3000])) : 1e6));
          const expected = reference!(values, ...limits);
          expect(fast!(values, ...limits), values.join('|')).toEqual(expected);
          kinds.add(expected.kind);
        }
      }
      if (name !== 'trim' && name !== 'upperAscii') expect(kinds).toContain(FAULT_TOO_LARGE);
    },
  );

  it.each([
    'l.map(x, x.substring(1).upperAscii()) == ["-B", "-D", "é"]',
    'l.map(x, x.split("-")) == [["a", "b"], ["c", "d"], ["\\né"]]',
    'l.map(x, x.replace("-", x).trim()) == ["aa-bb", "cc-dd", "é"]',
    'l.exists(x, x.split("-").exists(y, y.replace("d", y + y).split("") == ["d", "d"]))',
    'l.join(l[1]) == "a-bc-dc-dc-d\\né" && (l + l[0].split("-")).join().reverse() == "baé\\nd-cb-a"',
    '{l[0].charAt(0): l[1].lastIndexOf(l[1].charAt(2))} == {"a": 2}',
  ])('keeps its result while other strings are made, in `%s`', (filter) => {
    expect(agreedVerdict(filter, { payload: '{"l":["a-b","c\\u002dd","\\né"]}' })).toBe('selected');
  });
});

/** Returns the times at which the zone's offset changes, up to a year in which only its recurring rules apply. */
function changesOf(zone: string): Temporal.ZonedDateTime[] {
  const changes: Temporal.ZonedDateTime[] = [];
  let at: Temporal.ZonedDateTime | null = new Temporal.ZonedDateTime(BigInt(FIRST_SECOND) * 10n ** 9n, zone);
  while ((at = at.getTimeZoneTransition('next')) !== null && at.year < 2100) changes.push(at);
  return changes;
}

/** The cache makes an entry only after enough calls since the last one. */
function offsetOnceCached(name: string, seconds: number): number {
  const zone = findZone(name)!;
  const offsets = new Set(Array.from({ length: 160 }, () => cachedOffsetSeconds(zone, seconds)));
  expect(offsets.size).toBe(1);
  return [...offsets][0]!;
}

describe('the cache of time zones', () => {
  it("can rely on no zone of Node's database changing its offset twice in a day", () => {
    for (const zone of Intl.supportedValuesOf('timeZone')) {
      const seconds = changesOf(zone).map(({ epochMilliseconds }) => epochMilliseconds / 1000);
      expect(
        seconds.filter((second, at) => second % 1 !== 0 || second - seconds[at - 1]! <= DAY),
        zone,
      ).toEqual([]);
    }
  });

  it.each([
    ['Europe/Berlin', '1893-03-31T23:06:32Z', 3208, 3600],
    ['Europe/Berlin', '2026-03-29T01:00:00Z', 3600, 7200],
    ['Europe/Berlin', '9999-10-31T01:00:00Z', 7200, 3600],
    ['Africa/Monrovia', '1972-01-07T00:44:30Z', -2670, 0],
    ['Pacific/Apia', '2011-12-30T10:00:00Z', -36_000, 50_400],
    ['Australia/Lord_Howe', '2026-04-04T15:00:00Z', 39_600, 37_800],
    ['Africa/Casablanca', '2008-06-01T00:00:00Z', 0, 3600],
  ])('changes the offset of %s exactly at %s', (zone, time, before, after) => {
    const second = Date.parse(time) / 1000;
    expect([second - 1, second].map((at) => offsetOnceCached(zone, at))).toEqual([before, after]);
  });

  it(`has the offsets of Temporal around the changes of random zones, seed ${SEED}`, () => {
    const random = new Seeded(SEED);
    for (const zone of random.shuffled(Intl.supportedValuesOf('timeZone')).slice(0, fuzzScale(200))) {
      for (const change of random.shuffled(changesOf(zone)).slice(0, 4)) {
        for (const time of random.shuffled([-DAY, -1, 0, 1, DAY]).map((seconds) => change.add({ seconds })))
          expect(offsetOnceCached(zone, time.epochMilliseconds / 1000), String(time)).toBe(
            time.offsetNanoseconds / 1e9,
          );
      }
    }
  });

  it('formats few dates for times that are close, and hardly more than one for each time that is far from all others', () => {
    const format = vi.spyOn(Intl.DateTimeFormat.prototype as { format: unknown }, 'format', 'get');
    const formatsFor = (secondAt: (call: number) => number): number => {
      format.mockClear();
      for (let call = 0; call < 3000; call++) cachedOffsetSeconds(findZone('America/Chicago')!, secondAt(call));
      return format.mock.calls.length;
    };
    expect(formatsFor((call) => 1_772_900_000 + 60 * call)).toBeLessThan(200);
    expect(formatsFor((call) => call * 365 * DAY)).toBeLessThan(3400);
    format.mockRestore();
  });
});

describe('the fast body of a part of a time', () => {
  const OF_TEMPORAL: Record<string, (time: Temporal.ZonedDateTime) => number> = {
    getFullYear: ({ year }) => year,
    getMonth: ({ month }) => month - 1,
    getDate: ({ day }) => day,
    getDayOfMonth: ({ day }) => day - 1,
    getDayOfWeek: ({ dayOfWeek }) => dayOfWeek % 7,
    getDayOfYear: ({ dayOfYear }) => dayOfYear - 1,
    getHours: ({ hour }) => hour,
    getMinutes: ({ minute }) => minute,
    getSeconds: ({ second }) => second,
    getMilliseconds: ({ millisecond }) => millisecond,
  };
  const ZONES = ['UTC', '+05:30', '-23:59', 'Europe/Berlin', 'europe/BERLIN', 'America/St_Johns', 'Asia/Manila'];

  it.each(Object.keys(TIME_PART_BODIES))(`%s agrees with Temporal and the reference, seed ${SEED}`, (name) => {
    const random = new Seeded(SEED);
    const [fast, reference] = [FAST_BODIES.get(name)!, referenceBody].map((maker) => callerOf(maker, name, 2));
    for (let round = 0; round < fuzzScale(1000); round++) {
      const anyYear = FIRST_SECOND + Math.floor(random.next() * (LAST_SECOND - FIRST_SECOND));
      const second = random.pick([FIRST_SECOND, LAST_SECOND, -1, anyYear, anyYear, 1_774_746_000 - random.below(2)]);
      const time = {
        kind: 'time',
        nanos: BigInt(second) * 10n ** 9n + random.pick([0n, 1_999_999n, 999_999_999n]),
      } as const;
      const zone = random.pick(ZONES);
      expect(fast!([time, zone]).value).toBe(BigInt(OF_TEMPORAL[name]!(new Temporal.ZonedDateTime(time.nanos, zone))));
      const values = [time, random.chance(0.8) ? zone : random.pick(['', 'BST', 'Europe/Nowhere', '25:00'])];
      const budget = random.pick([639, 640, 1e6]);
      expect(fast!(values, 1e6, budget)).toEqual(reference!(values, 1e6, budget));
    }
  });
});
