/** The check notes partitions without matches only where chance can't explain them. */
import { expect, it } from 'vitest';
import { PartitionCounts } from '../../../src/views/http/check/idle-partitions.js';
import type { PreviewReply } from '../../../src/api/preview.js';

type Part = readonly [partition: number, examined: number, matched: number];

function namedIn(...parts: readonly Part[]): string | undefined {
  const counts = new PartitionCounts();
  let matched = 0;
  for (const [partition, examined, own] of parts)
    counts.add({ partition }, { examined, matched: (matched += own) } as PreviewReply);
  return counts.idleFindings().map(({ hint }) => / is in (.*?)\./.exec(hint)![1])[0];
}

it('names the partitions that have many records and no match', () => {
  expect(namedIn([0, 300, 0], [1, 300, 300], [2, 300, 0])).toBe('partitions 0, 2');
  expect(namedIn(...Array.from({ length: 50 }, (_, id): Part => [id, 20, id === 0 ? 20 : 0]))).toMatch(
    /10 and 39 more$/,
  );
});

it('adds up the windows of a partition', () => {
  expect(namedIn([0, 200, 0], [1, 300, 300], [2, 300, 0], [0, 100, 1])).toBe('partition 2');
});

it.each<[string, ...Part[]]>([
  ['a small topic', [0, 30, 30], [1, 30, 0]],
  ['few matches', [0, 500, 19], [1, 500, 0]],
  ['no match at all', [0, 500, 0], [1, 500, 0]],
  ['a partition with few records', [0, 950, 95], [1, 50, 0]],
])('says nothing about %s', (_name, ...parts) => {
  expect(namedIn(...parts)).toBeUndefined();
});
