/** The parts of `winnow grep` that need no process: paths, tables, counts, times and the line on a terminal. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Columns } from '../../src/cli/search/grep/columns.js';
import { csvLine } from '../../src/engine/scan/lines/format-line.js';
import { timeAdvice } from '../../src/cli/search/grep/line-times.js';
import { timeUsAt } from '../../src/engine/scan/lines/line-time.js';
import { isQuick, parseGrepQuery, textOffer } from '../../src/cli/search/grep/question.js';
import { GrepStatus } from '../../src/cli/search/grep/status.js';
import { Tally } from '../../src/cli/search/grep/tally.js';
import { microsOf, timeNotes } from '../../src/cli/search/time-options.js';
import { partitionsText } from '../../src/cli/terminal-text.js';

const asked = (argument: string, options = {}) =>
  parseGrepQuery(argument, { color: 'never', messages: true, ...options });

it.each([
  [{}, 'all'],
  [{ validate: 'candidates' }, 'candidates'],
  [{ fixedStrings: true }, 'candidates'],
  [{ fixedStrings: true, validate: 'all' }, 'all'],
  [{ fixedStrings: true, invertMatch: true }, 'all'],
  [{ validate: 'candidates', invertMatch: true }, 'all'],
])('with %j, grep validates %s', (options, validate) => {
  expect(asked('a', options).filter.validate).toBe(validate);
});

it('takes only comparisons and simple calls for quick', () => {
  const texts = ['(a == 1 || has(b)) && c.contains("x")', 'a.matches("x")', 'a.exists(x, x > 1)'];
  expect(texts.map((text) => isQuick(asked(text)))).toEqual([true, false, false]);
});

describe('paths', () => {
  it('end at commas outside of quotes', () => {
    expect(new Columns(`a, payload["b,\\"c"],d['e,f']`, '--select').names).toEqual([
      'a',
      'payload["b,\\"c"]',
      "d['e,f']",
    ]);
  });

  it.each([
    ['request-id', 'write payload["request-id"].'],
    ['@timestamp', 'write payload["@timestamp"].'],
    ['record.weight', 'A record has record.key, '],
    ['record.value', 'Did you mean payload?'],
    ['headers.x-b3.trace-id', 'Did you mean headers["x-b3.trace-id"]?'],
  ])('refuse %s with advice', (path, advice) => {
    expect(() => new Columns(path, '--select')).toThrow(advice);
  });
});

it.each([
  [['=1+1', '+1', '-1+1', '@A1', ' =1'], "'=1+1,'+1,'-1+1,'@A1,' =1"],
  [['\t=1', 'a;=1'], `"'\t=1","a;=1"`],
  [[-5, -1.5e-7, '-12.50'], '-5,-1.5e-7,-12.50'],
  [['a,b', 'a"b', 'a\nb', { a: [1] }], '"a,b","a""b","a\nb","{""a"":[1]}"'],
  [[null, undefined, true], ',,true'],
  [[undefined], '""'],
])('writes %j as CSV without formulas', (values, line) => {
  expect(csvLine(values.map((value) => JSON.stringify(value)))).toBe(line);
});

describe('counts by value', () => {
  it('have one unmistakable row for each value, most frequent first', () => {
    const tally = new Tally();
    const values = ['"é"', '"\\u00e9"', '"é"', undefined, undefined, '"(missing)"', '200', '"200"', '"a\\tb\\n\\\\"'];
    for (const json of values) tally.add([json]);
    expect(tally.rows().map(({ count, label }) => `${count} ${label}`)).toEqual([
      '3 é',
      '2 (missing)',
      '1 "(missing)"',
      '1 "200"',
      '1 200',
      String.raw`1 a\tb\n\\`,
    ]);
    expect(tally.error).toBe(0);
  });

  it('have a row for each combination of several fields, and quote a text only within its column', () => {
    const tally = new Tally();
    const none = undefined;
    for (const row of [
      ['"1"', '1'],
      ['"1"', '1'],
      ['"1"', '"1"'],
      [none, '"a"'],
      ['"a"', none],
      [none, none],
    ])
      tally.add(row);
    expect(tally.rows().map(({ count, label }) => `${count} ${label}`)).toEqual([
      '2 1\t1',
      '1 (missing)\t(missing)',
      '1 (missing)\ta',
      '1 1\t"1"',
      '1 a\t(missing)',
    ]);
  });

  it('write control characters as escapes, so that a binary key gives a line of text', () => {
    const tally = new Tally();
    tally.add([JSON.stringify('\0*')]);
    expect(tally.rows()[0]!.label).toBe(String.raw`\u0000*`);
  });

  it.each([
    { values: 50, characters: Infinity },
    { values: Infinity, characters: 200 },
  ])('stay within %j and within their stated error, also for a value that comes late', (bounds) => {
    const tally = new Tally(false, bounds);
    const truth = new Map<string, number>();
    for (let n = 0; n < 9000; n++) {
      const value = String(n < 2000 ? n % 40 : n % 20 === 0 ? -1 : n);
      tally.add([value]);
      truth.set(value, (truth.get(value) ?? 0) + 1);
    }
    const counts = new Map(tally.rows().map(({ label, count }) => [label, count]));
    expect(counts.size).toBeLessThan(70);
    expect([...counts.keys()][0]).toBe('-1');
    const shortfalls = Array.from(truth, ([value, count]) => count - (counts.get(value) ?? 0));
    expect(shortfalls.filter((shortfall) => shortfall < 0 || shortfall > tally.error)).toEqual([]);
  });
});

describe('times', () => {
  it.each([
    ['now', '2026-01-31T08:00:00Z'],
    ['1h30m', '2026-01-31T06:30:00Z'],
    ['2d', '2026-01-29T08:00:00Z'],
    ['9999w', '1970-01-01T00:00:00Z'],
    ['2026-01-01T01:00:00+01:00', '2026-01-01T00:00:00Z'],
    ['2026-01-01t00:00:00.250000000z', '2026-01-01T00:00:00.250Z'],
    ['2026-03-04', '2026-03-04T00:00:00Z'],
    ['2026-03-04 14:30', '2026-03-04T14:30:00Z'],
    ['2026-03-04T14:00+01:00', '2026-03-04T13:00:00Z'],
    ['7:05', '2026-01-31T07:05:00Z'],
    ['23:59:59.5', '2026-01-31T23:59:59.500Z'],
    ['22:00-0900', '2026-01-31T07:00:00Z'],
    ['1769846400123', '2026-01-31T08:00:00.123Z'],
  ])('read %s', (text, time) => {
    expect(microsOf(text, '--since', Date.parse('2026-01-31T08:00:00Z'))).toBe(BigInt(Date.parse(time)) * 1000n);
  });

  it.each([
    ...['15', '20260131', '2026-02-31', '2026-13-01', '2026-01-31T', '24:00', '1969-12-31'].map((since) => ({ since })),
    { since: '1h', until: '2h' },
  ])('refuse %j', (options) => {
    expect(() => asked('true', options)).toThrow('--since');
  });

  it.each(['1769846400', '1769846400000000'])('show how to write %s in milliseconds', (text) => {
    expect(() => microsOf(text, '--since')).toThrow('Write 1769846400000.');
  });

  it.each([
    ['UTC', { since: '2026-01-30', until: '09:00' }, []],
    [
      'UTC',
      { since: '09:00' },
      ['--since 09:00 means 2026-01-31T09:00:00Z, which is still to come. For another day, add its date.'],
    ],
    ['Asia/Kolkata', { since: '1h', until: '09:00Z' }, []],
    [
      'Asia/Kolkata',
      { until: '09:00' },
      ['--until 09:00 means 2026-01-31T09:00:00Z. For local time, write 09:00+05:30.'],
    ],
    [
      'America/New_York',
      { since: '2025-07-01' },
      ['--since 2025-07-01 means 2025-07-01T00:00:00Z. For local time, write 2025-07-01T00:00-04:00.'],
    ],
  ])('in %s, %j get the notes %j', (zone, options, notes) => {
    vi.stubEnv('TZ', zone);
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(timeNotes(options, Date.parse('2026-01-31T08:00:00Z'))).toEqual(notes);
  });

  it.each([
    ['{"id":1769846400,"ts":1769846400000}', 'ts'],
    ['{"msg":"a","@timestamp":"2026-01-31T08:00:00Z"}', `'payload["@timestamp"]'`],
    [undefined, 'PATH'],
  ])('come with an offer of the field that %s has', (json, field) => {
    expect(timeAdvice(json)).toContain(`--time-field ${field}`);
  });

  it.each([
    '"2026-01-31T09:00:00.25+01:00"',
    '"2026-01-31 08:00:00.250"',
    '1769846400.25',
    '1769846400250',
    '"1769846400250000"',
    '1769846400250000999',
  ])('are read from a field with %s', (value) => {
    expect(timeUsAt(`{"a":{"t":${value}}}`, ['a', 't'])).toBe(1769846400250000);
  });

  it.each(['12', '"5m"', '"14:30"', 'null', '[1769846400]', '"2026-02-30T00:00:00Z"'])(
    'are not read from %s',
    (value) => {
      expect(timeUsAt(`{"t":${value}}`, ['t'])).toBeUndefined();
    },
  );
});

describe('text', () => {
  it('is offered for a bare word, but not for a condition', () => {
    expect(textOffer(asked('example.com'))).toContain('give -F example.com');
    expect(textOffer(asked('a == 1'))).toBeUndefined();
    expect(textOffer(asked('payload["a-b"]'))).toBeUndefined();
  });

  it('is what -i alone means, unless the argument looks like a condition', () => {
    expect(asked('timeout', { ignoreCase: true }).filter.filter_text).toBe('search("timeout", "i")');
    expect(() => asked('a == "b"', { ignoreCase: true })).toThrow('Add -F');
  });
});

it('names partitions in ranges', () => {
  expect(partitionsText([7, 2, 0, 1, 7, 9, 10])).toBe('partitions 0-2, 7, 9-10');
  expect(partitionsText([3])).toBe('partition 3');
});

describe('the line on a terminal', () => {
  function shownBy(isTTY: boolean, runsMs: number, progress: object = {}): string[] {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const written: string[] = [];
    const terminal = { isTTY, columns: 31, write: (text: unknown) => written.push(String(text)) > 0 };
    const input = { kind: 'file', name: 'a.log', path: 'a.log', store: 'files', bytes: 100 } as const;
    const status = new GrepStatus(terminal, true, [input], { nowMs: () => Date.now() });
    status.begin(input);
    Object.assign(status, { examined: 5000, selected: 1, reached: { timeUs: 1e6, share: 0.5 } }, progress);
    vi.advanceTimersByTime(runsMs);
    status.end('done', false);
    return written;
  }

  it('says how many records were not validated', () => {
    expect(shownBy(true, 2000, { unvalidated: 4000 }).at(-1)).toContain('(50%), 4,000 not validated, reached');
    expect(shownBy(true, 2000, { unvalidated: 4000, showsUnvalidated: false }).at(-1)).not.toContain('validated');
  });

  it('fits the width, is only written if it changes, and gives way to a last line', () => {
    expect(shownBy(true, 2000)).toEqual([
      '\r\u001b[K1 match in 5,000 records (50%)',
      '\r\u001b[K',
      '1 match in 5,000 records (50%), reached 1970-01-01T00:00:01Z; done\n',
    ]);
  });

  it("leaves the line to a pipe's writer until a record comes", () => {
    expect(shownBy(true, 2000, { examined: 0, selected: 0, reached: undefined })).toEqual([
      '0 matches in 0 records; done\n',
    ]);
  });

  it('is not shown for a short search, or in a pipe', () => {
    expect([...shownBy(true, 400), ...shownBy(false, 600)]).toEqual([]);
  });
});

it("reads a time with a decimal comma, as in Python's logs", () => {
  expect(microsOf('2027-01-01 05:00:00,123', '--since')).toBe(BigInt(Date.UTC(2027, 0, 1, 5, 0, 0, 123)) * 1000n);
});
