/** Writes the tests of an expression in `net`, which has only equality. */
import { INT_MIN, UINT_MAX } from '../../term-values.js';
import { float, type NetFilter, NetFilterBuilder, type NetValue } from '../net/build.js';
import type { TargetDialect } from './convert-from-cel.js';
import type { LiteralValue } from './tree.js';

export const NET_TARGET: TargetDialect<NetFilter> = {
  name: 'net',
  constant(value) {
    const never = new NetFilterBuilder().buildOr();
    return value ? new NetFilterBuilder().not(never).buildOr() : never;
  },
  group(isAll, parts) {
    const builder = new NetFilterBuilder();
    for (const part of parts) builder.matching(part);
    return isAll ? builder.buildAnd() : builder.buildOr();
  },
  test(test, inexact) {
    const { root, path } = test.field;
    if (test.kind !== 'among' || root !== 'payload') return inexact('It only tests payload fields for equality.');
    if (!test.wanted) inexact('Its `$not` also selects a missing field.');
    if (path.some((step) => /^(?:\+?\d+)?$|\./.test(String(step))))
      inexact('Its paths are split at every dot, and digits are both a key and an index.');
    const builder = new NetFilterBuilder();
    for (const value of test.values.flatMap(spellingsOf)) builder.eq(path.join('.'), value);
    return builder.buildOr();
  },
};

/** In `net`, 5 is not 5.0, so a whole number is written both ways. */
function spellingsOf(value: LiteralValue): NetValue[] {
  if (typeof value !== 'bigint' && !(typeof value === 'number' && Number.isInteger(value))) return [value];
  const whole = BigInt(value);
  return [
    ...(whole >= INT_MIN && whole <= UINT_MAX ? [whole] : []),
    ...(BigInt(Number(whole)) === whole ? [float(Number(whole))] : []),
  ];
}
