/** How a tape grows, and when it gives its memory back. */
import { describe, expect, it } from 'vitest';
import { ValueTape } from '../../src/core/record/value-tape.js';
import { releaseTest } from '../support/release-test.js';

const MIB = 1 << 20;

describe('a tape', () => {
  it('keeps its cells when it grows, also those among many zeros', () => {
    const tape = new ValueTape();
    for (let cell = 0; cell < 40_000; cell++) tape.add();
    tape.slots.numbers[8191] = -0;
    tape.slots.numbers[39_999] = 7;
    const { numbers } = tape.slots;
    tape.reserve(MIB);
    expect(tape.slots.numbers).not.toBe(numbers);
    expect([tape.slots.numbers[8191], tape.slots.numbers[39_999], tape.past[39_999]]).toEqual([-0, 7, 40_000]);
  });

  it('keeps as many cells as a large payload can need, so that no value is written twice', () => {
    const tape = new ValueTape();
    tape.reserve(2 * MIB);
    tape.count = 2 * MIB;
    tape.clearIfFull(4 * MIB);
    expect(tape.count).toBe(2 * MIB);
    tape.clearIfFull(MIB);
    expect(tape.count).toBe(0);
  });

  releaseTest('frees very large columns on release, without waiting for the garbage collector', () => {
    const tape = new ValueTape();
    tape.reserve(4 * MIB);
    const { epoch } = tape;
    const before = process.memoryUsage().arrayBuffers;
    tape.release();
    expect(before - process.memoryUsage().arrayBuffers).toBeGreaterThan(100 * MIB);
    expect(tape.hasGrown).toBe(false);
    expect(tape.epoch).toBeGreaterThan(epoch);
  });

  it('keeps the columns for a payload of 1 MiB on release', () => {
    const tape = new ValueTape();
    tape.reserve(MIB);
    tape.release();
    expect(tape.hasGrown).toBe(true);
  });
});
