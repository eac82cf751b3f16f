/** Dataset `irregular`: records of about 450 bytes with random keys and nesting, so that no two have the same shape. */
import type { Dataset } from './dataset.js';
import { Random } from './random.js';

const SEED = 3;

const random = new Random();

const randomWord = (): string => random.below(36 ** random.between(3, 6)).toString(36);

function randomMembers(count: number, depth: number): [string, unknown][] {
  return Array.from({ length: count }, () => [`k${randomWord()}`, randomValue(depth)]);
}

function randomValue(depth: number): unknown {
  const kind = random.below(depth < 2 ? 8 : 6);
  if (kind < 3) return Array.from({ length: kind + 1 }, randomWord).join(' ');
  if (kind < 5) return random.below(100_000) / 100;
  if (kind === 5) return random.pick([true, false, null]);
  const members = randomMembers(random.between(1, 3), depth + 1);
  return kind === 6 ? members.map(([, value]) => value) : Object.fromEntries(members);
}

/** Every record has a `channel` at a random position, and 1 % have the channel `partner`. */
export const IRREGULAR: Dataset = {
  name: 'irregular',
  record(index) {
    random.place(SEED, index);
    const members = randomMembers(random.between(14, 22), 0);
    members.splice(random.below(members.length), 0, ['channel', random.below(100) === 0 ? 'partner' : 'web']);
    const payload = Buffer.from(JSON.stringify(Object.fromEntries(members)));
    return { payload, headers: new Uint8Array(), timestamp: BigInt(index) };
  },
};
