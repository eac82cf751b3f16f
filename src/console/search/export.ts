/**
 * Writes all matches of a search as JSON lines or CSV. It needs no DOM.
 *
 * Invariants: no value is cut, no number is parsed, and a file that was cut short or lacks values says so in its name.
 */
import type { SearchRecord, Winnow } from '../../client/client.js';
import { csvCell } from '../../core/safe-text.js';
import { sumOf } from '../parts/format.js';
import { typeOf } from '../../core/json/json-levels.js';
import { pathOf, plainText, type ShownValue, valueAt } from '../records/values.js';
import type { SearchQuery } from './question.js';
import { SearchReader } from './reading.js';
import { statusOfReading } from './status.js';

export type Format = 'jsonl' | 'csv';

/** A browser keeps a file in memory until it is saved, and some refuse one of a gigabyte. */
export const EXPORT_BYTES_MAX = 500_000_000;

/** Text moves into a blob in parts of this length, so that the page's own memory stays small. */
const PART_LENGTH = 1_000_000;

/** Without it, Excel doesn't read a CSV file as UTF-8. */
const BYTE_ORDER_MARK = '\uFEFF';

/** The folders and the extension in the name of a topic that is a file, such as `logs/orders.jsonl.gz`. */
const FOLDERS_AND_EXTENSION = /^.*\/(?=.)|(?<=.)\.(?:jsonl|ndjson|json|csv)(?:\.gz|\.zst)?$/gi;

const FIRST_COLUMNS = ['record.time', 'record.partition', 'record.offset'];

export class Export {
  readonly reading: SearchReader;
  /** The matches that have an empty cell in CSV because a value couldn't be read. */
  unreadable = 0;
  readonly #format: Format;
  readonly #bytesMax: number;
  readonly #parts: Blob[] = [];
  #text = '';
  #bytes = 0;

  constructor(
    winnow: Pick<Winnow, 'search'>,
    question: SearchQuery,
    format: Format,
    columns: readonly string[],
    onChange: () => void,
    bytesMax = EXPORT_BYTES_MAX,
  ) {
    const names = [
      ...new Set([
        ...(question.topics ? ['record.topic'] : []),
        ...FIRST_COLUMNS,
        ...(columns.length > 0 ? columns : ['record.key', 'payload']),
      ]),
    ];
    const paths = names.map(pathOf);
    const csvLine = (record: SearchRecord): string => {
      const values = paths.map((path) => valueAt(record, path));
      if (values.some(({ kind }) => kind === 'not decoded' || kind === 'not a path')) this.unreadable += 1;
      return `${values.map(cellOf).join(',')}\r\n`;
    };
    const onRecord = (record: SearchRecord): void => this.#write(format === 'csv' ? csvLine(record) : jsonLine(record));
    this.#format = format;
    this.#bytesMax = bytesMax;
    this.reading = new SearchReader(winnow, question, { onChange, onRecord });
    if (format === 'csv') this.#write(`${BYTE_ORDER_MARK}${names.map((name) => csvCell(name)).join(',')}\r\n`);
  }

  get bytes(): number {
    return this.#bytes + this.#text.length;
  }

  get isFull(): boolean {
    return this.bytes >= this.#bytesMax;
  }

  get isWhole(): boolean {
    const { isComplete, troubles } = this.reading;
    // With a wrong codec the file would be empty, and pass for "no match".
    return isComplete && troubles.size + this.unreadable === 0 && statusOfReading(this.reading).nothing !== 'unjudged';
  }

  /** How many records were read, but aren't in the file because the filter couldn't evaluate them. */
  get unjudged(): number {
    return this.reading.broken + sumOf(Object.values(this.reading.leftOut));
  }

  file(): File {
    const stem = this.reading.options.source.topic?.replaceAll(FOLDERS_AND_EXTENSION, '') ?? 'topics';
    const name = `${this.isWhole ? '' : 'INCOMPLETE-'}${stem}.${this.#format}`;
    return new File([...this.#parts, this.#text], name, {
      type: this.#format === 'csv' ? 'text/csv' : 'application/x-ndjson',
    });
  }

  #write(line: string): void {
    this.#text += line;
    if (this.#text.length >= PART_LENGTH) {
      this.#parts.push(new Blob([this.#text]));
      this.#bytes += this.#parts.at(-1)!.size;
      this.#text = '';
    }
    if (this.isFull) this.reading.stop();
  }
}

/** Has the same fields as `winnow grep --json`. The service's JSON has no line breaks, so it is inserted as is. */
function jsonLine(record: SearchRecord): string {
  const { key_json, payload_json, ...members } = record;
  const head = JSON.stringify({ ...members, frame: undefined, payload_bytes: undefined }).slice(0, -1);
  const member = (name: string, json: string | undefined): string => (json === undefined ? '' : `,"${name}":${json}`);
  return `${head}${member('key_value', key_json)}${member('payload', payload_json)}}\n`;
}

/** Null and missing values are empty, as in `winnow grep --csv`. */
function cellOf(value: ShownValue): string {
  if (value.kind === 'json' && value.text === 'null') return '';
  return csvCell(plainText(value) ?? '', value.kind === 'json' && typeOf(value) === 'number');
}
