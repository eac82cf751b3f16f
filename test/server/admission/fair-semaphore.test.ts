/** The semaphore of admission: caps, fairness, deadlines, and that everything is released exactly once. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createAdmission } from '../../../src/server/admission/admission.js';
import { FairSemaphore } from '../../../src/server/admission/fair-semaphore.js';
import type {
  SemaphoreCaps,
  SemaphoreDecision,
  SemaphoreRefusal,
  Permit,
} from '../../../src/server/admission/fair-semaphore.js';
import { loadConfig } from '../../../src/config/load.js';
import { ADMISSION_QUEUE_MAX } from '../../../src/core/limits/service-limits.js';
import { fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';

const WIDE: SemaphoreCaps = { units: 100, holdersPerShard: 16, queuePerShard: 0, queue: 10 };

function neverSettled(): void {
  throw new Error('settled although it did not wait');
}

function ask(semaphore: FairSemaphore, shard: string, deadlineAtMs = 1_000, units = 1, nowMs = 0): SemaphoreDecision {
  return semaphore.take({ shard, units, nowMs, deadlineAtMs }, neverSettled);
}

function held(decision: SemaphoreDecision): Permit {
  if (decision.state !== 'held') throw new Error(`expected a permit, got ${decision.state}`);
  return decision.permit;
}

function refusal(decision: SemaphoreDecision): SemaphoreRefusal {
  if (decision.state !== 'refused') throw new Error(`expected a refusal, got ${decision.state}`);
  return decision.refusal;
}

/** Takes and notes in `log` when the wait ends. */
function queue(
  semaphore: FairSemaphore,
  log: string[],
  name: string,
  shard: string,
  deadlineAtMs = 1_000,
  units = 1,
): Permit {
  const decision = semaphore.take({ shard, units, nowMs: 0, deadlineAtMs }, (outcome) =>
    log.push(outcome === null ? name : `${name}:${outcome.reason}`),
  );
  if (decision.state === 'refused') throw new Error(decision.refusal.reason);
  return decision.permit;
}

describe('the cap of a shard', () => {
  it('the seventeenth scan of a shard is refused at once while another shard is served', () => {
    const semaphore = new FairSemaphore(WIDE);
    for (let index = 0; index < 16; index += 1) held(ask(semaphore, 'a'));
    expect(refusal(ask(semaphore, 'a')).reason).toBe('shard_full');
    held(ask(semaphore, 'b'));
    expect(semaphore.holdersOf('a')).toBe(16);
  });

  it('a refused request leaves every counter unchanged', () => {
    const semaphore = new FairSemaphore({ ...WIDE, holdersPerShard: 1 });
    held(ask(semaphore, 'a'));
    ask(semaphore, 'a');
    expect([semaphore.used, semaphore.waiting, semaphore.holdersOf('a')]).toEqual([1, 0, 1]);
  });

  it('with a queue a full shard waits up to it, and is refused past it', () => {
    const semaphore = new FairSemaphore({ ...WIDE, holdersPerShard: 1, queuePerShard: 2 });
    const log: string[] = [];
    const first = held(ask(semaphore, 'a'));
    queue(semaphore, log, 'second', 'a');
    queue(semaphore, log, 'third', 'a');
    expect(refusal(ask(semaphore, 'a')).reason).toBe('shard_full');
    first.release(1);
    expect(log).toEqual(['second']);
  });

  it('a shard that waits for its own slot does not hold up another shard', () => {
    const semaphore = new FairSemaphore({ ...WIDE, holdersPerShard: 1, queuePerShard: 1 });
    held(ask(semaphore, 'a'));
    queue(semaphore, [], 'waits', 'a');
    held(ask(semaphore, 'b'));
  });
});

