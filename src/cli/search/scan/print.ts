/**
 * Prints the records of `winnow scan`, as table rows for people or as one JSON object per line for programs.
 *
 * Control characters in payloads and headers never reach the terminal: the table shows them as JSON escapes.
 */
import type { CommandOutput } from '../../command-output.js';
import type { HeaderValue } from '../../../core/record/header-value.js';
import type { LogRecord, Readable, ReadableKey } from '../../../engine/scan/describe/record-decoder.js';
import { objectText } from '../../../core/json/object-text.js';
import { bytesAs, storedMembers, textOf, windowMember } from '../../../engine/scan/describe/record-text.js';
import { base64Of, replyValue } from '../../../engine/segment/header-reply.js';
import { headersOf } from '../../../engine/segment/record-parts.js';
import { cut, shown } from '../../terminal-text.js';

/** A null payload is a tombstone. */
export interface PrintedRecord {
  readonly record: LogRecord;
  readonly payload: Buffer | null;
}

/** The decoded forms of a record. `payload` is JSON. `payload` and `key` are absent if decoding adds nothing. */
export interface Decodings {
  readonly payload?: string | undefined;
  readonly key?: ReadableKey | undefined;
  readonly names?: Readable['names'];
}

export interface RecordPrinter {
  /** `unevaluated` says why the filter couldn't evaluate the record, if it was delivered anyway. */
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

  print({ record, payload }: PrintedRecord, unevaluated: string | undefined, decodings: Decodings = {}): void {
    this.output.out(
      objectText(
        {
          file: this.file,
          ...storedMembers(record),
          ...bytesAs('payload', payload),
          ...(unevaluated === undefined ? {} : { unevaluated }),
          ...decodings.names,
          ...windowMember(decodings.key),
        },
        { key_value: decodings.key?.json, payload_value: decodings.payload },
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

  print({ record, payload }: PrintedRecord, unevaluated: string | undefined, decodings: Decodings = {}): void {
    if (this.isFirst && this.file !== undefined) this.output.out(`${shown(this.file)}:`);
    if (this.isFirst) this.output.out(row('offset', 'time', 'headers', 'payload'));
    this.isFirst = false;
    const headers = [
      ...(record.key ? [`kafka.key=${decodings.key?.json ?? bytesText(record.key)}`] : []),
      ...headersOf(record).map(
        ({ key, value }) => `${typeof key === 'string' ? key : base64Of(key)}=${headerText(value)}`,
      ),
    ].join(' ');
    const text = payload === null ? 'no payload' : (decodings.payload ?? payload.toString());
    const mark = unevaluated === undefined ? '' : `[${unevaluated}] `;
    this.output.out(row(String(record.offset), timeText(record.timestamp), shown(headers), shown(`${mark}${text}`)));
  }
}

function headerText(header: HeaderValue): string {
  if (header.kind === 'null') return 'null';
  return header.kind === 'raw' ? bytesText(header.value) : String(replyValue(header));
}

function bytesText(bytes: Uint8Array): string {
  return textOf(bytes) ?? base64Of(bytes);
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
function timeText(micros: bigint): string {
  if (micros === 0n) return '-';
  const date = new Date(Number(micros / 1000n));
  return Number.isNaN(date.getTime()) ? String(micros) : date.toISOString();
}
