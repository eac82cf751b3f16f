/**
 * The options that describe one record to test a filter on, such as `--payload` and `--header`.
 */
import type { Command } from 'commander';
import type { TestRecord } from '../../client/filters.js';
import { refuse } from '../../core/error-codes.js';
import { isJson } from '../../core/json/is-json.js';
import { savedText } from '../../core/saved-text.js';
import { countOf, readWhole, STANDARD_OUTPUT } from '../command-output.js';
import { collect } from '../option-flags.js';

const HEADER_KINDS = ['string', 'int', 'uint', 'float', 'bool'] as const;

/** The parsed options. */
export interface RecordArguments {
  readonly payload?: string;
  readonly header: readonly string[];
  readonly key?: string;
  readonly partition?: string;
  readonly offset?: string;
  readonly timestamp?: string;
}

/** Adds the options to a command. */
export function recordOptions(command: Command): Command {
  return command
    .option('--payload <file>', "file with the record's payload, - for standard input; default: empty")
    .option('--header <key[:kind]=value>', `a header; kinds ${HEADER_KINDS.join(', ')}, default string`, collect, [])
    .option('--key <text>', "the record's key")
    .option('--partition <id>', "the record's partition")
    .option('--offset <n>', "the record's offset")
    .option('--timestamp <microseconds>', "the record's time, in microseconds since 1970");
}

/** Builds the record from the options. Refuses a malformed `--header`. */
export function recordOf({
  payload,
  header,
  key,
  partition,
  offset,
  timestamp,
}: RecordArguments): TestRecord & { payload: Buffer } {
  return {
    payload: payload === undefined ? Buffer.alloc(0) : payloadIn(payload),
    headers: header.map(headerOf),
    ...(key !== undefined && { key_text: key }),
    ...(partition !== undefined && { partition: countOf(partition, '--partition') }),
    ...(offset !== undefined && { offset }),
    ...(timestamp !== undefined && { timestamp }),
  };
}

/** Strips an editor's byte order mark from a JSON sample, and says so, because a real record would keep its mark. */
function payloadIn(file: string): Buffer {
  const bytes = readWhole(file);
  const text = /^(efbbbf|fffe|feff)/.test(bytes.toString('hex', 0, 3)) && savedText(bytes);
  if (typeof text !== 'string' || !isJson(text)) return bytes;
  STANDARD_OUTPUT.error(
    'note: The payload is tested as UTF-8 without its byte order mark. In a log, only the codec auto reads JSON with such a mark, and only in UTF-8.',
  );
  return Buffer.from(text);
}

/** `key=value` or `key:kind=value`. Numbers stay text, so that 64-bit values arrive exactly. */
function headerOf(text: string): { key: string; value: { kind: string; value: string | boolean | number } } {
  const equals = text.indexOf('=');
  if (equals < 1) refuse('invalid_request', `--header takes key=value or key:kind=value, not ${JSON.stringify(text)}.`);
  const name = text.slice(0, equals);
  const value = text.slice(equals + 1);
  const kind = HEADER_KINDS.find((known) => name.endsWith(`:${known}`));
  const key = kind === undefined ? name : name.slice(0, -kind.length - 1);
  switch (kind) {
    case 'bool':
      if (value !== 'true' && value !== 'false')
        refuse('invalid_request', `--header ${name} takes true or false, not ${JSON.stringify(value.slice(0, 64))}.`);
      return { key, value: { kind, value: value === 'true' } };
    case 'float': {
      const number = Number(value);
      if (value.trim() === '' || !Number.isFinite(number)) return { key, value: { kind, value } };
      return { key, value: { kind, value: Object.is(number, -0) ? '-0.0' : number } };
    }
    default:
      return { key, value: { kind: kind ?? 'string', value } };
  }
}
