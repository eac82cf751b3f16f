/** Compares the tables in the documentation with the code: limits, codes, metrics, defaults and example filters. */
import { describe, expect, it } from 'vitest';
import { COST_FILTERS } from '../support/datasets/cost-filters.js';
import { Commit } from '../../src/client/client.js';
import { STOP_NAMES } from '../../src/core/stop-names.js';
import { METRICS } from '../../src/server/metrics/table.js';
import { ERROR_CATALOGUE } from '../../src/core/error-codes.js';
import * as limits from '../../src/core/limits/limits.js';
import * as serviceLimits from '../../src/core/limits/service-limits.js';
import { compileLaser } from '../../src/engine/filter/dialect/laser/compile.js';
import { compileFilter, DIALECTS } from '../../src/engine/filter/dialect/dialects.js';
import { WARNING_REASONS } from '../../src/engine/filter/advice/warning-reasons.js';
import { testFilter } from '../../src/engine/scan/compile/filter-tasks.js';
import { planTest } from '../../src/engine/scan/plan/plan-filter.js';
import { cachedRegexEngine } from '../support/filter/regex-engine.js';
import { newRunner } from '../support/scan/scan-harness.js';
import { read, sectionOf } from './pages.js';

const FILTERS = 'docs/reference/filters.md';
const LASER = 'docs/contract/laser-filter.md';
const HTTP = 'docs/reference/http.md';
const LIMITS = sectionOf(HTTP, 'Budgets') + sectionOf(LASER, 'Limits');

/** Returns the code spans in the first column of a section's table, without its header. */
function namesIn(page: string, heading: string): string[] {
  const body = sectionOf(page, heading).split(/--- ?\|\n/)[1]!;
  const cells = body.match(/^\|.*?\|/gm)!.join('');
  return [...cells.matchAll(/`(.*?)`/g)].map(([, name]) => name!);
}

/** Returns the numbers in the table row that starts with `first`. */
function figures(first: string): number[] {
  const row = LIMITS.split('\n').find((line) => line.startsWith(`| ${first}`));
  if (row === undefined) throw new Error(`No table of limits has the row ${first}`);
  return [...row.matchAll(/(\d[\d,]*)( MiB| TiB)?/g)].map(([, number, unit]) => {
    const factor = unit === ' MiB' ? 1024 ** 2 : unit === ' TiB' ? 1024 ** 4 : 1;
    return Number(number!.replaceAll(',', '')) * factor;
  });
}