describe('the shared queue', () => {
  it('serves shards in rotation however many waiters each has', () => {
    const semaphore = new FairSemaphore({ ...WIDE, units: 1 });
    const log: string[] = [];
    const permits = [held(ask(semaphore, 'x'))];
    for (const name of ['a1', 'a2', 'a3']) permits.push(queue(semaphore, log, name, 'a'));
    for (const name of ['b1', 'c1']) permits.push(queue(semaphore, log, name, name[0]!));
    for (const name of ['', 'a1', 'b1', 'c1', 'a2']) {
      const at = ['', 'a1', 'a2', 'a3', 'b1', 'c1'].indexOf(name);
      permits[at]!.release(1);
    }
    expect(log).toEqual(['a1', 'b1', 'c1', 'a2', 'a3']);
  });

  it('a shard that was served last stands behind one that begins to wait after it', () => {
    const semaphore = new FairSemaphore({ ...WIDE, units: 1 });
    const log: string[] = [];
    const permits = [
      held(ask(semaphore, 'wide')),
      queue(semaphore, log, 'wide 1', 'wide'),
      queue(semaphore, log, 'wide 2', 'wide'),
    ];
    permits.push(queue(semaphore, log, 'narrow', 'narrow'));
    permits[0]!.release(1);
    expect(log).toEqual(['narrow']);
    permits[3]!.release(2);
    // It comes back before the wide shard's turn is over, and again before its next.
    permits.push(queue(semaphore, log, 'narrow again', 'narrow'));
    permits[1]!.release(3);
    expect(log).toEqual(['narrow', 'wide 1', 'narrow again']);
  });

  it('shards that come new all the time do not keep an old one waiting', () => {
    const semaphore = new FairSemaphore({ ...WIDE, units: 1 });
    const log: string[] = [];
    const permits = new Map([['', held(ask(semaphore, 'old'))]]);
    permits.set('old', queue(semaphore, log, 'old', 'old'));
    for (let count = 0; count < 5; count += 1) {
      for (const one of [`new ${count}.1`, `new ${count}.2`]) permits.set(one, queue(semaphore, log, one, one));
      permits.get(log.at(-1) ?? '')!.release(1);
    }
    expect(log.indexOf('old')).toBe(2);
  });

  it('serves the earliest deadline of a shard first, equal ones in order of arrival', () => {
    const semaphore = new FairSemaphore({ ...WIDE, units: 1 });
    const log: string[] = [];
    const first = held(ask(semaphore, 'x'));
    const permits = [
      queue(semaphore, log, 'late', 'a', 900),
      queue(semaphore, log, 'soon', 'a', 100),
      queue(semaphore, log, 'soon too', 'a', 100),
    ];
    first.release(1);
    permits[1]!.release(2);
    permits[2]!.release(3);
    expect(log).toEqual(['soon', 'soon too', 'late']);
  });

  it('a waiter too big for what is free is not overtaken by smaller newcomers', () => {
    const semaphore = new FairSemaphore({ ...WIDE, units: 10 });
    const log: string[] = [];
    const small = held(ask(semaphore, 'x', 1_000, 6));
    queue(semaphore, log, 'big', 'a', 1_000, 8);
    queue(semaphore, log, 'small', 'b', 1_000, 1);
    expect(log).toEqual([]);
    small.release(1);
    expect(log).toEqual(['big', 'small']);
  });

  it('past the bound of the queue a request is refused', () => {
    const semaphore = new FairSemaphore({ ...WIDE, units: 1, queue: 1 });
    held(ask(semaphore, 'x'));
    queue(semaphore, [], 'waits', 'a');
    expect(refusal(ask(semaphore, 'b')).reason).toBe('queue_full');
  });

  it('past its deadline a waiter is refused, and those behind it move up', () => {
    const semaphore = new FairSemaphore({ ...WIDE, units: 10 });
    const log: string[] = [];
    held(ask(semaphore, 'x', 1_000, 6));
    queue(semaphore, log, 'big', 'a', 50, 8);
    queue(semaphore, log, 'small', 'b', 1_000, 1);
    semaphore.expire(49);
    expect(log).toEqual([]);
    semaphore.expire(50);
    expect(log).toEqual(['big:queue_deadline', 'small']);
  });

  it('a deadline that has passed on arrival is refused instead of queued', () => {
    const semaphore = new FairSemaphore({ ...WIDE, units: 1 });
    held(ask(semaphore, 'x'));
    expect(refusal(ask(semaphore, 'a', 10, 1, 10)).reason).toBe('queue_deadline');
  });

  it('draining refuses the waiters and every newcomer, and lets holders finish', () => {
    const semaphore = new FairSemaphore({ ...WIDE, units: 1 });
    const log: string[] = [];
    const first = held(ask(semaphore, 'x'));
    queue(semaphore, log, 'waits', 'a');
    semaphore.drain(5);
    expect(log).toEqual(['waits:draining']);
    expect(refusal(ask(semaphore, 'b')).reason).toBe('draining');
    expect(first.release(6)).toBe(true);
    expect(semaphore.used).toBe(0);
  });
});

