/** What a replica remembers of how its proxy reads each base. */
import { expect, it } from 'vitest';
import { BaseReads } from '../../../src/views/status/base-reads.js';

it('counts as spared what was served beyond what was fetched, and never less than nothing', () => {
  const reads = new BaseReads({ nowMs: () => 0 });
  reads.noteFetched('orders', 100);
  expect(reads.of('orders')).toMatchObject({ bytesFetched: 100, bytesSpared: 0 });
  for (let reader = 0; reader < 3; reader++) reads.noteServed('orders', 100);
  expect(reads.of('orders')).toMatchObject({ bytesFetched: 100, bytesSpared: 200 });
  expect(reads.of('other')).toMatchObject({ bytesFetched: 0, bytesSpared: 0 });
  expect(reads.list().map(({ topic }) => topic)).toEqual(['orders']);
});

it('keeps the reason of a fallback until it ends', () => {
  const reads = new BaseReads({ nowMs: () => 0 });
  reads.noteFallback('orders', 'No Read.');
  expect(reads.of('orders').fallback).toBe('No Read.');
  reads.noteFallback('orders', undefined);
  expect(reads.of('orders').fallback).toBeUndefined();
});

it('names each reader on its own connection once, and forgets one that has been silent for a minute', () => {
  let nowMs = 0;
  const reads = new BaseReads({ nowMs: () => nowMs });
  for (const reader of ['view us', 'group billing', 'view us']) reads.noteClientRead('orders', reader);
  expect(reads.of('orders').clientReaders).toEqual(['group billing', 'view us']);
  nowMs = 60_000;
  reads.noteClientRead('orders', 'view us');
  expect(reads.of('orders').clientReaders).toEqual(['view us']);
});

it('stays bounded, whatever names clients choose', () => {
  const reads = new BaseReads({ nowMs: () => 0 });
  for (let at = 0; at < 5000; at++) reads.noteFetched(`topic-${at}`, 1);
  for (let at = 0; at < 100; at++) reads.noteClientRead('orders', `group ${at} ${'x'.repeat(32_000)}`);
  expect(reads.list()).toHaveLength(4096);
  expect(reads.of('orders').clientReaders.join('')).toHaveLength(16 * 300);
});
