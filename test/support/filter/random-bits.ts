/** Returns the same random zeros and ones on each call. A pattern such as `1[01]{20}x` has a million states on them. */
export function randomBits(count: number): string {
  let seed = 1;
  return Array.from({ length: count }, () => ((seed = (seed * 48_271) % 2_147_483_647) >> 9) & 1).join('');
}
