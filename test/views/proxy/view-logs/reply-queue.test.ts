/** The order in which Fetches go on when many wake together. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { EMPTY_REPLIES_PER_TURN_MIN, REPLIES_PER_TURN } from '../../../../src/views/proxy/view-logs/limits.js';
import { ReplyQueue } from '../../../../src/views/proxy/view-logs/reply-queue.js';

function fullQueue(nowMs = () => 0) {
  const [queue, resumed] = [new ReplyQueue({ nowMs }), [] as string[]];
  const add = (name: string, count: number, hasNews: boolean) => {
    for (let at = 0; at < count; at++) queue.add(() => resumed.push(name), hasNews);
  };
  add('first', REPLIES_PER_TURN, false);
  expect(resumed.splice(0), 'those that need not wait').toHaveLength(REPLIES_PER_TURN);
  return { queue, resumed, add };
}

it('Fetches with news overtake empty ones, but starve none', async () => {
  const { resumed, add } = fullQueue();
  add('empty', 2 * REPLIES_PER_TURN, false);
  add('news', 2 * REPLIES_PER_TURN, true);
  await nextTurn();
  expect(resumed).toHaveLength(REPLIES_PER_TURN);
  expect(resumed.filter((name) => name === 'empty')).toHaveLength(EMPTY_REPLIES_PER_TURN_MIN);
  for (let turn = 0; turn < 3; turn++) await nextTurn();
  expect(resumed).toHaveLength(4 * REPLIES_PER_TURN);
});

it('a Fetch that gets news while it waits moves ahead, and goes on once', async () => {
  const { queue, resumed, add } = fullQueue();
  const resume = () => resumed.push('late');
  add('empty', REPLIES_PER_TURN, false);
  for (const hasNews of [false, true, false]) queue.add(resume, hasNews);
  for (let turn = 0; turn < 3; turn++) await nextTurn();
  expect(resumed.lastIndexOf('late')).toBe(EMPTY_REPLIES_PER_TURN_MIN);
});

it('a turn that other work has made long is followed by more replies', async () => {
  let nowMs = 0;
  const { resumed, add } = fullQueue(() => nowMs);
  add('news', 500, true);
  nowMs += 250;
  await nextTurn();
  expect(resumed).toHaveLength(500);
});