describe('the reserve', () => {
  const caps = { units: 64, reserve: 4, holdersPerShard: 100, queuePerShard: 0, queue: 10 };

  it('goes only to shards that hold little, ahead of the others, and is bounded', () => {
    const semaphore = new FairSemaphore(caps);
    const log: string[] = [];
    const busy = held(ask(semaphore, 'busy', 1_000, 62));
    const small = held(ask(semaphore, 'busy', 1_000, 2));
    queue(semaphore, log, 'busy', 'busy');
    held(ask(semaphore, 'a'));
    held(ask(semaphore, 'a'));
    queue(semaphore, log, 'third of a', 'a');
    held(ask(semaphore, 'b'));
    queue(semaphore, log, 'second of b', 'b');
    held(ask(semaphore, 'd'));
    queue(semaphore, log, 'c', 'c');
    expect([semaphore.used, log]).toEqual([68, []]);
    small.release(1);
    expect(log).toEqual(['c']);
    busy.release(2);
    expect(log).toEqual(['c', 'busy', 'third of a', 'second of b']);
  });

  it('serves a large waiter once its own shard has let go, however many small ones overtake it', () => {
    const semaphore = new FairSemaphore({ ...caps, reserve: Infinity });
    const log: string[] = [];
    const first = held(ask(semaphore, 'large', 1_000, 60));
    queue(semaphore, log, 'large', 'large', 1_000, 64);
    held(ask(semaphore, 'small'));
    first.release(1);
    expect(log).toEqual(['large']);
  });
});

describe('release', () => {
  it('counts once: the second release does nothing', () => {
    const semaphore = new FairSemaphore(WIDE);
    const permit = held(ask(semaphore, 'a'));
    expect(permit.release(1)).toBe(true);
    expect(permit.release(1)).toBe(false);
    expect(semaphore.used).toBe(0);
  });

  it('withdraws a waiter, which is then never settled', () => {
    const semaphore = new FairSemaphore({ ...WIDE, units: 1 });
    const log: string[] = [];
    const first = held(ask(semaphore, 'x'));
    const waiter = queue(semaphore, log, 'gone', 'a');
    expect(waiter.release(1)).toBe(true);
    first.release(2);
    expect(log).toEqual([]);
    expect([semaphore.used, semaphore.waiting]).toEqual([0, 0]);
  });

  it('of a refused waiter does nothing', () => {
    const semaphore = new FairSemaphore({ ...WIDE, units: 1 });
    held(ask(semaphore, 'x'));
    const waiter = queue(semaphore, [], 'expires', 'a', 5);
    semaphore.expire(5);
    expect(waiter.release(6)).toBe(false);
    expect(semaphore.used).toBe(1);
  });
});

