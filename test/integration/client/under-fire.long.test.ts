/**
 * Membership under fire: five members share twelve partitions through two replicas, while they join, leave, die and
 * pause at random. It runs in real time, and mostly waits.
 */
import { setInterval as ticks, setTimeout as pause } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import type { WinnowRecord } from '../../../src/client/client.js';
import { HEARTBEATS_PER_LEASE } from '../../../src/core/limits/catalog-limits.js';
import type { Assignment } from '../../../src/api/members.js';
import { FUZZ_SUITE, fuzzSeed, testSize } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';
import { type SharedTopic, sharedTopic } from '../../support/client/shared-topic.js';

const SECONDS = testSize === 'quick' ? 10 : 120;
const PARTITIONS = 12;
const MEMBERS = 5;
const LEASE_MS = 4000;
/** A member polls for records every 250 ms, and for partitions with each heartbeat. */
const POLL_MS = 250 + LEASE_MS / HEARTBEATS_PER_LEASE;

/** Judges what all members do. */
class Witness {
  readonly faults: unknown[] = [];
  /** By partition and offset: who handled the record last, and when. */
  readonly handled = Array.from({ length: PARTITIONS }, (): { by: Member; atMs: number }[] => []);
  repeats = 0;
  private readonly lastOffset = new Map<number, number>();

  record(by: Member, { partitionId, offset }: WinnowRecord): void {
    const log = this.handled[partitionId]!;
    const before = log[offset];
    if (offset > (this.lastOffset.get(partitionId) ?? -1) + 1) this.faults.push(`${partitionId}:${offset} came early`);
    if (before !== undefined) {
      this.repeats++;
      if (before.by.failedAtMs < before.atMs) this.faults.push(`${partitionId}:${offset} came again without a reason`);
    }
    log[offset] = { by, atMs: performance.now() };
    this.lastOffset.set(partitionId, offset);
  }
}

/** A consumer whose requests, replies and handler stand still in a pause, and fail once it is dead. */
class Member {
  /** When it was last killed, or paused for longer than its lease. */
  failedAtMs = -1;
  wakesAtMs = 0;
  assigned: readonly number[] = [];
  readonly ended: Promise<void>;
  private isDead = false;
  /** Runs in the middle of the next record, where a failure leaves the most undone. */
  private onRecord: (() => void) | undefined;
  private readonly closing = new AbortController();

  constructor(topic: SharedTopic, address: string, witness: Witness) {
    const watched: typeof fetch = async (url, init) => {
      await this.awake();
      if (this.isDead) return new Response('', { status: 410 });
      const reply = await fetch(url, init);
      const body = Buffer.from(await reply.arrayBuffer());
      if (reply.ok && String(url).endsWith('/heartbeat')) {
        this.assigned = (JSON.parse(body.toString()) as Assignment).partitions;
      }
      await this.awake();
      return new Response(body, reply);
    };
    const handle = async (record: WinnowRecord): Promise<void> => {
      if (this.isDead) throw new Error('dead');
      witness.record(this, record);
      this.onRecord?.();
      this.onRecord = undefined;
      await pause(10);
      await this.awake();
    };
    this.ended = topic
      .group({ address, fetch: watched })
      .consumer({ leaseMs: LEASE_MS })
      .run(handle, this.closing.signal)
      .catch((error: unknown) => {
        if (!this.isDead) witness.faults.push(error);
      });
  }

  /** Resolves during its next record, or soon if it gets none. */
  busy(): Promise<void> {
    return Promise.race([new Promise<void>((resolve) => (this.onRecord = resolve)), pause(400)]);
  }

  leave(): void {
    this.closing.abort();
  }

  kill(): void {
    this.isDead = true;
    this.failedAtMs = performance.now();
  }

  freeze(ms: number): void {
    this.wakesAtMs = performance.now() + ms;
    if (ms > LEASE_MS) this.failedAtMs = performance.now();
  }

  private async awake(): Promise<void> {
    if (this.wakesAtMs > performance.now()) await pause(this.wakesAtMs - performance.now());
  }
}

it('members under fire handle every record in order, and repeat one only after a failure', FUZZ_SUITE, async () => {
  const random = new Seeded(fuzzSeed(5));
  const topic = await sharedTopic(
    Array.from({ length: PARTITIONS }, () => 'm'),
    2,
  );
  const witness = new Witness();
  const all: Member[] = [];
  const live = new Set<Member>();
  const join = (): void => {
    all.push(new Member(topic, random.pick(topic.addresses), witness));
    live.add(all.at(-1)!);
  };
  try {
    while (live.size < MEMBERS) join();
    let second = 0;
    for await (const _ of ticks(1000)) {
      // At least one failure must have left a record to repeat.
      if (++second > SECONDS && witness.repeats > 0) break;
      expect(witness.faults).toEqual([]);
      for (const id of topic.lengths.keys()) topic.append(id, 'mmm');
      const awake = [...live].filter(({ wakesAtMs }) => wakesAtMs + POLL_MS < performance.now());
      if (live.size < MEMBERS && random.chance(0.7)) join();
      else if (awake.length > 2) {
        const victim = random.pick(awake);
        const blow = random.pick(['kill', 'leave', LEASE_MS / 4, LEASE_MS * 1.5] as const);
        await victim.busy();
        if (typeof blow === 'number') victim.freeze(blow);
        else {
          victim[blow]();
          live.delete(victim);
        }
      }
    }
    while (live.size < MEMBERS) join();
    await vi.waitFor(
      async () => {
        expect([...live].map(({ assigned }) => assigned.length).toSorted()).toEqual([2, 2, 2, 3, 3]);
        expect(await topic.group().offsets()).toEqual(
          new Map([...topic.lengths].map(([id, length]) => [id, length - 1])),
        );
      },
      { timeout: 30_000, interval: 250 },
    );
  } finally {
    for (const member of all) member.leave();
    await Promise.all(all.map(({ ended }) => ended));
  }
  expect(witness.faults).toEqual([]);
  expect(witness.handled.map(({ length }) => length)).toEqual([...topic.lengths.values()]);
});
