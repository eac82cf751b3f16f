/**
 * Prints what `winnow grep` found. A pipe or file gets JSON and text byte for byte, and other payloads as JSON. A
 * terminal gets control characters as escapes, in records and in file names.
 */
import { fstatSync } from 'node:fs';
import { masked } from '../../../core/safe-text.js';
import type { Readable } from '../../../engine/scan/describe/record-decoder.js';
import { csvLine, objectLine } from '../../../engine/scan/lines/row-line.js';
import type { LinePrint, RowSpec } from '../../../engine/scan/plan/spec.js';
import { COLOURED_CHARACTERS_MAX } from '../../input/limits.js';
import type { GrepArguments } from './arguments.js';
import type { Row } from './columns.js';
import { freeBytes, type PrintedLines } from './printed-lines.js';
import type { Payloads } from '../payloads.js';
import type { GrepMatch } from './search.js';
import type { GrepStatus } from './status.js';
import type { Tally } from './tally.js';
import { shown } from '../../terminal-text.js';

/** The colours of grep. */
const NAME = '35';
const NUMBER = '32';
const FIELD = '1;31';

const TEXT = String.raw`"(?:[^"\\]|\\.)*"?`;
/** A string and, if it is a key, the scalar after it. */
const MEMBER = new RegExp(String.raw`(${TEXT})( *: *(?:${TEXT}|[\w.+-]*))?`, 'g');
const NEWLINE = Buffer.from('\n');
const COLON = Buffer.from(':');
const NO_BYTES = Buffer.alloc(0);

/** Copying this many bytes costs more than a system call. */
const OWN_WRITE_BYTES_MIN = 64 * 1024;

/** Flush once this much decoded output is buffered. It is several ordinary pages, so each is still one write. */
const PENDING_LENGTH_MAX = 16 * 1024 * 1024;

/** With these values of `--codec`, scripts rely on getting the stored bytes. */
const PIPED_AS_STORED: readonly unknown[] = ['cbor', 'avro', 'protobuf'];

/** Where records are from: an input, or one of the topics of an address. */
export interface Origin {
  /** The label that is printed before its records, counts and messages. */
  readonly name: string;
  /** Its path or address. */
  readonly file: string;
  /** Set only for one of several topics. */
  readonly topic?: string;
  /** True if an offset needs its partition to name a record. */
  readonly hasPartitions: boolean;
}

export class GrepPrinter {
  private readonly options: GrepArguments;
  private readonly payloads: Payloads;
  private readonly status: GrepStatus;
  private readonly namesInputs: boolean;
  private readonly isTerminal = process.stdout.isTTY === true;
  private readonly isToFile = fstatSync(1).isFile();
  private readonly isColoured: boolean;
  /** The keys that the expression reads, in quotes. */
  private readonly keys = new Set<string>();
  /** The paths of `--select` or `--count-by`, in quotes. */
  private readonly columnNames: readonly string[];
  private readonly pending: Buffer[] = [];
  /** About how many bytes of `pending` were newly allocated. A record that is printed as stored needs none. */
  private decodedLength = 0;
  private written = Promise.resolve();

  constructor(
    options: GrepArguments,
    payloads: Payloads,
    status: GrepStatus,
    namesInputs: boolean,
    paths: readonly string[],
  ) {
    const { NO_COLOR, TERM } = process.env;
    this.options = options;
    this.payloads = payloads;
    this.status = status;
    this.columnNames = paths.map((path) => JSON.stringify(path));
    this.namesInputs = namesInputs || options.withFilename === true;
    this.isColoured =
      options.color === 'auto' ? this.isTerminal && !NO_COLOR && TERM !== 'dumb' : options.color === 'always';
    for (const source of payloads.sources)
      if ('path' in source)
        this.keys.add(JSON.stringify(source.path.findLast((step) => typeof step === 'string') ?? ''));
    if (options.csv === true && paths.length > 0)
      this.csv(options.select !== undefined ? this.columnNames : ['"count"', ...this.columnNames]);
  }

  /** Returns how workers print matches, or undefined if this thread does. `rows` are the fields of `--select`. */
  linePrint(rows: RowSpec | undefined, hasTimes: boolean): LinePrint | undefined {
    const { json, raw, csv, codec, count, countBy, every, filesWithMatches, quiet, verbatim = false } = this.options;
    const common = { names: this.columnNames, isVerbatim: verbatim };
    if ((countBy ?? every) !== undefined) return undefined;
    if (count || filesWithMatches || quiet) return hasTimes ? { form: 'nothing', ...common } : undefined;
    if (this.isTerminal || this.isColoured || raw === true) return undefined;
    if (rows !== undefined) return { form: csv === true ? 'csv' : 'object', rows, ...common };
    if (json === true) return { form: 'json', ...common };
    return PIPED_AS_STORED.includes(codec) ? undefined : { form: 'payload', ...common };
  }

  /** Prints what workers have made as `linePrint` said. */
  lines({ file, name }: Origin, lines: PrintedLines): Promise<void> | void {
    const { json, withFilename, lineNumber } = this.options;
    const before = json ? shown(`{"file":${JSON.stringify(file)},"line":`) : withFilename ? `${name}:` : '';
    const after = json ? NO_BYTES : lineNumber ? COLON : undefined;
    const hasPrefix = before !== '' || after !== undefined;
    const bytes = hasPrefix ? lines.withPrefix(Buffer.from(before), after) : lines.bytes;
    // PERF: a large block is written by itself, because joining it with other output would copy it.
    const isLarge = bytes.length >= OWN_WRITE_BYTES_MIN;
    if (isLarge) void this.flush();
    this.pending.push(bytes);
    this.decodedLength += bytes.length;
    if (isLarge && hasPrefix) return this.flush().then(() => freeBytes(bytes));
    if (isLarge || this.isFull) return this.flush();
  }

