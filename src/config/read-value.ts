/** Checks one setting's value against its row in the table of keys. */
import { isAbsolute } from 'node:path';
import { ENGINE_CHOICES } from '../core/engine.js';
import { readPattern } from './grant.js';
import { CONTINUATION_KEY_BYTES_MIN, JWT_ALGORITHMS, LOG_LEVELS } from './keys.js';
import type { KeyRow } from './keys.js';
import { BYTES_FORM, DURATION_FORM, INTEGER_FORM, readBytes, readDuration, readInteger } from './units.js';

export type Scalar = string | number | boolean | readonly string[];

export function readValue(row: KeyRow, value: unknown): Scalar | { readonly fault: string } {
  switch (row.kind) {
    case 'integer':
      return bounded(row, readInteger(value), INTEGER_FORM, value);
    case 'bytes':
      return bounded(row, readBytes(value), BYTES_FORM, value);
    case 'duration':
      return bounded(row, readDuration(value, row.key.endsWith('_ms')), DURATION_FORM, value);
    case 'text':
      return typeof value === 'string' && (value !== '' || row.fallback === '')
        ? value
        : { fault: `expected text${row.fallback === '' ? '' : ' that is not empty'}` };
    case 'algorithm':
      return value === '' || JWT_ALGORITHMS.some((one) => one === value)
        ? (value as string)
        : { fault: `expected one of ${JWT_ALGORITHMS.join(', ')}, or "" to turn tokens off` };
    case 'secret':
      return typeof value === 'string' ? value : { fault: 'expected text' };
    case 'folder':
    case 'file':
      return value === '' || (typeof value === 'string' && isAbsolute(value))
        ? value
        : { fault: `expected an absolute ${row.kind} path or "", given ${shown(value)}` };
    case 'level':
      return LOG_LEVELS.some((level) => level === value)
        ? (value as string)
        : { fault: `expected one of ${LOG_LEVELS.join(', ')}, given ${shown(value)}` };
    case 'engine':
      return ENGINE_CHOICES.some((one) => one === value)
        ? (value as string)
        : { fault: `expected one of ${ENGINE_CHOICES.join(', ')}, given ${shown(value)}` };
    case 'flag':
      return { true: true, false: false }[String(value)] ?? { fault: `expected true or false, given ${shown(value)}` };
    case 'texts':
      return readList(value);
    case 'topics':
      return readTopics(value);
    case 'secrets':
      return readSecrets(value, row.section === 'continuation' ? CONTINUATION_KEY_BYTES_MIN : 0);
  }
}

function bounded(
  row: KeyRow,
  value: number | undefined,
  form: string,
  given: unknown,
): number | { readonly fault: string } {
  if (value === undefined) return { fault: `expected ${form}, given ${shown(given)}` };
  if (value < row.min! || value > row.max!) {
    const unit = row.kind === 'bytes' ? ' bytes' : row.kind === 'duration' ? ' ms' : '';
    return { fault: `must be between ${row.min!} and ${row.max!}${unit}, given ${shown(given)}` };
  }
  return value;
}

/** A variable gives a list as text with commas. */
function readList(value: unknown): readonly string[] | { readonly fault: string } {
  const list = typeof value === 'string' ? (value === '' ? [] : value.split(',').map((item) => item.trim())) : value;
  if (!Array.isArray(list) || !list.every((item): item is string => typeof item === 'string' && !item.includes(','))) {
    return { fault: 'expected a list of strings that contain no commas' };
  }
  return list;
}

function readTopics(value: unknown): readonly string[] | { readonly fault: string } {
  const list = readList(value);
  const wrong = 'fault' in list ? undefined : list.find((item) => readPattern(item) === undefined);
  return wrong === undefined
    ? list
    : { fault: `expected STREAM/TOPIC, such as shop/cards or */cards, given ${shown(wrong)}` };
}

function readSecrets(value: unknown, bytesMin: number): readonly string[] | { readonly fault: string } {
  const list = readList(value);
  if ('fault' in list) return list;
  const short = list.findIndex((item) => Buffer.byteLength(item) < bytesMin);
  if (short >= 0) return { fault: `entry ${short} is shorter than ${bytesMin} bytes: use a longer key` };
  return list;
}

/** Formats a value for an error message. Strings are shortened, and lists and tables show only their type. */
export function shown(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value.slice(0, 64));
  return typeof value === 'number' || typeof value === 'boolean' ? String(value) : typeof value;
}
