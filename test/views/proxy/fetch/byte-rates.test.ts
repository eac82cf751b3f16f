/** The turns of a view's connections under its byte rate, on a clock that the test sets. */
import { describe, expect, it } from 'vitest';
import { RateAccount } from '../../../../src/views/status/byte-rates.js';

const RATE = 1_000_000;

function open() {
  const clock = { ms: 0, nowMs: (): number => clock.ms };
  return { clock, account: new RateAccount(clock, RATE) };
}

describe("a view's byte rate", () => {
  it('holds for many eager connections, and gives a slow one as many turns', () => {
    const { clock, account } = open();
    const readers = Array.from({ length: 50 }, (_, at) => ({ everyMs: at === 49 ? 100 : 10, bytes: 0 }));
    for (const reader of readers) account.enter(reader, RATE);
    for (; clock.ms < 100_000; clock.ms += 10) {
      for (const reader of readers) {
        if (clock.ms % reader.everyMs !== 0 || account.msUntilTurnOf(reader) > 0) continue;
        reader.bytes += account.shareBytesOf(reader);
        account.noteSent(reader, account.shareBytesOf(reader));
      }
    }
    const seconds = readers.reduce((sum, { bytes }) => sum + bytes, 0) / RATE;
    expect(seconds).toBeGreaterThanOrEqual(100);
    expect(seconds).toBeLessThanOrEqual(102);
    expect(readers[49]!.bytes / readers[0]!.bytes).toBeGreaterThan(0.9);
  });

  it("lets connections that get nothing, such as another tenant's, shrink no reader's replies", () => {
    const { account } = open();
    const reader = {};
    for (const connection of [reader, ...Array.from({ length: 99 }, () => ({}))]) {
      account.enter(connection, RATE);
      account.noteSent(connection, connection === reader ? 100 : 0);
    }
    expect(account.shareBytesOf(reader)).toBe(RATE);
  });

  it('saves up one second, and leaves a debt to the next connection', () => {
    const { clock, account } = open();
    const [first, next] = [{}, {}];
    account.enter(first, RATE);
    clock.ms += 3_600_000;
    account.noteSent(first, 5 * RATE);
    account.leave(first);
    account.enter(next, RATE);
    expect([account.msUntilTurnOf(next), account.shareBytesOf(next)]).toEqual([4000, RATE]);
    account.enter(next, 4 * RATE);
    expect(account.msUntilTurnOf(next)).toBe(1000);
  });
});
