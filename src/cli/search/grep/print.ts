/**
 * Writes the output of `winnow grep`. The engine formats each match (`scan/lines/`), and this puts its place in front.
 * A terminal gets colours, and control characters as escapes, in records and in file names.
 */
import { fstatSync } from 'node:fs';
import { freeBytes, prepareToFreeBytes } from '../../../core/free-bytes.js';
import { bufferOf } from '../../../core/record/buffer-of.js';
import { masked } from '../../../core/safe-text.js';
import { csvLine } from '../../../engine/scan/lines/format-line.js';
import type { LinePrint } from '../../../engine/scan/plan/spec.js';
import { COLOURED_CHARACTERS_MAX } from '../../input/limits.js';
import type { GrepArguments } from './arguments.js';
import type { Row } from './columns.js';
import type { PrintedLines } from './printed-lines.js';
import type { Payloads } from '../payloads.js';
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

/** Copying this many bytes costs more than a system call. */
const OWN_WRITE_BYTES_MIN = 64 * 1024;

/** Flush once this much output is buffered. It is several ordinary pages, so each is still one write. */
const PENDING_BYTES_MAX = 16 * 1024 * 1024;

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
  /** How matches are formatted. */
  readonly print: LinePrint;
  private readonly options: GrepArguments;
  private readonly status: GrepStatus;
  private readonly namesInputs: boolean;
  private readonly isTerminal = process.stdout.isTTY === true;
  private readonly isToFile = fstatSync(1).isFile();
  private readonly isColoured: boolean;
  /** The keys that the expression reads, in quotes. */
  private readonly keys = new Set<string>();
  private readonly pending: Uint8Array[] = [];
  private pendingBytes = 0;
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
    this.status = status;
    const names = paths.map((path) => JSON.stringify(path));
    this.print = { form: this.chooseForm(), names, isVerbatim: options.verbatim === true, hasRaw: options.raw };
    if (this.print.form !== 'nothing' && (options.countBy ?? options.every) === undefined) prepareToFreeBytes();
    this.namesInputs = namesInputs || options.withFilename === true;
    this.isColoured =
      options.color === 'auto' ? this.isTerminal && !NO_COLOR && TERM !== 'dumb' : options.color === 'always';
    for (const source of payloads.sources)
      if ('path' in source)
        this.keys.add(JSON.stringify(source.path.findLast((step) => typeof step === 'string') ?? ''));
    if (options.csv === true && paths.length > 0)
      this.csv(options.select !== undefined ? names : ['"count"', ...names]);
  }

  /** Prints what workers have made of consecutive lines. */
  lines(origin: Origin, lines: PrintedLines): Promise<void> | void {
    if (this.isTerminal || this.isColoured) {
      lines.forEach((line, text) => this.match(origin, undefined, line, text));
      return this.isFull ? this.flush() : undefined;
    }
    const { before, after } = this.prefixOf(origin, undefined);
    const hasPrefix = before !== '' || after !== undefined;
    const bytes = hasPrefix ? lines.withPrefix(before, after) : lines.bytes;
    // PERF: a large block is written by itself, because joining it with other output would copy it.
    const isLarge = bytes.length >= OWN_WRITE_BYTES_MIN;
    if (isLarge) void this.flush();
    this.add(bytes);
    if (isLarge && hasPrefix) return this.flush().then(() => freeBytes(new Uint8Array(bytes.buffer)));
    if (isLarge || this.isFull) return this.flush();
  }

  /** Prints one formatted match. `place` is its line number or, if it has a `partition`, its offset. */
  match(origin: Origin, partition: number | undefined, place: number, text: string | Uint8Array): void {
    const { form } = this.print;
    const { before, after } = this.prefixOf(origin, partition);
    const prefix = after === undefined ? before : `${before}${place}${after}`;
    if (!this.isTerminal && (!this.isColoured || form === 'csv')) {
      if (typeof text === 'string') return this.line(prefix + text);
      if (prefix !== '') this.add(Buffer.from(prefix));
      this.add(text);
      return this.add(NEWLINE);
    }
    const line = (typeof text === 'string' ? text : bufferOf(text).toString()).replace(/\r$/, '');
    this.line(form === 'csv' ? shown(line) : form === 'json' ? this.styled(prefix + line) : prefix + this.styled(line));
  }

  /** True if it is time to `flush`. A page of small records can decode to gigabytes. */
  get isFull(): boolean {
    return this.pendingBytes >= PENDING_BYTES_MAX;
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
    this.pendingBytes = 0;
    const bytes = this.pending.length === 1 ? this.pending.pop()! : Buffer.concat(this.pending.splice(0));
    this.written = new Promise((resolve) => process.stdout.write(bytes, () => resolve()));
    if (this.isTerminal && process.stdout.writableLength === 0) this.status.resume();
    return this.written;
  }

  private chooseForm(): LinePrint['form'] {
    const { count, filesWithMatches, quiet, select, csv, json, codec } = this.options;
    if (count || filesWithMatches || quiet) return 'nothing';
    if (select !== undefined) return csv === true ? 'csv' : 'object';
    if (json === true) return 'json';
    return !this.isTerminal && PIPED_AS_STORED.includes(codec) ? 'stored' : 'payload';
  }

  /** Returns the text before a match. With `after`, the line number or offset stands between the two. */
  private prefixOf(origin: Origin, partition: number | undefined): { before: string; after?: string } {
    const { json, csv, withFilename, lineNumber } = this.options;
    const { file, topic, name, hasPartitions } = origin;
    if (json === true) {
      const members = JSON.stringify({ file, topic, partition: hasPartitions ? partition : undefined }).slice(0, -1);
      return { before: `${shown(members)},"${partition === undefined ? 'line' : 'offset'}":`, after: '' };
    }
    // Names would break `| jq`, so a pipe gets them only on request.
    const hasName = withFilename === true || (this.isNamed(origin) && this.isTerminal && csv !== true);
    const before = hasName ? `${this.nameText(name)}:` : '';
    if (lineNumber !== true) return { before };
    const [on, off] = this.isColoured ? [`\u001b[${NUMBER}m`, '\u001b[m'] : ['', ''];
    return {
      before: `${before}${on}${hasPartitions && partition !== undefined ? `${partition}:` : ''}`,
      after: `${off}:`,
    };
  }

  private isNamed({ topic }: Origin): boolean {
    return this.namesInputs || topic !== undefined;
  }

  private line(text: string): void {
    this.add(Buffer.from(`${text}\n`));
  }

  private add(bytes: Uint8Array): void {
    this.pending.push(bytes);
    this.pendingBytes += bytes.length;
  }

  private nameText(name: string): string {
    return this.coloured(NAME, this.isTerminal || this.isColoured ? shown(name) : name);
  }

  private coloured(colour: string, text: string): string {
    return this.isColoured ? `\u001b[${colour}m${text}\u001b[m` : text;
  }

  private styled(text: string): string {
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