describe('the documentation', () => {
  it('gives the budgets their defaults', () => {
    expect(figures('`count`')).toEqual([limits.COUNT_DEFAULT]);
    expect(figures('`max_reply_bytes`')).toEqual([limits.MAX_REPLY_BYTES_DEFAULT]);
    expect(figures('`max_examined`')).toEqual([limits.MAX_EXAMINED_DEFAULT]);
    expect(figures('`max_examined_bytes`')).toEqual([limits.MAX_EXAMINED_BYTES_DEFAULT]);
    expect(figures('`deadline_ms`')).toEqual([limits.DEADLINE_MS_DEFAULT]);
    expect(figures('`pages`')).toEqual([limits.PAGES_DEFAULT]);
    expect(figures('`progress_ms`')).toEqual([limits.PROGRESS_MS_DEFAULT]);
  });

  it('gives scans of many filters their limits', () => {
    const section = sectionOf(HTTP, 'Many filters in one scan');
    expect(section).toContain(`up to ${limits.FILTERS_PER_SCAN_MAX.toLocaleString('en')} filters`);
    expect(section).toContain(`${limits.FILTER_TEXTS_BYTES_MAX / 1024 ** 2} MiB of filter text`);
  });

  it('gives previews their limits', () => {
    const line = read('docs/reference/command-line.md')
      .split('\n')
      .find((text) => text.startsWith('A preview examines at most'))!;
    expect([...line.matchAll(/\d[\d,]*/g)].map(([number]) => Number(number.replaceAll(',', '')))).toEqual([
      serviceLimits.PREVIEW_EXAMINED_MAX,
      serviceLimits.PREVIEW_EXAMINED_DEFAULT,
      serviceLimits.PREVIEW_RECORDS_MAX,
      serviceLimits.PREVIEW_RECORDS_DEFAULT,
      serviceLimits.PREVIEW_TEXT_BYTES,
    ]);
  });

  it('gives filters their limits', () => {
    expect(figures('canonical text')).toEqual([limits.FILTER_CANONICAL_BYTES_MAX]);
    expect(figures('nodes')).toEqual([limits.FILTER_NODES_MAX]);
    expect(figures('nesting')).toEqual([limits.FILTER_DEPTH_MAX]);
    expect(figures('path')).toEqual([limits.PATH_SEGMENTS_MAX, limits.PATH_BYTES_MAX]);
    expect(figures('header key')).toEqual([limits.FILTER_HEADER_KEY_BYTES_MAX]);
    expect(figures('`in` items')).toEqual([limits.IN_ITEMS_MAX]);
    expect(figures('text literal')).toEqual([limits.PATTERN_BYTES_MAX]);
    expect(figures('compiled patterns')).toEqual([limits.COMPILED_PATTERNS_MAX]);
    expect(figures('text under a `regex`')).toEqual([limits.REGEX_WORK_MAX, limits.REGEX_SUBJECT_BYTES_FLOOR]);
    expect(figures('payload of a record')).toEqual([limits.PAYLOAD_BYTES_MAX, limits.DEPTH_MAX]);
  });

  it('gives every code its status', () => {
    const rows = sectionOf(HTTP, 'Errors')
      .split('\n')
      .filter((line) => /^\| `[a-z_]+`.* \| \d{3} \|/.test(line));
    expect(rows).toHaveLength(11);
    for (const row of rows) {
      const [codes, status] = row.split('|').slice(1, 3) as [string, string];
      for (const [, code] of codes.matchAll(/`([a-z_]+)`/g)) {
        expect({ code, status: ERROR_CATALOGUE[code as keyof typeof ERROR_CATALOGUE]?.status }).toEqual({
          code,
          status: Number(status),
        });
      }
    }
  });

  it('names only metrics that exist', () => {
    const names = namesIn('docs/operating/monitoring.md', 'What to alert on');
    expect(names.length).toBeGreaterThan(5);
    expect(names.filter((name) => !(name in METRICS))).toEqual([]);
  });

  it('shows a filter of each cost class with its score', () => {
    const section = sectionOf(FILTERS, 'What a filter costs');
    const rows = [...section.matchAll(/^\| `([a-z]+)` \| .* \| `(.*)` \| (\d+) \|$/gm)];
    expect(rows.map(([, costClass]) => costClass)).toEqual(['headers', 'indexed', 'decode', 'heavy']);
    for (const [, costClass, text, score] of rows) {
      const { cost } = compileFilter('cel', text!, { strict: true, regex: cachedRegexEngine }).summary;
      expect(cost).toMatchObject({ class: costClass, score: Number(score) });
    }
  });

  it('says how many filters the benchmark of cost scores ranks', () => {
    expect(sectionOf('bench/README.md', 'Select cases')).toContain(`of ${COST_FILTERS.length} filters`);
  });

  it('lists every reason for a warning, and no other', () => {
    const reasons = namesIn('docs/reference/warnings.md', 'Warnings about a filter');
    expect(reasons.sort()).toEqual(Object.keys(WARNING_REASONS).sort());
  });

  describe('on the filter languages', () => {
    const { compiler } = newRunner();
    const languages = read(FILTERS);
    const section = sectionOf(FILTERS, 'The languages `net` and `iii`');

    /** The filters in a cell of a table. */
    const filtersIn = (cell: string): string[] => [...cell.matchAll(/`(\{.*?\})`/g)].map(([, text]) => text!);
    const rowsOf = (text: string): string[][] =>
      [...text.matchAll(/^\|(.*)\|$/gm)].map(([, row]) => row!.split('|').map((cell) => cell.trim()));
    const selects = (dialect: string, text: string, payload: string): boolean => {
      const document = dialect === 'iii' ? { document: 'input' as const } : {};
      const record = JSON.stringify({ payload_text: payload });
      const task = planTest({ dialect, filter_text: text, strict: true, record, ...document });
      return testFilter(compiler, task).explanation.verdict === 'selected';
    };

    it('shows one filter in each of them, which say the same', () => {
      const rows = rowsOf(languages).filter(([name]) => DIALECTS.has(name!.replaceAll('`', '')));
      expect(rows.map(([name]) => name!.replaceAll('`', ''))).toEqual([...DIALECTS.keys()]);
      for (const [name, , example] of rows) {
        const verdicts = ['safe', 'off'].map((mode) =>
          selects(name!.replaceAll('`', ''), example!.slice(1, -1), JSON.stringify({ mode })),
        );
        expect(verdicts, example).toEqual([true, false]);
      }
    });

    it('shows expressions that compile', () => {
      const table = languages.split('\n\n').find((part) => part.startsWith('| To test'))!;
      const texts = [...table.matchAll(/`(.*?)`/g)].map(([, text]) => text!);
      expect(texts.filter((text) => selects('cel', text, '{}'))).toEqual(['!has(headers.region)']);
    });

    it('shows net and iii filters that select the payload beside them', () => {
      const payload = /selects the payload `(.*?)`/.exec(section)![1]!;
      const rows = rowsOf(section.split('\n\n').find((part) => part.startsWith('| | `net`'))!).slice(2);
      expect(rows).toHaveLength(7);
      for (const [what, net, iii] of rows) {
        const shown = [
          ...filtersIn(net!).map((text) => ['net', text]),
          ...filtersIn(iii!).map((text) => ['iii', text]),
        ];
        expect(shown.length, what).toBeGreaterThan(0);
        for (const [dialect, text] of shown) expect(selects(dialect!, text!, payload), `${dialect} ${text}`).toBe(true);
      }
      expect([
        selects('net', '{"path":"n","value":1.0}', '{"n":1}'),
        selects('iii', '{"input.n":{"$eq":1.0}}', '{"n":1}'),
      ]).toEqual([false, true]);
    });

    it('gives the codecs, defaults and depths of net and iii', () => {
      const [codecs, faults] = ['`codec`', '`fault_policy`'].map((name) =>
        rowsOf(section).find(([first]) => first === name)!,
      );
      for (const [index, name] of ['net', 'iii'].entries()) {
        const { filterOptions } = DIALECTS.get(name)!;
        const named = [...codecs![index + 1]!.matchAll(/`([a-z]+)`/g)].map(([, codec]) => codec);
        expect(named).toEqual(filterOptions!.codecs);
        expect(faults![index + 1]).toBe(`\`${filterOptions!.faultPolicy}\` by default`);
      }
      const options = { strict: true, regex: cachedRegexEngine };
      const { depthMax } = compileFilter('net', '{"path":"a","value":1}', options).lowered;
      expect(languages).toContain(`nested over ${limits.DEPTH_MAX} (\`net\`: ${depthMax})`);
    });

    it('says truly which equalities are looked up', () => {
      const options = { strict: false, regex: cachedRegexEngine };
      const isIndexed = (dialect: string, text: string): boolean =>
        compileFilter(dialect, text, options).summary.cost.indexable;
      const laser = (...kinds: string[]): string => {
        const items = kinds.map((kind) => ({ kind, value: kind === 'string' ? 'a' : 1 }));
        const expr = { pred: { field: 'a', op: 'in', value: { kind: 'list', value: items } } };
        return JSON.stringify({ v: 1, evaluator_version: 1, codec: 'json', expr });
      };
      expect([isIndexed('laser', laser('double')), isIndexed('laser', laser('int', 'string'))]).toEqual([true, false]);
      expect(isIndexed('net', '{"$and":[{"path":"a","value":1},{"$not":{"path":"b","value":1}}]}')).toBe(true);
      expect(isIndexed('iii', '{"input.a":{"$in":[1,2]},"input.b":{"$ne":1}}')).toBe(true);
    });
  });

  it('explains every reason for a page to stop', () => {
    expect(namesIn(HTTP, 'Why a page stopped').sort()).toEqual(STOP_NAMES.toSorted());
  });

  it('shows every commit mode, with an argument if it takes one', () => {
    const shown = namesIn('docs/reference/client.md', 'Commit modes').map((option) => option.replace(/\d+/, ''));
    const modes = Object.entries(Commit).map(
      ([name, mode]) => `commit: Commit.${name}${typeof mode === 'function' ? '()' : ''}`,
    );
    expect(shown.sort()).toEqual(modes.sort());
  });

  it('shows laser nodes that compile', () => {
    const nodes = [...read(LASER).matchAll(/`(\{"(?:pred|pred_as|present|absent|header|text)": .*?\})`/g)].map(
      ([, node]) => node!,
    );
    expect(nodes.length).toBeGreaterThanOrEqual(6);
    for (const node of nodes) {
      const text = `{"v":1,"evaluator_version":1,"codec":"json","expr":${node}}`;
      const { digest, warnings } = compileLaser(text, { strict: true, regex: cachedRegexEngine, seeksMistakes: true });
      expect(digest).toMatch(/^[0-9a-f]{64}$/);
      // The codec of the lone nodes is the test's, and a glob that ignores case is shown on purpose.
      const reasons = warnings.map(({ reason }) => reason);
      expect(reasons.filter((reason) => reason !== 'headers_only_possible' && reason !== 'heavy')).toEqual([]);
    }
  });
});
