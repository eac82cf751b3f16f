/** Checks the form of the changelog, which docs/internals/release.md describes, and the upgrade page. */
import { describe, expect, it } from 'vitest';
import { read, sectionOf } from './pages.js';

const HEADINGS = ['Security', 'Changed', 'Added', 'Fixed'];
const AREAS = [
  'Access',
  'Catalog',
  'Clients',
  'Code',
  'Commands',
  'Console',
  'Deployment',
  'Docs',
  'Filters',
  'Monitoring',
  'Proxy',
  'Scans',
  'Searches',
  'Settings',
  'Sources',
  'TLS',
  'Views',
];
const TITLE = /^(\d+\.\d+\.\d+) \((\d{4}-\d\d-\d\d)\)$/;

interface Section {
  readonly title: string;
  readonly body: string;
}

/** Splits a text at the headings that begin with `marks`, and drops what precedes the first of them. */
function sectionsIn(text: string, marks: string): Section[] {
  return text
    .split(`\n${marks} `)
    .slice(1)
    .map((section) => {
      const [title, ...lines] = section.split('\n');
      return { title: title!, body: lines.join('\n') };
    });
}

const sections = sectionsIn(read('CHANGELOG.md'), '##');
const releases = sections[0]!.title === 'Unreleased' ? sections.slice(1) : sections;
const versions = releases.map(({ title }) => title.split(' ')[0]!);

it('the changelog gives each release a version and a date, newest first', () => {
  const titles = releases.map(({ title }) => title);
  expect(titles.filter((title) => !TITLE.test(title))).toEqual([]);
  const dates = titles.map((title) => TITLE.exec(title)![2]!);
  expect(dates).toEqual(dates.toSorted().toReversed());
  expect(versions).toEqual([...new Set(versions)].toSorted((a, b) => b.localeCompare(a, 'en', { numeric: true })));
});

it("the changelog has a section for the package's version", () => {
  const { version } = JSON.parse(read('package.json')) as { version: string };
  expect(versions).toContain(version);
});

it('the upgrade page leads from the last release, and has rows for each older upgrade', () => {
  const page = 'docs/operating/upgrade.md';
  const [last, ...older] = sections.slice(1).map(({ title }) => title.split(' ')[0]!);
  expect(read(page)).toContain(`leads from ${last} to`);
  const rows = sectionOf(page, 'Older releases');
  expect([last, ...older].slice(0, -1).filter((version) => !rows.includes(`\n| ${version} |`))).toEqual([]);
});

describe.each(sections)('the section $title of the changelog', ({ body }) => {
  const parts = sectionsIn(body, '###').map((part) => ({
    heading: part.title,
    lines: part.body.split('\n').filter((line) => line !== ''),
  }));

  it('has the usual headings in the usual order, and no empty one', () => {
    const headings = parts.map(({ heading }) => heading);
    expect(headings).not.toEqual([]);
    expect(headings).toEqual(HEADINGS.filter((heading) => headings.includes(heading)));
    expect(parts.filter(({ lines }) => lines.length === 0)).toEqual([]);
  });

  it('has one line for each change, which begins with its area', () => {
    const lines = parts.flatMap((part) => part.lines);
    expect(lines.filter((line) => !AREAS.some((area) => line.startsWith(`- ${area}: `)))).toEqual([]);
  });

  it('links each leak, and each warning in bold, to its steps for checking', () => {
    const warnings = parts.flatMap(({ heading, lines }) =>
      lines.filter((line) => heading === 'Security' || /^- \w+: \*\*/.test(line)),
    );
    const link = /\[What to check\]\(docs\/operating\/upgrade\.md#[\w-]+\)$/;
    expect(warnings.filter((line) => !link.test(line))).toEqual([]);
  });
});
