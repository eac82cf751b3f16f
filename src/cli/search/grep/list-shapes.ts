/**
 * Warns if the file of `grep -f`, exported from some tool, has more than ids: a header, padding, quotes or columns.
 *
 * Only the list is looked at, so the warnings also hold for `-v` and `--follow`. They never change what is searched for.
 */
import { cut, figure, shown } from '../../terminal-text.js';

export interface ListLine {
  /** From 1, and counting blank lines, as an editor does. */
  readonly number: number;
  readonly text: string;
}

interface Shape {
  /** Returns the lines that have this problem, or none if they are probably intended. */
  readonly find: (lines: readonly ListLine[]) => readonly ListLine[];
  readonly fault: string;
  readonly cure: string;
}

/** The most unusual lines to report: a header, a footer and two empty-cell marks. More are probably real values. */
const STRAY_LINES_MAX = 4;
/** The most characters to quote from a line: enough for a UUID and the start of the next column. */
const SHOWN_CHARACTERS_MAX = 50;

/** Most ids have a digit or an @, and most column headers don't. */
const ID_MARK = /[\d@]/;
const HEADER = /^(.*[_ ])?(id|uuid|key|name|e-?mail)$/i;
/** A separator line such as `----+---`, a dash for an empty cell, or the footer of psql. */
const FILLER = /^[-+=?.\s]+$|^\(\d+ rows?\)$/;
/** A comma with a space after it is prose, as in `Smith, Ann`, unless an id comes before it. */
const SEPARATOR = /\t|[,;](?! )|^[^\s\d]*\d[^\s,;]*[,;] /;
/** Matches JSON fragments and names such as `cn=a,dc=b`, whose commas aren't column separators. */
const PAIR = /":|\w=\w/;

const having = (lines: readonly ListLine[], pattern: RegExp): ListLine[] =>
  lines.filter(({ text }) => pattern.test(text));
const ifMost = (some: ListLine[], all: readonly ListLine[]): ListLine[] => (2 * some.length >= all.length ? some : []);

const ARRAY: Shape = {
  find: (lines) =>
    /^\s*\[\s*(["'{]|[\d.]+\s*,|$)/.test(lines[0]!.text) && /\]\s*$/.test(lines.at(-1)!.text) ? lines : [],
  fault: 'is a JSON array, but each line is searched for as it is',
  cure: 'Put each id on a line of its own, without brackets, quotes, commas and spaces',
};

const STRAYS: Shape = {
  find: straysOf,
  fault: 'may have a header or filler, which is searched for too',
  cure: 'Remove each such line that is no id',
};

/** Only the first problem that applies is reported. */
const SHAPES: readonly Shape[] = [
  {
    find: (lines) => having(lines, /^\d([.,]\d+)?E\+\d+$/),
    fault: 'has numbers that a spreadsheet has rounded',
    cure: 'Export the ids again, with their column formatted as text',
  },
  {
    find: (lines) => (having(lines, /^("[^"]*"|'[^']*'),?\s*$/).length === lines.length ? lines : []),
    fault: 'is in quotes, which are searched for too',
    cure: 'Remove them and any commas after them, unless the values have them',
  },
  {
    find: (lines) => ifMost(withCells(lines), lines),
    fault: 'has columns or several ids on a line, but a line is searched for as a whole',
    cure: 'Keep only the ids, each on a line of its own and without separators or padding, unless the values have them',
  },
  {
    find: (lines) => lines.filter(({ text }) => text !== text.trim()),
    fault: 'has lines that begin or end in spaces, which are searched for too',
    cure: 'Remove the spaces, unless the values have them. With psql, give -At',
  },
  {
    find: (lines) => ifMost(having(lines, /^\d{3,}\.0+$/), lines),
    fault: 'has whole numbers with a fraction, which is searched for too',
    cure: 'Remove the point and the zeros after it, unless the values have them',
  },
];

/** `lines` are those of one file that aren't blank. */
export function listWarnings(path: string, lines: readonly ListLine[]): string[] {
  if (lines.length === 0) return [];
  const list = `the list of -f ${shown(path)}`;
  const formatWarning = ({ find, fault, cure }: Shape, namedMax: number): string => {
    const found = find(lines);
    const more = found.length > namedMax ? `, and ${figure(found.length - namedMax)} more` : '';
    return `${list} ${fault}: ${found.slice(0, namedMax).map(named).join('; ')}${more}. ${cure}`;
  };
  const fits = ({ find }: Shape): boolean => find(lines).length > 0;
  if (fits(ARRAY)) return [formatWarning(ARRAY, 1)];
  const shape = SHAPES.find(fits);
  return [
    ...(shape ? [formatWarning(shape, 1)] : []),
    ...(fits(STRAYS) ? [formatWarning(STRAYS, STRAY_LINES_MAX)] : []),
  ];
}

function named({ number, text }: ListLine): string {
  return `line ${number}, ${shown(JSON.stringify(cut(text, SHOWN_CHARACTERS_MAX)))}`;
}

function withCells(lines: readonly ListLine[]): ListLine[] {
  // `|` may also be part of an id, as in `auth0|42`. It counts as a separator only if the text before it mostly varies.
  const hasBarColumns = new Set(lines.map(({ text }) => text.split('|')[0])).size > Math.max(1, lines.length / 2);
  return lines.filter(
    ({ text }) => (SEPARATOR.test(text) || (hasBarColumns && text.includes('|'))) && !PAIR.test(text),
  );
}

/** Returns the few lines that are unlike the rest. A short one, such as `id`, would match many unrelated records. */
function straysOf(lines: readonly ListLine[]): ListLine[] {
  if (lines.length === 1) return [];
  const texts = lines.map(({ text }) => text.trim());
  const lengths = texts.filter((text) => ID_MARK.test(text)).map(({ length }) => length);
  const median = texts.map(({ length }) => length).sort((a, b) => a - b)[texts.length >> 1]!;
  const areIds = 2 * lengths.length > texts.length;
  const idLengths = new Set(lengths);
  // A random id may lack digits by chance, so accept a line as long as the other ids, unless it is the first line.
  const isUnlike = (text: string, at: number): boolean =>
    areIds && (3 * text.length < median || (!ID_MARK.test(text) && (at === 0 || !idLengths.has(text.length))));
  const areFew = texts.filter(isUnlike).length <= STRAY_LINES_MAX;
  // A first line with a space, such as `Duplicate key`, is a header only above ids. Otherwise it is a search phrase.
  const isHeader = HEADER.test(texts[0]!) && (areIds || !texts[0]!.includes(' '));
  const isStray = (text: string, at: number): boolean =>
    FILLER.test(text) || (at === 0 && isHeader) || (areFew && isUnlike(text, at));
  return lines.filter((_, at) => isStray(texts[at]!, at));
}
