/**
 * Dataset `events`: a topic with many kinds of event in one envelope, about 400 bytes each. Each kind has its own
 * members in a fixed order, and each member is sometimes absent.
 */
import type { Dataset } from './dataset.js';
import { Random } from './random.js';

const SEED = 4;
const FIRST_MS = Date.UTC(2026, 0, 1);
const NOUNS = 'account address basket card coupon device invoice item parcel plan refund review session ticket'.split(
  ' ',
);
const VERBS = ['created', 'updated', 'deleted', 'viewed', 'expired', 'shared', 'approved'];
const ATTRIBUTES = 'id name count state price code owner source rank label active region'.split(' ');

type MakeValue = (random: Random) => unknown;

const word = (random: Random): string => random.below(36 ** random.between(3, 6)).toString(36);

const SCALARS: readonly MakeValue[] = [
  word,
  (random) => `${random.pick(NOUNS)}-${random.below(1_000_000)}`,
  (random) => Array.from({ length: random.between(2, 5) }, () => random.pick(VERBS)).join(' '),
  (random) => random.below(10 ** random.between(1, 5)),
  (random) => random.below(100_000) / 100,
  (random) => random.below(2) === 0,
];

/** Chooses the members of an object once. The result makes such objects, and leaves each member out by chance. */
function defineObject(plan: Random, count: number, absentShare: number, mayNest: boolean): MakeValue {
  const members = Array.from({ length: count }, (): [string, MakeValue] => {
    const key = `${plan.pick(NOUNS)}_${plan.pick(ATTRIBUTES)}`;
    const form = mayNest ? plan.below(12) : -1;
    if (form === 0) return [key, defineObject(plan, plan.between(2, 4), absentShare, false)];
    const scalar = plan.pick(SCALARS);
    return [key, form === 1 ? (random) => Array.from({ length: random.below(4) }, () => scalar(random)) : scalar];
  });
  return (random) =>
    Object.fromEntries(members.filter(() => random.next() >= absentShare).map(([key, make]) => [key, make(random)]));
}

/** The members of a kind are in `data`. The `channel` of 1 % is `partner`. */
export function eventsDataset({ kindCount = 36, absentShare = 0.1 } = {}): Dataset {
  const random = new Random();
  const kinds = Array.from({ length: kindCount }, (_, kind) => {
    random.place(~SEED, kind);
    const type = `${NOUNS[kind % NOUNS.length]}.${VERBS[Math.floor(kind / NOUNS.length) % VERBS.length]}`;
    return { type, makeData: defineObject(random, random.between(6, 16), absentShare, true) };
  });
  return {
    name: 'events',
    record(index) {
      random.place(SEED, index);
      const { type, makeData } = random.pick(kinds);
      const ms = FIRST_MS + 17 * index;
      const event = {
        id: `evt-${word(random)}-${index}`,
        type,
        time: new Date(ms).toISOString(),
        tenant: `t${random.below(200)}`,
        channel: random.below(100) === 0 ? 'partner' : random.pick(['web', 'ios', 'android']),
        data: makeData(random),
      };
      return { payload: Buffer.from(JSON.stringify(event)), headers: new Uint8Array(), timestamp: BigInt(ms) * 1000n };
    },
  };
}