describe('Retry-After', () => {
  it('is a second before anything was measured', () => {
    const semaphore = new FairSemaphore({ ...WIDE, holdersPerShard: 1 });
    held(ask(semaphore, 'a'));
    expect(refusal(ask(semaphore, 'a')).retryAfterS).toBe(1);
  });

  it("doesn't count the time in which nothing was held", () => {
    const semaphore = new FairSemaphore({ ...WIDE, holdersPerShard: 1 });
    held(ask(semaphore, 'a')).release(5);
    held(ask(semaphore, 'a', 1e9, 1, 20_000));
    expect(refusal(ask(semaphore, 'a', 1e9, 1, 20_010)).retryAfterS).toBe(1);
  });

  it('grows with the age of the holders that are in the way, and shrinks with their number', () => {
    const semaphore = new FairSemaphore({ units: 6, holdersPerShard: 2, queuePerShard: 0, queue: 0 });
    const grantedAtMs = { slow: [0, 4_000], quick: [17_990, 17_995], other: [2_000, 2_000] };
    for (const [shard, times] of Object.entries(grantedAtMs))
      for (const nowMs of times) held(ask(semaphore, shard, 1e9, 1, nowMs));
    const told = (shard: string) => refusal(ask(semaphore, shard, 1e9, 1, 18_000)).retryAfterS;
    // Two holders of 16 s on average, two that have just begun, and all six with their 10.7 s.
    expect([told('slow'), told('quick'), told('new')]).toEqual([8, 1, 2]);
  });

  it('never leaves one second … one minute', () => {
    const semaphore = new FairSemaphore({ ...WIDE, holdersPerShard: 1 });
    held(ask(semaphore, 'a')).release(0);
    held(ask(semaphore, 'a'));
    expect(refusal(ask(semaphore, 'a', 1e12, 1, 1e9)).retryAfterS).toBe(60);
  });
});

describe('under any sequence of requests, releases and expiries', () => {
  type Step = readonly ['take', number, number, number] | readonly ['release', number] | readonly ['expire', number];
  const steps: fc.Arbitrary<Step[]> = fc.array(
    fc.oneof(
      fc.tuple(fc.constant('take' as const), fc.nat(3), fc.integer({ min: 1, max: 4 }), fc.nat(100)),
      fc.tuple(fc.constant('release' as const), fc.nat(60)),
      fc.tuple(fc.constant('expire' as const), fc.nat(100)),
    ),
    { maxLength: 80 },
  );

  it('no cap is passed, nobody is settled twice, and in the end nothing is held', async () => {
    await fc.assert(
      fc.property(steps, fc.constantFrom(0, 3), (sequence, reserve) => {
        const caps = { units: 7, reserve, holdersPerShard: 3, queuePerShard: 2, queue: 5 };
        const semaphore = new FairSemaphore(caps);
        const permits: Permit[] = [];
        const running = new Map<number, { shard: string; units: number }>();
        const settled = new Set<number>();
        for (const step of sequence) {
          if (step[0] === 'take') {
            const id = permits.length;
            const one = { shard: `s${step[1]}`, units: step[2] };
            const decision = semaphore.take({ ...one, nowMs: 0, deadlineAtMs: step[3] + 1 }, (outcome) => {
              expect(settled.has(id)).toBe(false);
              settled.add(id);
              if (outcome === null) running.set(id, one);
            });
            if (decision.state !== 'refused') permits.push(decision.permit);
            if (decision.state === 'held') running.set(id, one);
          } else if (step[0] === 'release') {
            const permit = permits[step[1]];
            if (permit !== undefined) {
              running.delete(step[1]);
              permit.release(step[1]);
            }
          } else semaphore.expire(step[1]);
          const used = [...running.values()].reduce((sum, one) => sum + one.units, 0);
          expect(semaphore.used).toBe(used);
          expect(used).toBeLessThanOrEqual(caps.units + reserve);
          expect(semaphore.waiting).toBeLessThanOrEqual(caps.queue);
          for (const shard of ['s0', 's1', 's2', 's3']) {
            const holders = [...running.values()].filter((one) => one.shard === shard).length;
            expect(semaphore.holdersOf(shard)).toBe(holders);
            expect(holders).toBeLessThanOrEqual(caps.holdersPerShard);
          }
        }
        for (const permit of permits) permit.release(1_000);
        expect([semaphore.used, semaphore.waiting]).toEqual([0, 0]);
      }),
      { seed: fuzzSeed(20261130), numRuns: fuzzScale(500) },
    );
  });
});

