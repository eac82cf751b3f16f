/** Seeded random IP addresses and CIDR ranges, in all their spellings and with typing mistakes. */
import type { Seeded } from './seeded.js';

const GROUPS = [0, 0, 0, 0, 0, 1, 0x10, 0xffff, 0xfe80, 0xfebf, 0xff02, 0x7f00, 0xa9fe, 0xe000];
const MISTAKES = ['', '', '::', '%en0', '256', ...':.0/ fgG+é'];

/** The three texts come from one address with one bit flipped, so the range often just has or just misses the others. */
export function randomIpTexts(random: Seeded): { address: string; range: string; otherRange: string } {
  const count = random.pick([2, 8]);
  const groups = Array.from({ length: count }, () => (random.chance(0.8) ? random.pick(GROUPS) : random.below(65_536)));
  if (count === 8 && random.chance(0.15)) groups.fill(0, 0, random.pick([5, 7, 8]));
  const near = (): string => {
    const flipped = random.below(2 * count);
    return spelled(
      random,
      groups.map((group, at) => (at === flipped ? group ^ (1 << random.below(16)) : group)),
    );
  };
  const range = (): string => mistyped(random, `${near()}/${random.below(16 * count + 2)}`);
  const address = random.chance(0.1)
    ? spelled(random, count === 8 ? groups.slice(0, 2) : [0, 0, 0, 0, 0, 0, ...groups])
    : near();
  return { address: mistyped(random, address), range: range(), otherRange: range() };
}

function spelled(random: Seeded, groups: readonly number[]): string {
  if (groups.length === 2) return groups.flatMap((group) => [group >> 8, group & 255]).join('.');
  const parts = groups.map((group) => group.toString(16).padStart(random.pick([1, 1, 1, 4]), '0'));
  if (random.chance(0.2)) parts.splice(6, 2, spelled(random, groups.slice(6)));
  const from = random.below(parts.length);
  let to = from;
  while (/^0+$/.test(parts[to] ?? '')) to += 1;
  const hasGap = to > from || random.chance(0.05);
  const text = hasGap ? `${parts.slice(0, from).join(':')}::${parts.slice(to).join(':')}` : parts.join(':');
  return random.chance(0.2) ? text.toUpperCase() : text;
}

function mistyped(random: Seeded, text: string): string {
  if (random.chance(0.8)) return text;
  const at = random.below(text.length + 1);
  return text.slice(0, at) + random.pick(MISTAKES) + text.slice(at + random.below(3));
}
