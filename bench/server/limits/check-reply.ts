/** Compares a sparse reply with the matches that plain JavaScript has found. */
import { Checksum } from '../../support/harness.js';
import type { Scan } from './loads.js';

interface Matches {
  readonly id: string;
  readonly offsets?: readonly number[];
  readonly records?: readonly { readonly offset: number; readonly payload: string }[];
}

interface Frame extends Matches {
  readonly frame: string;
  readonly problem?: { readonly code: string };
  readonly filters?: readonly { readonly id: string; readonly stop: string; readonly next_scan_offset?: number }[];
  readonly others?: { readonly count: number; readonly matches: readonly Matches[] };
}

/** True if the stream ends with the retryable error `unavailable`. Throws unless the pages before it are exact. */
export function isUnavailable({ matches }: Scan, reply: string): boolean {
  const lines = reply.trimEnd().split('\n');
  if ((JSON.parse(lines.at(-1)!) as Frame).problem?.code !== 'unavailable') return false;
  const pages = lines.map((line) => JSON.parse(line) as Frame).filter(({ frame }) => frame === 'page');
  for (const [id, own] of Map.groupBy(pages, (page) => Number(page.id))) {
    const found = own.flatMap((page) => page.offsets ?? page.records?.map(({ offset }) => offset) ?? []);
    if (found.some((offset, at) => offset !== matches[id]![at])) throw new Error(`Filter ${id} got [${found}].`);
  }
  return true;
}

/**
 * Throws unless each filter has exactly its matches, up to where it stopped. Returns the checksum of all matches, or
 * undefined if the deadline stopped a filter.
 */
export function checkReply({ matches, payloads }: Scan, reply: string): number | undefined {
  const lines = reply.trimEnd().split('\n');
  const frames = lines.map((line) => JSON.parse(line) as Frame);
  const { frame, filters = [], others } = frames.at(-1)!;
  if (frame !== 'end' || filters.length + (others?.count ?? 0) !== matches.length)
    throw new Error(`A scan didn't run all its filters: ${lines.at(-1)!.slice(0, 600)}`);
  const found = matches.map((): number[] => []);
  for (const page of [...frames.filter((one) => one.frame === 'page'), ...(others?.matches ?? [])]) {
    found[Number(page.id)]!.push(...(page.offsets ?? page.records?.map(({ offset }) => offset) ?? []));
    for (const { offset, payload } of page.records ?? [])
      if (atob(payload) !== payloads?.[offset]) throw new Error(`Record ${offset} has a wrong payload.`);
  }
  const stopped = filters.filter(({ stop }) => stop !== 'end_of_visible');
  const ends = new Map(stopped.map(({ id, next_scan_offset: next = 0 }) => [Number(id), next]));
  const checksum = new Checksum();
  for (const [filter, all] of matches.entries()) {
    const expected = all.filter((offset) => offset < (ends.get(filter) ?? Infinity));
    if (String(found[filter]) !== String(expected))
      throw new Error(`Filter ${filter} should match [${expected}], but got [${found[filter]}].`);
    if (all.length > expected.length && stopped.find(({ id }) => Number(id) === filter)!.stop !== 'deadline')
      throw new Error(`Filter ${filter} stopped before its last match: ${lines.at(-1)!.slice(0, 600)}`);
    for (const offset of expected) checksum.add(filter * 100_000 + offset);
  }
  return stopped.some(({ stop }) => stop === 'deadline') ? undefined : checksum.value;
}