describe('the semaphores of a service', () => {
  const DEFAULTS = { ...loadConfig('', {}).admission, workers: 2 };
  const { callers: _callers, turns: _turns, largeBodies: _largeBodies, ...others } = createAdmission(DEFAULTS);
  const { overdrafts, ...heldForLong } = others;

  it('one body may grow beyond the budget, and one more of another shard', () => {
    const states = ['a', 'a', 'b', 'c'].map((shard) => ask(overdrafts, shard).state);
    expect(states).toEqual(['held', 'waiting', 'held', 'waiting']);
  });

  it.each(Object.entries(heldForLong))('%s serve a quiet shard while four others take all they can', (_name, one) => {
    const units = Math.max(1, one.units / 256);
    for (const shard of ['a', 'b', 'c', 'd']) while (ask(one, shard, 1_000, units).state === 'held');
    expect(one.used).toBeGreaterThanOrEqual(one.units);
    expect(ask(one, 'quiet', 1_000, units).state).toBe('held');
  });

  it('slots count per shard, inline bytes and turns only in total', () => {
    const caps = { scans_per_shard: 1, scans_total: 2, queue_per_shard: 0, inline_bytes_max: 100, workers: 2 };
    const { slots, inlineBytes, turns, tasks } = createAdmission(caps);
    held(ask(slots, 'a'));
    expect(refusal(ask(slots, 'a')).reason).toBe('shard_full');
    held(ask(inlineBytes, 'a', 1_000, 60));
    held(ask(inlineBytes, 'a', 1_000, 40));
    expect(ask(inlineBytes, 'a', 1_000, 1).state).toBe('waiting');
    held(ask(turns, 'a'));
    held(ask(turns, 'a'));
    expect(ask(turns, 'b').state).toBe('waiting');
    // Tasks never fill the queue of turns: every scan that runs finds room in it.
    for (let count = 0; count < ADMISSION_QUEUE_MAX; count += 1) held(ask(tasks, 'a'));
    expect(refusal(ask(tasks, 'a')).reason).toBe('queue_full');
    for (let shard = 0; ask(tasks, `light ${shard}`).state === 'held';) shard += 1;
    for (let count = 0; count < tasks.used; count += 1) queue(turns, [], 'task', 'a');
    for (let count = 0; count < caps.scans_total - 1; count += 1) queue(turns, [], 'scan', 'c');
  });
});

it('whoever watches a semaphore knows how many wait, whichever way they leave', () => {
  const seen: number[] = [];
  const semaphore = new FairSemaphore({ ...WIDE, units: 1 }, { onWaiting: (waiting) => seen.push(waiting) });
  const first = held(ask(semaphore, 'a'));
  expect(seen).toEqual([]);
  queue(semaphore, [], 'granted', 'b');
  const withdrawn = queue(semaphore, [], 'withdrawn', 'c');
  queue(semaphore, [], 'expired', 'd', 5);
  queue(semaphore, [], 'drained', 'e');
  expect(seen.splice(0)).toEqual([1, 2, 3, 4]);
  first.release(1);
  withdrawn.release(1);
  semaphore.expire(5);
  semaphore.drain(6);
  expect(seen).toEqual([3, 2, 1, 0]);
});

it('a permit that grows beyond the total makes others wait, and one that shrinks lets them in', () => {
  const [semaphore, log] = [new FairSemaphore(WIDE), [] as string[]];
  const permit = held(ask(semaphore, 'a', 1_000, 60));
  permit.resize(120, 0);
  queue(semaphore, log, 'waiter', 'b', 1_000, 30);
  permit.resize(71, 0);
  expect([semaphore.used, log.length]).toEqual([71, 0]);
  permit.resize(70, 0);
  expect([semaphore.used, log.length]).toEqual([100, 1]);
  permit.release(0);
  permit.resize(50, 0);
  expect(semaphore.used).toBe(30);
});

it('while units are scarce, large requests go one at a time, and small ones are served as before', () => {
  const semaphore = new FairSemaphore({ ...WIDE, units: 96, reserve: 73 });
  semaphore.setScarce(true, 0);
  held(ask(semaphore, 'a', 1_000, 73));
  semaphore.take({ shard: 'b', units: 73, nowMs: 0, deadlineAtMs: 1_000 }, () => undefined);
  expect(semaphore.waiting).toBe(1);
  held(ask(semaphore, 'quiet', 1_000, 1));
  semaphore.setScarce(false, 1);
  expect([semaphore.used, semaphore.waiting]).toEqual([147, 0]);
});