  /** Prints the record or, with `--select`, its `row`. PERF: it returns a promise only if it has to wait. */
  record(origin: Origin, found: GrepMatch, row: Row | undefined): Promise<void> | void {
    const { options, payloads } = this;
    if (options.json === true) return this.object(origin, found);
    if (options.csv === true) return this.csv(row!);
    if (row !== undefined) return this.payload(origin, found, objectLine(this.columnNames, row));
    if (payloads.isPlain(found) || (!this.isTerminal && PIPED_AS_STORED.includes(options.codec)))
      return this.payload(origin, found, undefined);
    const print = ({ json, isPlain }: Readable): void => this.payload(origin, found, isPlain ? undefined : json);
    const readable = payloads.readableNow(found);
    return readable === undefined ? payloads.readable(found).then(print) : print(readable);
  }

  /** True if it is time to `flush`. A page of small records can decode to gigabytes. */
  get isFull(): boolean {
    return this.decodedLength >= PENDING_LENGTH_MAX;
  }

  count(origin: Origin, count: number): void {
    this.line(this.isNamed(origin) ? `${this.nameText(origin.name)}:${count}` : String(count));
  }

  async tally(tally: Tally): Promise<void> {
    for (const { count, row, label } of tally.rows()) {
      if (this.options.csv === true) this.csv([String(count), ...row]);
      else this.line(`${count}\t${label}`);
      if (this.isFull) await this.flush();
    }
  }

  name(name: string): void {
    this.line(this.nameText(name));
  }

  /** Writes to standard error, after the records so far. */
  async message(text: string): Promise<void> {
    await this.flush();
    this.status.clearForOutput();
    await new Promise((resolve) => process.stderr.write(`winnow grep: ${shown(masked(text))}\n`, resolve));
  }

  /** Resolves when the reader has taken all output, so a slow reader slows the search. */
  flush(): Promise<void> {
    if (this.pending.length === 0) return this.written;
    // Clear the status line even for a pipe, which may end on the same terminal, as with `| jq`.
    if (!this.isToFile) this.status.clearForOutput();
    this.decodedLength = 0;
    const bytes = this.pending.length === 1 ? this.pending.pop()! : Buffer.concat(this.pending.splice(0));
    this.written = new Promise((resolve) => process.stdout.write(bytes, () => resolve()));
    if (this.isTerminal && process.stdout.writableLength === 0) this.status.resume();
    return this.written;
  }

  private async object(origin: Origin, found: GrepMatch): Promise<void> {
    const first = { file: origin.file, topic: origin.topic, partition: partitionOf(origin, found) };
    this.line(this.styled(shown(await this.payloads.objectText(found, first, this.options.raw))));
  }

  /** Without a `decoded` text, the payload is printed as it is stored. */
  private payload(origin: Origin, found: GrepMatch, decoded: string | undefined): void {
    const { withFilename, lineNumber } = this.options;
    // Names would break `| jq`, so a pipe gets them only on request.
    if (withFilename === true || (this.isNamed(origin) && this.isTerminal))
      this.pending.push(Buffer.from(`${this.nameText(origin.name)}:`));
    if (lineNumber === true) {
      const partition = partitionOf(origin, found);
      const place = 'line' in found ? found.line : found.record.offset;
      this.pending.push(
        Buffer.from(`${this.coloured(NUMBER, `${partition === undefined ? '' : `${partition}:`}${place}`)}:`),
      );
    }
    const payload = decoded === undefined ? (found.payload ?? Buffer.from('null')) : Buffer.from(decoded);
    if (this.isTerminal || this.isColoured) this.line(this.styled(payload.toString().replace(/\r$/, '')));
    else this.pending.push(payload, NEWLINE);
    this.decodedLength += decoded?.length ?? 0;
  }

  private isNamed({ topic }: Origin): boolean {
    return this.namesInputs || topic !== undefined;
  }

  private line(text: string): void {
    this.pending.push(Buffer.from(text), NEWLINE);
    this.decodedLength += text.length;
  }

  private nameText(name: string): string {
    return this.coloured(NAME, this.isTerminal || this.isColoured ? shown(name) : name);
  }

  private coloured(colour: string, text: string): string {
    return this.isColoured ? `\u001b[${colour}m${text}\u001b[m` : text;
  }

  private styled(text: string): string {
    if (!this.isTerminal && !this.isColoured) return text;
    if (text.length > COLOURED_CHARACTERS_MAX) return shown(text);
    return shown(text).replaceAll(MEMBER, (member, key: string, value?: string) =>
      value !== undefined && this.keys.has(key) ? this.coloured(FIELD, member) : member,
    );
  }

  private csv(row: Row): void {
    const line = csvLine(row, this.options.verbatim);
    // RFC 4180 ends a line with CR LF.
    this.line(this.isTerminal ? shown(line) : `${line}\r`);
  }
}

function partitionOf({ hasPartitions }: Origin, found: GrepMatch): number | undefined {
  return hasPartitions && 'record' in found ? found.partition : undefined;
}
