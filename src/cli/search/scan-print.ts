/**
 * Prints the records of `winnow scan`, as table rows for people or as one JSON object per line for programs.
 *
 * Control characters in payloads and headers never reach the terminal: the table shows them as JSON escapes.
 */
import type { CommandOutput } from '../command-output.js';
import type { Readable } from '../../scan/describe/record-decoder.js';
import { bytesAs, objectText, storedMembers, textOf } from '../../scan/describe/record-text.js';
import type { PageRecord } from '../../wire/page.js';
import { cut, shown } from '../terminal-text.js';

/** A record of a JSON page (docs/contract/scan-protocol.md §1 "A page"); bytes are base64. */
export type PrintedRecord = PageRecord & { readonly key?: string | null; readonly payload?: string | null };

/** What decoding adds to a record. `payload` and `key` are JSON, and are absent where the stored bytes say as much. */
export interface Decodings {
  readonly payload?: string | undefined;
  readonly key?: string | undefined;
  readonly names?: Readable['names'];
}

export interface RecordPrinter {
  /** `unevaluated` is the reason, if the record was delivered without a verdict. */
  print(record: PrintedRecord, unevaluated: string | undefined, decodings?: Decodings): void;
}

/** Prints records as the service returns them. A UTF-8 payload or key becomes `payload_text` or `key_text`. */
export class NdjsonPrinter implements RecordPrinter {
  private readonly output: CommandOutput;
  private readonly file: string | undefined;

  /** `file` names the input, if the command has several. */
  constructor(output: CommandOutput, file?: string) {
    this.file = file;
    this.output = output;
  }

  print(record: PrintedRecord, unevaluated: string | undefined, decodings: Decodings = {}): void {
    const { payload = '', ...stored } = record;
    this.output.out(
      objectText(
        {
          file: this.file,
          ...storedMembers(stored),
          ...bytesAs('payload', payload),
          ...(unevaluated === undefined ? {} : { unevaluated }),
          ...decodings.names,
        },
        { key_value: decodings.key, payload_value: decodings.payload },
      ),
    );
  }
}

const OFFSET_WIDTH = 12;
const TIME_WIDTH = 24;
const HEADERS_WIDTH = 48;
const PAYLOAD_WIDTH = 96;

/** Prints one row per record: offset, time, headers (after the Kafka key, if any) and the start of the payload. */
export class TablePrinter implements RecordPrinter {
  private readonly output: CommandOutput;
  private isFirst = true;
  private readonly file: string | undefined;

  /** `file` names the input, if the command has several. */
  constructor(output: CommandOutput, file?: string) {
    this.file = file;
    this.output = output;
  }

  print(record: PrintedRecord, unevaluated: string | undefined, decodings: Decodings = {}): void {
    if (this.isFirst && this.file !== undefined) this.output.out(`${shown(this.file)}:`);
    if (this.isFirst) this.output.out(row('offset', 'time', 'headers', 'payload'));
    this.isFirst = false;
    const { key = null, headers: sent = [], payload: base64 = '' } = record;
    const headers = [
      ...(key === null ? [] : [`kafka.key=${decodings.key ?? textOf(key) ?? key}`]),
      ...sent.map((header) => `${header.key}=${headerText(header.value)}`),
    ].join(' ');
    const payload =
      base64 === null ? 'no payload' : (decodings.payload ?? Buffer.from(base64, 'base64').toString('utf8'));
    const mark = unevaluated === undefined ? '' : `[${unevaluated}] `;
    this.output.out(row(String(record.offset), timeText(record.timestamp), shown(headers), shown(`${mark}${payload}`)));
  }
}

function headerText(header: NonNullable<PrintedRecord['headers']>[number]['value']): string {
  if (header === null) return 'null';
  const text = String(header.value);
  return header.kind === 'raw' ? (textOf(text) ?? text) : text;
}

function row(offset: string, time: string, headers: string, payload: string): string {
  const cells = [
    offset.padStart(OFFSET_WIDTH),
    time.padEnd(TIME_WIDTH),
    cut(headers, HEADERS_WIDTH).padEnd(HEADERS_WIDTH),
  ];
  return `${cells.join('  ')}  ${cut(payload, PAYLOAD_WIDTH)}`.trimEnd();
}

/** Formats microseconds as UTC, to the millisecond. 0 means no time. A value too large for a date stays a number. */
function timeText(micros: number | string): string {
  if (Number(micros) === 0) return '-';
  const date = new Date(Number(BigInt(micros) / 1000n));
  return Number.isNaN(date.getTime()) ? String(micros) : date.toISOString();
}
