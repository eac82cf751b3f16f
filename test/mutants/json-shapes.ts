/** The planted mistakes in the JSON shape cache. `check-json-shapes.ts` must notice each. */
import type { Mutant } from './mutant.js';

const FOLDER = 'workers/kernel/json/shapes';

export const JSON_SHAPE_MUTANTS: readonly Mutant[] = [
  {
    rule: "a step's text is compared beyond its first 16 bytes",
    file: `${FOLDER}/steps.ts`,
    from: 'rest > 0; rest -= 16',
    to: 'rest > 0; rest -= 32',
  },
  {
    rule: 'keys with the same hash keep their own slots',
    file: `${FOLDER}/steps.ts`,
    from: 'load<usize>(known, NODE) == node &&',
    to: '',
  },
  {
    rule: 'steps from before the cache was emptied are not used',
    file: `${FOLDER}/steps.ts`,
    from: 'generation++;',
    to: '',
  },
  {
    rule: 'a bracket closes only its own kind of container',
    file: `${FOLDER}/learn.ts`,
    from: 'byte != (index == MEMBER ? 0x7d : 0x5d)',
    to: 'byte != 0x7d && byte != 0x5d',
  },
  {
    rule: 'the depth limit is exact in the shape cache',
    file: `${FOLDER}/learn.ts`,
    from: 'load<i32>(path, DEPTH) >= depthMax',
    to: 'load<i32>(path, DEPTH) > depthMax',
  },
  {
    rule: 'a key with an escape is left to the bitmaps',
    file: `${FOLDER}/learn.ts`,
    from: 'holdsBackslash(key, keyEnd) ||',
    to: '',
  },
  {
    rule: "an element's slot is that of its index",
    file: `${FOLDER}/learn.ts`,
    from: 'indexOf(nodeAt(child)) == <u32>index ? nodeAt(child) : 0',
    to: 'nodeAt(child)',
  },
  {
    rule: 'a payload ends where its root does',
    file: `${FOLDER}/shapes.ts`,
    from: 'return at == end;',
    to: 'return at <= end;',
  },
  {
    rule: 'a step that ends past the payload is not valid',
    file: `${FOLDER}/shapes.ts`,
    from: 'return at == end;',
    to: 'return at >= end;',
  },
  {
    rule: 'a number has no leading zero',
    file: `${FOLDER}/scalars.ts`,
    from: '| hasLeadingZero',
    to: '',
  },
  {
    rule: 'a number has one point at most',
    file: `${FOLDER}/scalars.ts`,
    from: '(points & (points - 1)) |',
    to: '',
  },
  {
    rule: 'a number that overflows is not valid',
    file: `${FOLDER}/scalars.ts`,
    from: 'pastSomeDigits(exponent, exponent + 2)',
    to: 'pastSomeDigits(exponent, exponent + 3)',
  },
  {
    rule: 'a control character ends the fast path of a string',
    file: `${FOLDER}/scalars.ts`,
    from: 'if (byte < 0x20) return 0;',
    to: 'if (byte < 0x1f) return 0;',
  },
  {
    rule: 'the shape cache refuses a surrogate in UTF-8',
    file: `${FOLDER}/scalars.ts`,
    from: '&& (point & 0xf800) != 0xd800',
    to: '',
  },
  {
    rule: 'the shape cache refuses a lone surrogate escape',
    file: `${FOLDER}/scalars.ts`,
    from: 'return isPair ? at + 12 : 0;',
    to: 'return at + 6;',
  },
  {
    rule: 'the last of two equal keys wins in the shape cache',
    file: `${FOLDER}/fill-slots.ts`,
    from: 'clearSlots(belowOf(node), belowEndOf(node));',
    to: 'clearSlots(0, 0);',
  },
  {
    rule: 'the prefilter lets through what an escape may hide',
    file: 'workers/kernel/prefilter/prefilter.ts',
    from: 'return !hasEscape || !mayHide(clause, payload, end);',
    to: 'return true;',
  },
  {
    rule: 'each walker has its own shapes',
    file: 'src/engine/codec/json/kernel-walker.ts',
    from: 'kernel.walkerShapes.load(this);',
    to: '',
  },
  {
    rule: 'each prefilter has its own shapes',
    file: 'src/core/kernel.ts',
    from: 'this.prefilterShapes.load(prefilter);',
    to: 'this.prefilterShapes.load(this);',
  },
];
