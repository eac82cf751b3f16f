/**
 * Writes a record as one JSON object, for `--json` and for the frames of a search (docs/reference/grep.md "Output").
 *
 * Invariant: decoded payloads and keys are put in as the JSON text that they are, so no number loses a digit.
 */
import { isUtf8 } from 'node:buffer';
import { TEXT_KEY_KIND } from '../../core/record/header-value.js';
import type { PageRecord } from '../../wire/page.js';
import type { Readable, Undecoded } from './record-decoder.js';

/** Members whose values are JSON text already. Undefined ones are left out. */
export type WrittenMembers = Record<string, string | undefined>;

/** The start of the year 10000, which RFC 3339 can't write. */
const TIME_END_US = 253_402_300_800_000_000n;

/** Returns what describes a record: its `members` as values, and its payload and decoded key as `written`. */
export function describe(
  found: Undecoded,
  { json, names }: Readable,
  keyJson: string | undefined,
): { members: object; written: WrittenMembers } {
  return {
    members: { ...('line' in found ? { line: found.line } : storedMembers(found.record)), ...names },
    written: {
      key_value: keyJson,
      payload: json,
      payload_base64: json === undefined ? `"${found.payload!.toString('base64')}"` : undefined,
    },
  };
}

/** Writes an object that has some `members`, at least one, followed by the `written` ones. */
export function objectText(members: object, written: WrittenMembers): string {
  let text = JSON.stringify(members).slice(0, -1);
  for (const [name, json] of Object.entries(written)) if (json !== undefined) text += `,"${name}":${json}`;
  return `${text}}`;
}

/** Returns the members of a page's record with its key as text, and with `time` and `headers_text` if it has any. */
export function storedMembers({ key, ...record }: Omit<PageRecord, 'payload'>): object {
  return {
    ...record,
    ...(key === undefined ? {} : bytesAs('key', key as string | null)),
    time: timeOf(BigInt(record.timestamp)),
    headers_text: record.headers?.length ? headersByName(record.headers) : undefined,
  };
}

/** Null and bytes that aren't UTF-8 stay unchanged. */
export function bytesAs(name: 'key' | 'payload', base64: string | null): Record<string, string | null> {
  const text = base64 === null ? undefined : textOf(base64);
  return text === undefined ? { [name]: base64 } : { [`${name}_text`]: text };
}

/** Decodes base64 to text. Returns undefined if the bytes aren't UTF-8. */
export function textOf(base64: string): string | undefined {
  const bytes = Buffer.from(base64, 'base64');
  return isUtf8(bytes) ? bytes.toString() : undefined;
}

/** RFC 3339 in UTC, with three decimals, or six if it needs them. 0 means no time. */
export function timeOf(micros: bigint): string | undefined {
  if (micros <= 0n || micros >= TIME_END_US) return undefined;
  const rest = micros % 1000n === 0n ? '' : String(micros % 1000n).padStart(3, '0');
  return new Date(Number(micros / 1000n)).toISOString().replace('Z', `${rest}Z`);
}

/** A name that is repeated gets the list of its values. Bytes that aren't UTF-8 become `{"base64": …}`. */
export function headersByName(headers: NonNullable<PageRecord['headers']>): object {
  const byName = new Map<string, unknown[]>();
  for (const { key, key_kind: keyKind, value } of headers) {
    const name = keyKind === TEXT_KEY_KIND ? key : `base64:${key}`;
    if (!byName.has(name)) byName.set(name, []);
    const shown = value?.kind === 'raw' ? (textOf(String(value.value)) ?? { base64: value.value }) : value?.value;
    byName.get(name)!.push(shown ?? null);
  }
  return Object.fromEntries(Array.from(byName, ([name, values]) => [name, values.length === 1 ? values[0] : values]));
}
