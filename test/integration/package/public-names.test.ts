/** A program that was written against the last release keeps working: no name that the release offered is gone. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { publicNames } from './public-names.js';

const ROOT = join(import.meta.dirname, '../../..');

/**
 * Defaults that have changed. The payload limit refuses nothing that it allowed. A share of `memory.max` has its earlier
 * size wherever the memory suffices.
 */
const CHANGED = new Map([
  ['setting limits.max_payload_bytes = "1 MiB"', 'setting limits.max_payload_bytes = "16 MiB"'],
  ['setting admission.inline_bytes_max = "256 MiB"', 'setting admission.inline_bytes_max = "auto"'],
  ['setting kafka.cache_max = "64 MiB"', 'setting kafka.cache_max = "auto"'],
  ['setting kafka.buffer_max = "128 MiB"', 'setting kafka.buffer_max = "auto"'],
  ['setting columns.memory_max = "64 MiB"', 'setting columns.memory_max = "auto"'],
]);

/** Commands that send their filter to a service have always refused these flags. They still say why, but no help lists them. */
const NEVER_TAKEN = /^flag (filter|group|index|view) \w+ --schema-(registry|id-bytes)$/;

/** An optional member that said whose rights clients with certificates share. The proxy now refuses such clients. */
const NEVER_SENT = /^schema KafkaSummary (certificate_rights|shared|detail)$/;

/** A restore asks no question any more. It still accepts the flag, but no help lists it. */
const HIDDEN = /^flag catalog restore (--yes|-y)$/;

/** What watched over floors, or repaired them. A group now has a plain commit before its first record. */
const FLOORS_GONE = [
  /\b(commit-floors|upgrade-floors|renew-offsets|may_miss|old_floors|keep_place)\b|recommit/i,
  /_partitions_at_risk\b|_place_lost_total\b/,
  /^schema (GroupList|ViewList|ViewStatus) floor$/,
  // The members of `old_floors`.
  /^schema KafkaSummary (groups|problem)$/,
  // The catalog knows where a group began, so a rewind needs no reset policy.
  /^(flag view rewind --auto-offset-reset|schema RewindRequest auto_offset_reset)$/,
];

let today: Set<string>;

beforeAll(async () => {
  today = new Set(await publicNames(ROOT));
}, 240_000);

it('has every route, member, flag, metric, setting and export of 0.9.0', () => {
  const released = JSON.parse(readFileSync(join(ROOT, 'test/fixtures/release-0.9.0/public-names.json'), 'utf8'));
  const wanted = Object.entries<string[]>(released).flatMap(([start, ends]) => ends.map((end) => `${start} ${end}`));
  expect(wanted.length).toBeGreaterThan(1000);
  expect(
    wanted.filter(
      (name) =>
        !today.has(CHANGED.get(name) ?? name) &&
        ![NEVER_TAKEN, NEVER_SENT, HIDDEN, ...FLOORS_GONE].some((known) => known.test(name)),
    ),
  ).toEqual([]);
});
